import QuartetBase
import QuartetNetwork

extension Console {
  /// Returns a function that shows a long job's progress. Without a terminal, it prints a line every ten seconds.
  func progressReporter() -> (String) -> Void {
    var lastLogged: Moment = Clock.now()
    return { text in
      let isLogged: Bool = !self.isInteractive && Clock.now() - lastLogged >= .seconds(10)
      if isLogged { lastLogged = Clock.now() }
      self.progress(text, isMilestone: isLogged)
    }
  }
}
