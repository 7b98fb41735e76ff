import QuartetBase

/// One step of a shift. It draws its targets and arguments from its own seed, so it still means something when shrinking
/// has removed the steps before it.
struct ContractMove: CustomStringConvertible {
  enum Area: CaseIterable {
    case calls, dispatch, callbacks, prescribing, other, duplicates, bookings, corrections, lateFacts

    /// A kind that stands twice is drawn twice as often.
    var kinds: [Kind] {
      switch self {
      case .calls:
        [
          .takeCall, .openCall, .triage, .triage, .triage, .move, .transfer, .transfer, .close, .close, .close, .cancel,
          .join, .join, .join, .enterInError, .reopen, .repeatRequest,
        ]
      case .dispatch:
        [
          .request, .request, .request, .request, .request, .claim, .release, .sendUnit, .unitStatus, .unitStatus,
          .upgrade, .downgrade, .downgrade, .reject, .standDown, .standDown, .mutualAid, .missedStatus,
        ]
      case .callbacks:
        [
          .requestCallback, .requestCallback, .requestCallback, .claimCallback, .claimCallback, .completeCallback,
          .completeCallback, .completeCallback, .putBackCallback, .moveCallback, .cancelCallback, .triage, .close,
          .reopen, .releaseCallback,
        ]
      case .prescribing:
        [
          .prescribe, .prescribe, .dispense, .dispense, .dispense, .dispense, .dispense, .void, .void,
          .cancelPrescription, .cancelItem, .recordAllergy, .endAllergy, .storeFact, .storeFact, .link, .supply,
          .supply, .voidSupply,
        ]
      case .duplicates:
        [
          .openCall, .openCall, .request, .request, .request, .requestCallback, .requestCallback, .standDown, .join,
          .join, .amend, .amend, .putBackCallback,
        ]
      case .corrections:
        [
          .openCall, .triage, .triage, .request, .standDown, .standDown, .requestCallback, .requestCallback,
          .completeCallback, .putBackCallback, .close, .close, .reopen, .reopen, .join,
        ]
      case .lateFacts:
        [
          .openCall, .close, .close, .correct, .correct, .correct, .acknowledgeMessage, .putBackMessage, .giveUpMessage,
          .link, .request, .sendUnit, .sendUnit, .unitStatus, .missedStatus, .missedStatus, .reject, .standDown,
        ]
      case .bookings: [.triageForPrimaryCare, .book, .cancelBooking, .missBooking, .close, .openCall]
      case .other:
        [
          .amend, .recordTriage, .amendPatient, .correctNumber, .mergePatient, .link, .finishLink, .withdrawSlot, .book,
          .rebook, .cancelBooking, .attend, .acknowledgeMessage, .putBackMessage, .giveUpMessage,
        ]
      }
    }
  }

  enum Kind {
    case takeCall, openCall, amend, recordTriage, triage, move, transfer, close, cancel, join, enterInError, reopen
    case request, claim, release, sendUnit, unitStatus, upgrade, downgrade, reject, standDown, mutualAid
    case requestCallback, claimCallback, completeCallback, putBackCallback, releaseCallback, moveCallback,
      cancelCallback
    case prescribe, dispense, void, cancelPrescription, cancelItem, recordAllergy, endAllergy, storeFact
    case amendPatient, correctNumber, mergePatient, link, finishLink
    case triageForPrimaryCare, withdrawSlot, book, rebook, cancelBooking, missBooking, attend
    case acknowledgeMessage, putBackMessage, giveUpMessage
    case correct, supply, voidSupply, missedStatus
    case repeatRequest
  }

  let kind: Kind
  let seed: UInt64

  var description: String { "\(kind)" }

  /// Draws a shift. Most of its moves come from one area, because a fault usually needs several related moves in a row.
  static func shift(seed: UInt64, length: Int) -> [ContractMove] {
    var random = SplitMix64(seed: seed)
    let favourite = Area.allCases[Int(seed % UInt64(Area.allCases.count))]
    let areas = Area.allCases + [.calls, .calls] + Array(repeating: favourite, count: 7)
    return (0..<length).map { place in
      let kinds = areas[random.below(areas.count)].kinds
      return ContractMove(kind: place < 2 ? .openCall : kinds[random.below(kinds.count)], seed: random.next())
    }
  }
}
