import QuartetBase
import QuartetEncounters

/// What the staff of a shift have entered. It uses the library's ids and enumerations, but none of its logic.
struct ShiftRecord {
  struct Person {
    let record: ResourceID
    let digits: String
    let details: Demographics
    /// The active allergies.
    var allergies: [ResourceID] = []
    var flags: [String] = []
    /// The medication statements, administrations and dispenses of other systems, as `Type/id`.
    var medicines: [String] = []
  }

  final class Call {
    let id: ResourceID
    var service: Service
    var person: Int
    /// The call that this one reopens.
    let earlier: Call?
    var isOpen = true
    var isInError = false
    var triage: (priority: Priority, at: Instant)?
    var isAttendedSinceTriage = false
    var start: Instant
    /// The latest message to the practice, and the person for whom it was queued.
    var report: (id: ResourceID, person: Int)?
    /// When each note was written, by its text.
    var notes: [String: Instant] = [:]
    /// The bookings that stand. Nil if the call has never had one.
    var bookings: Set<ResourceID>?

    var nation: Nation { id.home! }

    init(_ id: ResourceID, at service: Service, person: Int, since start: Instant, reopening earlier: Call?) {
      self.start = start
      self.id = id
      self.service = service
      self.person = person
      self.earlier = earlier
    }
  }

  /// An ambulance task or a callback, through all its handovers.
  final class Job {
    var id: ResourceID
    var service: Service
    let call: Call
    let kind: R4.Task.Kind
    var start: Instant
    /// The times at which the job is known to have been open: its request, its handovers and its end.
    var openAt: [Instant]
    var ending: (at: Instant, isServed: Bool)?
    var lease: Claimed?
    /// When each claim began. A renewal begins none.
    var claims: [Instant] = []
    var unit: QuartetEncounters.Unit?
    var need = ""
    var label: String?
    /// Every unit that was sent, with the task's id at the time, and when it was sent.
    var sent: [(unit: QuartetEncounters.Unit, task: ResourceID, at: Instant)] = []
    /// Whether any unit has reached the patient, and whether the present one has.
    var isOnScene = false
    var isUnitOnScene = false
    /// The unit whose `clear` has returned the job to the queue, until another is sent.
    var cleared: (unit: QuartetEncounters.Unit, at: Instant)?
    var isDowngraded = false
    /// The rank and the due time that readers were last shown.
    var rank: Int = .max
    var due: Instant?
    /// The rank that a join has just promised.
    var rankAfterJoin: Int = .max
    /// Set if the present move shows that the patient has rung again.
    var rangAgainAt: Instant?

    var isOpen: Bool { ending == nil }
    var hasEndedInVain: Bool { ending?.isServed == false || !isOpen && kind == .dispatch && !isOnScene }
    var isWaiting: Bool { isOpen && unit == nil }

    init(_ id: ResourceID, _ kind: R4.Task.Kind, of call: Call, at service: Service, since start: Instant) {
      self.id = id
      self.kind = kind
      self.call = call
      self.service = service
      self.start = start
      openAt = [start]
    }

    func end(at time: Instant, isServed: Bool) {
      ending = (time, isServed)
      openAt.append(time)
      (unit, lease) = (nil, nil)
    }
  }

  struct Supply {
    let id: ResourceID
    let pharmacy: String
    let amount: Int
    let at: Instant
    /// Whether it was the full supply, or the replacement of one.
    let isFull: Bool
    /// Whether the item did not permit it.
    let isPast: Bool
    var isVoided = false
  }

  /// A supply without a prescription. It belongs to its call's patient, or to `person` if it has no call.
  struct EmergencySupply {
    let id: ResourceID
    let call: Call?
    let person: Int

    var recipient: Int { call?.person ?? person }
    var reference: String { "MedicationDispense/\(id)" }
  }

  final class Item {
    static let prescribed = 7
    static let firstPharmacy = "FA001"

    let id: ResourceID
    let call: Call
    let issued: Instant
    var pharmacy = firstPharmacy
    var supplies: [Supply] = []

    var valid: [Supply] { supplies.filter { !$0.isVoided } }

    init(_ id: ResourceID, of call: Call, at issued: Instant) {
      self.id = id
      self.call = call
      self.issued = issued
    }
  }

  var people: [Person] = []
  var calls: [Call] = []
  var jobs: [Job] = []
  var items: [Item] = []
  var supplies: [EmergencySupply] = []
  var bookings: [(id: ResourceID, call: Call)] = []
  /// The services that had kept an earlier job when they were given another.
  var provenServices: Set<Service> = []
  /// The services that were ever given a job.
  var busyServices: Set<Service> = []

  var openCalls: [Call] { calls.filter(\.isOpen) }

  func supplies(to person: Int) -> [EmergencySupply] { supplies.filter { $0.recipient == person } }
  func jobs(of call: Call) -> [Job] { jobs.filter { $0.call === call } }
  func open(_ kind: R4.Task.Kind) -> [Job] { jobs.filter { $0.isOpen && $0.kind == kind } }
}
