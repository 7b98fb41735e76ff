/// The kinds of step in a simulated shift. Rare combinations have their own cases, so that a few seeds are enough to
/// cover them.
enum ShiftStep: CaseIterable {
  case knownCaller, wrongRecord, nickname, unknownCaller, close
  case allergyInCall, allergyWithoutCall
  case prescribe, book, bookOverBorder, carryOutOrder, dispenseAfterLink, attendAfterLink
  case request, requestOverBorder, secondNeed, handOver, dispatch, support, progress, clear
  case archive, recall
  case link, linkWrongly, linkAgain, linkAfterClosing, lateAllergy
  case amend, requestAgain, upgrade, duplicate, reject, takeOver, standDownLoaded

  var isCorrection: Bool {
    switch self {
    case .link, .linkWrongly, .linkAgain, .linkAfterClosing, .lateAllergy: true
    case .amend, .requestAgain, .upgrade, .duplicate, .reject, .takeOver, .standDownLoaded: true
    default: false
    }
  }

  /// The step's relative frequency. Prescribing and dispatching run more often, because several other steps consume
  /// their results.
  var weight: Double { self == .prescribe || self == .dispatch ? 2.5 : 1 }
}
