package import QuartetModel
package import QuartetWire

extension RequestOutcome {
  package init(_ remembered: Remembered?) {
    guard let remembered else {
      self = .notRemembered
      return
    }
    self = .applied(
      revision: remembered.revision, succeeded: remembered.succeeded, logTime: remembered.logTime,
      result: remembered.result)
  }
}
