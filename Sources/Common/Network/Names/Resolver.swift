import Glibc
import QuartetBase

/// Asks the system's resolver for one reactor.
///
/// `getaddrinfo` blocks and cannot be cancelled. So each name is looked up on a thread of its own, for which nothing
/// waits. A name has one lookup at a time, which bounds the threads when the resolver hangs.
struct Resolver {
  /// Literal addresses, of which only the hosts count.
  typealias Answer = Result<[Address], AddressProblem>

  struct Name {
    /// When the lookup that is under way began.
    var asked: Moment?
    /// The last addresses that were found. No failure erases them, so that links survive the loss of a name server.
    /// That includes an unknown name: with `hosts: files dns myhostname`, glibc reports a lost name server as one.
    var addresses: [Address] = []
    /// Where a connection was last made or a listener bound.
    var inUse: Address?
  }

  /// After this long, a lookup counts as failed. Its answer is still kept for the next dial.
  static let patience = Interval.seconds(4)

  /// Tests replace it.
  var lookUp: @Sendable (String) -> Answer = { Resolver.askSystem($0) }
  var names: [String: Name] = [:]
  /// How often each address with a name was dialled.
  var dialCounts: [Address: Int] = [:]
  private let answers: Mailbox<(name: String, answer: Answer)>

  init(waking waker: Waker) { answers = Mailbox(waking: waker) }

  /// Begins a lookup unless one is under way. Returns when to stop waiting for it.
  mutating func ask(_ name: String, at now: Moment) -> Moment {
    if let asked = names[name]?.asked { return asked + Self.patience }
    names[name, default: Name()].asked = now
    do {
      _ = try WorkerThread(name: "lookup") { [answers, lookUp] in answers.put((name, lookUp(name))) }
    } catch {
      answers.put((name, .failure(.resolverFailed(name: name, reason: "\(error)"))))
    }
    return now + Self.patience
  }

  /// The lookups that have ended.
  mutating func takeAnswers() -> [(name: String, answer: Answer)] {
    guard !names.isEmpty else { return [] }
    let taken = answers.takeAll()
    for (name, answer) in taken {
      names[name]?.asked = nil
      if case .success(let addresses) = answer { names[name]?.addresses = addresses }
    }
    return taken
  }

  static func silence(about name: String) -> AddressProblem {
    .resolverFailed(name: name, reason: "the resolver has not answered within \(patience.milliseconds / 1_000) s")
  }

  /// Blocks. `AI_ADDRCONFIG` is not set, because it hides loopback addresses on a machine that has no others.
  static func askSystem(_ name: String) -> Answer {
    var hints = addrinfo()
    hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
    var list: UnsafeMutablePointer<addrinfo>?
    let code = getaddrinfo(name, nil, &hints, &list)
    guard code != EAI_NONAME else { return .failure(.unknownName(name)) }
    guard code == 0, let list else {
      let reason = code == EAI_SYSTEM ? errnoText(errno) : String(cString: gai_strerror(code))
      return .failure(.resolverFailed(name: name, reason: reason))
    }
    defer { freeaddrinfo(list) }
    var addresses: [Address] = []
    for entry in sequence(first: list, next: { $0.pointee.ai_next }) {
      var found = SocketAddress()
      let bytes = UnsafeRawBufferPointer(start: entry.pointee.ai_addr, count: Int(entry.pointee.ai_addrlen))
      withUnsafeMutableBytes(of: &found.storage) { $0.copyMemory(from: bytes) }
      if !addresses.contains(Address(found)) { addresses.append(Address(found)) }
    }
    return .success(addresses)
  }
}

extension Address {
  /// The literal addresses that this one stands for. It blocks, so it must not be called on a reactor.
  package func resolve() throws(AddressProblem) -> [Address] {
    isName ? try Resolver.askSystem(host).get().map { $0.with(port: port) } : [self]
  }

  /// What a connection with these options may use of the addresses of this name.
  func permitted(among found: [Address], _ options: ConnectionOptions) -> Resolver.Answer {
    let permitted = found.filter { $0.isLoopback || !options.isLoopbackOnly }.map { $0.with(port: port) }
    return permitted.isEmpty ? .failure(.notLoopback(host: host, resolved: found.first?.host)) : .success(permitted)
  }
}
