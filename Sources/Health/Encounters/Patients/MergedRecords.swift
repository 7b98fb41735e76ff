import QuartetBase

/// The records that were merged into a patient's, and into those: calls and encounters stay with the record that they were
/// taken for, so that whoever asks for the patient's has to ask for those of all.
///
/// It walks from record to record; whoever owns the walk reads ``unread`` and tells what they are, until none is left.
struct MergedRecords {
  /// More would be a circle, or somebody's mistake: a call is not held up for them.
  static let countMax = 16

  /// A record that another says it has taken the place of.
  struct Claimed: Hashable, Sendable {
    /// With its home.
    var id: ResourceID
    var nation: Nation
    var successor: ResourceID
  }

  enum Answer: Sendable {
    /// The record, or that there is none.
    case record(R4.Patient?)
    /// Nobody answered.
    case silent
  }

  /// Without the record that took their place, nearest first. Each has a home.
  private(set) var ids: [ResourceID] = []
  /// Those of them that could be read.
  private(set) var records: [(id: ResourceID, patient: R4.Patient)] = []
  /// To be read next, all at once.
  private(set) var unread: [Claimed] = []
  /// A record may be claimed in vain before its successor claims it.
  private var seen: Set<Claimed> = []

  init(into patient: R4.Patient, _ id: ResourceID) {
    unread = follow(patient, id)
  }

  /// What ``unread`` are, in the same order.
  ///
  /// A merge over a border is announced before it happens, and may never happen: only a record that names its successor is
  /// one's own. By that an imported id, which does not tell its nation, is told from others' of the same text.
  mutating func learn(_ answers: [Answer]) {
    precondition(answers.count == unread.count, "\(answers.count) answers to \(unread.count) questions")
    var next: [Claimed] = []
    for (claimed, answer) in zip(unread, answers) {
      switch answer {
      case .silent:
        if claimed.id.isMadeHere, !ids.contains(claimed.id) { ids.append(claimed.id) }
      case .record(let patient):
        guard let patient, !patient.isActive, patient.replacedBy == claimed.successor else { continue }
        ids.append(claimed.id)
        records.append((claimed.id, patient))
        next += follow(patient, claimed.id)
      }
    }
    unread = next
  }

  private mutating func follow(_ patient: R4.Patient, _ successor: ResourceID) -> [Claimed] {
    var claimed: [Claimed] = []
    for replaced in patient.replaced {
      for nation in replaced.isMadeHere ? [replaced.home].compactMap({ $0 }) : Nation.allCases {
        guard seen.count < Self.countMax, let id = ResourceID(replaced.text, at: nation) else { continue }
        let claim = Claimed(id: id, nation: nation, successor: successor)
        if seen.insert(claim).inserted { claimed.append(claim) }
      }
    }
    return claimed
  }

  /// As calls are filed under.
  var names: [String] { ids.compactMap { id in id.home.map { CallerMarks.name(id, at: $0) } } }
}
