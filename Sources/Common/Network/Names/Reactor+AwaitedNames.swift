import QuartetBase

/// Is told the literal addresses at which a listener listens, or why it has none yet.
public typealias ListenReport = @Sendable (Result<[Address], AddressProblem>) -> Void

/// The host name of a listener that has no socket yet.
struct AwaitedName {
  let address: Address
  let backlog: Int32
  let report: ListenReport
  /// When to ask the resolver.
  var due = Moment.zero
}

/// Listens at a host name as soon as it resolves to an address of this machine. After a move, the name may still lead
/// to the old machine for a while.
extension Reactor {
  private static let listenRetry = Interval.milliseconds(500)

  func lookUpListeners() {
    for (id, listener) in listeners {
      guard let awaited = listener.awaited, awaited.due <= now else { continue }
      listeners[id]?.awaited?.due = now + Self.listenRetry
      let name = awaited.address.host
      if resolver.ask(name, at: now) <= now { awaited.report(.failure(Resolver.silence(about: name))) }
    }
  }

  func bindListeners(at name: String, _ answer: Resolver.Answer) {
    for (id, var listener) in listeners {
      guard let awaited = listener.awaited, awaited.address.host == name else { continue }
      let result = answer.flatMap { awaited.address.permitted(among: $0, listener.options) }
        .flatMap { bind($0, of: awaited, to: &listener, id) }
      if case .success(let bound) = result {
        listener.awaited = nil
        listeners[id] = listener
        resolver.names[name]?.inUse = bound.first
      }
      awaited.report(result)
    }
  }

  private func bind(
    _ addresses: [Address], of awaited: AwaitedName, to listener: inout Listener, _ id: ListenerID
  ) -> Resolver.Answer {
    var bound: [Address] = []
    var problem: AddressProblem?
    for address in addresses {
      do {
        bound.append(try addSocket(at: address, backlog: awaited.backlog, to: &listener, id))
      } catch {
        problem = problem ?? .cannotBind(name: awaited.address.host, resolved: address.host, error)
      }
    }
    if bound.isEmpty, let problem { return .failure(problem) }
    return .success(bound)
  }
}
