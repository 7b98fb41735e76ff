import QuartetBase
import QuartetEncounters

/// The reference model: the expected state of a simulated shift. It uses the library's ids and enumerations, but none
/// of its logic.
struct ShiftModel {
  struct Person {
    let record: ResourceID
    let digits: String
    let details: Demographics
    let nickname: String
  }

  final class Call {
    let id: ResourceID
    let nation: Nation
    /// The record of the person whom the call is really about.
    let truth: ResourceID
    /// The record that staff last assigned to the call. Quartet knows only this, not `truth`.
    var record: ResourceID
    var isOpen = true
    var wasLinked = false
    /// Allergies from this call that were recorded for the wrong patient, without a reference to the call.
    var strayAllergies: [ResourceID] = []

    init(_ id: ResourceID, in nation: Nation, truth: ResourceID, record: ResourceID) {
      self.id = id
      self.nation = nation
      self.truth = truth
      self.record = record
    }
  }

  struct Allergy {
    let id: ResourceID
    let substance: String
    let recordedOn: ResourceID
    /// If set, the allergy moves with this call when the call is linked to another patient.
    let call: Call?

    /// True if the allergy refers to no call, and is on a record created under a nickname, whose details match only the
    /// true patient.
    var isOnNickname = false

    var owner: ResourceID { isOnNickname && call?.record != call?.truth ? recordedOn : call?.record ?? recordedOn }
  }

  struct Order {
    let id: ResourceID
    let call: Call
    let isItem: Bool
    var wasLinked = false
    /// Whether the latest link warned that it could not rewrite this order.
    var isExcused = false

    var role: ShiftDesks.Role { isItem ? .prescribing : .booking }
  }

  struct Vehicle {
    let callsign: String
    var status: UnitStatus?

    var isLoaded: Bool { status == .conveying }
  }

  /// An open task for an ambulance.
  final class Job {
    var id: ResourceID
    var nation: Nation
    let call: Call
    let need: String
    var address: String
    var rank: Int
    /// The leading unit comes first.
    var crew: [Vehicle] = []
    var wasReached = false

    var isLoaded: Bool { crew.contains { $0.isLoaded } }

    init(_ id: ResourceID, in nation: Nation, call: Call, need: String, address: String, rank: Int) {
      self.id = id
      self.nation = nation
      self.call = call
      self.need = need
      self.address = address
      self.rank = rank
    }
  }

  /// An open prescription item and an allergy of its patient, which must cause a warning.
  struct Risk: Hashable {
    let item: ResourceID
    let allergy: ResourceID
  }

  var people: [Person] = []
  /// Maps each record that was created under a nickname to the person's real record.
  var aliases: [ResourceID: ResourceID] = [:]
  var calls: [Call] = []
  /// The archived calls. The only step that acts on these is a recall.
  var archived: [(call: Call, orders: [Order])] = []
  var allergies: [Allergy] = []
  /// The open prescription items and bookings.
  var orders: [Order] = []
  var jobs: [Job] = []

  var risks: Set<Risk> {
    var risks: Set<Risk> = []
    for order in orders where order.isItem {
      for allergy in allergiesToWarnOf(in: order.call) { risks.insert(Risk(item: order.id, allergy: allergy.id)) }
    }
    return risks
  }

  func allergiesToWarnOf(in call: Call) -> [Allergy] {
    let person = aliases[call.record] ?? call.record
    return allergies.filter { aliases[$0.owner, default: $0.owner] == person }
  }

  func hasJob(_ call: Call) -> Bool { jobs.contains { $0.call === call } }
  func hasOrder(_ call: Call) -> Bool { orders.contains { $0.call === call } }
  func hasItem(_ call: Call) -> Bool { orders.contains { $0.call === call && $0.isItem } }

  /// Applies a new address or priority to all tasks of a call. A priority is only ever raised.
  func spread(address: String? = nil, rank: Int = .max, in call: Call) {
    for job in jobs where job.call === call {
      job.address = address ?? job.address
      job.rank = min(job.rank, rank)
    }
  }
}
