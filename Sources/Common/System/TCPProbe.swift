package import QuartetBase
import Glibc
package import QuartetNetwork

/// Whether something listens at an address of this or another machine, and who holds a port here.
package enum TCPProbe {
  /// Waits for the first of some connections.
  private final class Dials: ReactorHandler {
    let reactor: Reactor
    let deadline: Moment
    var isAnswered = false
    var problems: [AddressProblem] = []

    init(until deadline: Moment) throws(NetworkError) {
      reactor = try Reactor()
      self.deadline = deadline
    }

    func connected(_ connection: ConnectionID) { isAnswered = true }
    func cannotDial(_ connection: ConnectionID, problem: AddressProblem) { problems.append(problem) }
    func accepted(_ connection: ConnectionID, on listener: ListenerID, from peer: Address) {}
    func received(_ connection: ConnectionID, bytes: inout InputBuffer) { bytes.removeAll() }
    func closed(_ connection: ConnectionID, reason: CloseReason) {}

    func turn(at now: Moment) -> Moment {
      if now >= deadline { problems += reactor.unansweredLookups }
      if isAnswered || reactor.connectionCount == 0 || now >= deadline { reactor.stop() }
      return deadline
    }
  }

  private static let options = ConnectionOptions(outputBytesMax: 1)

  /// Tries to connect; the connection is closed at once.
  package static func answers(_ text: String, within timeout: Interval) -> Bool { dial([text], within: timeout).isAnswered }

  /// Whether any of the addresses answers, and why some could not be dialled.
  package static func dial(
    _ texts: [String], within timeout: Interval, loopbackOnly: Bool = false
  ) -> (isAnswered: Bool, problems: [AddressProblem]) {
    guard let dials = try? Dials(until: Clock.now() + timeout) else { return (false, []) }
    for address in texts.compactMap({ try? Address(parsing: $0) }) {
      _ = dials.reactor.connect(to: address, options: options.loopbackOnly(if: loopbackOnly))
    }
    dials.reactor.run(dials)
    return (dials.isAnswered, dials.problems)
  }

  /// Whether this machine would let somebody listen at the address now; errno when not. A host name is not tried.
  package static func refusalToListen(_ text: String) -> Int32? {
    do {
      _ = try Reactor().listen(on: Address(parsing: text), options: options)
      return nil
    } catch {
      if case .system(_, let code) = error { return code }
      return EADDRNOTAVAIL
    }
  }

  /// The process that listens at a port of this machine, when the system lets this user see it.
  package static func holder(of text: String) -> (pid: Int32, name: String)? {
    guard let address = try? Address(parsing: text) else { return nil }
    let port = String(address.port, radix: 16, uppercase: true)
    let suffix = ":" + String(repeating: "0", count: 4 - port.count) + port
    var inodes: [Substring] = []
    for table in ["/proc/net/tcp", "/proc/net/tcp6"] {
      guard let bytes = try? LocalFiles.contents(of: table) else { continue }
      for line in String(decoding: bytes, as: UTF8.self).split(separator: "\n") {
        let fields = line.split(separator: " ")
        // Local address, state 0A (listening), inode.
        if fields.count > 9, fields[1].hasSuffix(suffix), fields[3] == "0A" { inodes.append(fields[9]) }
      }
    }
    guard !inodes.isEmpty, let processes = try? LocalFiles.names(in: "/proc") else { return nil }
    for process in processes {
      guard let pid = Int32(process), let descriptors = try? LocalFiles.names(in: "/proc/\(process)/fd") else {
        continue
      }
      for descriptor in descriptors {
        guard let target = ProcessTable.linkTarget("/proc/\(process)/fd/\(descriptor)") else { continue }
        if inodes.contains(where: { target == "socket:[\($0)]" }) { return (pid, ProcessTable.name(of: pid)) }
      }
    }
    return nil
  }
}
