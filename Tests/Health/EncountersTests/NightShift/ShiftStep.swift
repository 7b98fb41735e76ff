/// What can happen in a shift. Rare combinations are cases of their own, so that a few seeds reach them.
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

  /// Several other steps use up what these two make, so they come more often.
  var weight: Double { self == .prescribe || self == .dispatch ? 2.5 : 1 }
}
