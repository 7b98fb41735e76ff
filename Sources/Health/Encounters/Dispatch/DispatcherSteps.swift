import QuartetBase
import QuartetClient

/// An operation by which a dispatcher acts on a task. If the task came from another nation, it is first brought up to
/// date with its call.
protocol DispatcherOperation: StagedOperation {
  var task: ResourceID { get }
}

extension DispatcherOperation {
  func accompany(_ decision: DecisionView, isCommitted: Bool, _ reader: CheckReader) async
    -> [EncounterWarning]
  {
    await synchronise(beside: decision, isCommitted: isCommitted, reader)
  }

  fileprivate func synchronise(beside decision: DecisionView, isCommitted: Bool, _ reader: CheckReader)
    async -> [EncounterWarning]
  {
    guard let changed = decision.staged.first(where: { $0.id == task }).flatMap({ R4.Task(json: $0.body) }),
      changed.origin != nil
    else { return [] }
    // If synchronising changes the task, the commit fails and the operation decides again. An expected version would
    // then be refused, so with one the task is synchronised afterwards, unless it will have ended.
    let comesFirst: Bool = decision.request.expectedVersion == nil || changed.status?.isOpen == false
    guard comesFirst != isCommitted else { return [] }
    return await reader.write {
      await $0.syncForDispatch(task, ofCallIn: decision.encounter?.home, decision.request)
    }
  }
}

extension AllocateUnit: DispatcherOperation {}
extension StandDown: DispatcherOperation {}

extension ClaimTask: DispatcherOperation {
  /// Settles an overdue handover before the claim takes its place, so that the other nation's task ends too. That changes
  /// the task, so it is left to the next list if the request expects a version.
  func accompany(_ decision: DecisionView, isCommitted: Bool, _ reader: CheckReader) async
    -> [EncounterWarning]
  {
    let stored: JSONValue? = decision.staged.first { $0.id == task }?.before?.body
    if !isCommitted, decision.request.expectedVersion == nil, stored.flatMap({ R4.Task(json: $0) })?.intent != nil {
      _ = await settleHandOver(for: decision.request, reader)
    }
    return await synchronise(beside: decision, isCommitted: isCommitted, reader)
  }

  /// Settles a handover that has refused the claim, and then claims once more.
  func recover(from error: EncounterError, of request: Request, _ reader: CheckReader) async -> Request? {
    guard error.code == .conflict, !request.isMinimal, await settleHandOver(for: request, reader) else { return nil }
    return minimal(request.within(reader.clock), if: true)?.request
  }

  private func settleHandOver(for request: Request, _ reader: CheckReader) async -> Bool {
    await reader.write {
      await $0.within(reader.clock.rest / 2).settleHandOver(of: task, by: request.agent, at: request.at)
    }
  }
}
