import QuartetBase
import QuartetJSON

/// A resource that a request over a border may begin with, and that holds its intent until the request is decided.
protocol BorderSubject: R4Resource {
  /// The operation that ends it in favour of what takes its place.
  static var ending: String { get }
  /// Whether a second request may put its intent in the place of a first that is due. Only where what the first made in the
  /// other nation holds the intent too: else nothing would lead to it.
  static var isIntentKeptElsewhere: Bool { get }
  /// The resource, if it may end so.
  static func leaving(_ id: ResourceID, _ view: inout DecisionView) throws(DecisionStop) -> Loaded<Self>

  var intent: BorderIntent? { get }
  mutating func begin(_ intent: BorderIntent, at: Instant)
  /// Takes the intent out: all is as it was before.
  mutating func dropIntent(at: Instant)
}

/// The first transaction of a request over a border: at the origin, it writes down what is to be done. Nothing ends by it.
struct MarkIntent<Subject: BorderSubject>: EncounterOperation {
  static var name: String { "mark\(Subject.type)" }
  var subject: ResourceID
  var nation: Nation
  var target: String
  var reason: String
  /// The id of the whole request.
  var request: String

  var home: Nation? { subject.home }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    guard let whole = Identifier(request) else { throw .refused(.invalid("request.id", "a request has a name")) }
    if try isDecided(&view, whole) {
      let loaded = try view.require(Subject.self, subject)
      return VersionedID(type: Subject.type, id: subject, version: loaded.version)
    }
    let loaded = try Subject.leaving(subject, &view)
    if let other = loaded.resource.intent, !(Subject.isIntentKeptElsewhere && other.isDue(at: view.now)) {
      throw .refused(
        EncounterError(
          .conflict, "another request takes it to '\(other.nation)': ask again in a minute", about: [loaded.reference]))
    }
    var marked = loaded.resource
    marked.begin(
      BorderIntent(request: whole, since: view.now, origin: subject, nation: nation, target: target, reason: reason),
      at: view.at)
    return try view.update(loaded, marked)
  }

  /// Whether the request was carried out or given up before, perhaps by a version of this library that marked nothing. Then
  /// the steps that follow find their records.
  private func isDecided(_ view: inout DecisionView, _ whole: Identifier) throws(DecisionStop) -> Bool {
    guard let bytes = try view.fresh(Keys.request(whole)) else { return false }
    guard let record = RequestRecord(bytes, request: whole, home: view.home) else {
      throw .refused(.damaged("a request's record cannot be read"))
    }
    if let revision = record.undone { throw .refused(.undone(at: revision)) }
    guard [Subject.ending, GiveUp<Subject>.name].contains(record.operation),
      VersionedID(recorded: record.result, home: view.home)?.id == subject
    else {
      throw .refused(
        EncounterError(
          .requestReused, "the request id was used before for `\(record.operation)` with other arguments"))
    }
    return true
  }
}

/// Instead of the transaction that decides a request over a border: the request's id is used up, so that no copy of it can
/// end anything any more, and the resource is as it was before the request.
struct GiveUp<Subject: BorderSubject>: EncounterOperation {
  static var name: String { "giveUp\(Subject.type)" }
  /// What would have ended.
  var subject: ResourceID

  var home: Nation? { subject.home }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let loaded = try view.require(Subject.self, subject)
    guard loaded.resource.intent?.request == view.request.id else {
      return VersionedID(type: Subject.type, id: subject, version: loaded.version)
    }
    var free = loaded.resource
    free.dropIntent(at: view.at)
    return try view.update(loaded, free)
  }
}

/// Uses up the id of a step that was not carried out, so that a copy of it on its way cannot be either. Changes nothing.
struct ForgoStep: EncounterOperation {
  static let name = "forgoStep"
  var nation: Nation

  var home: Nation? { nation }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written { Written([]) }
}

// MARK: Resources

extension R4.Task: BorderSubject {
  static var ending: String { HandOverTask.name }
  static var isIntentKeptElsewhere: Bool { true }

  static func leaving(_ id: ResourceID, _ view: inout DecisionView) throws(DecisionStop) -> Loaded<R4.Task> {
    try view.dispatch(id, .handOver).loaded
  }

  /// It stands in the claim on the task: a claim that follows, by whatever version of this library, ends the hand-over.
  var intent: BorderIntent? { lease.flatMap { $0.isHeld ? $0.intent : nil } }

  mutating func begin(_ intent: BorderIntent, at: Instant) {
    let until = at.adding(seconds: BorderIntent.patience)
    setLease(
      Lease(number: Lease.number(after: lease), holder: intent.holder, until: until, isHeld: true, intent: intent))
    setStatus(.received, at: at)
  }

  mutating func dropIntent(at: Instant) {
    endLease()
    if status == .received { setStatus(.requested, at: at) }
  }
}

extension R4.Appointment: BorderSubject {
  static var ending: String { GiveBackBooking.name }
  static var isIntentKeptElsewhere: Bool { false }

  static func leaving(_ id: ResourceID, _ view: inout DecisionView) throws(DecisionStop) -> Loaded<R4.Appointment> {
    try view.appointment(id, .cancel).0
  }

  var intent: BorderIntent? { json.ownIntent }
  mutating func begin(_ intent: BorderIntent, at: Instant) { json.setIntent(intent) }
  mutating func dropIntent(at: Instant) { json.setIntent(nil) }
}

extension R4.Patient: BorderSubject {
  static var ending: String { MergePatients.name }
  static var isIntentKeptElsewhere: Bool { false }

  static func leaving(_ id: ResourceID, _ view: inout DecisionView) throws(DecisionStop) -> Loaded<R4.Patient> {
    let loaded = try view.subject(R4.Patient.self, id)
    view.note(encounter: nil, patient: id)
    try view.requireMergeable(loaded.resource, id)
    return loaded
  }

  var intent: BorderIntent? { json.ownIntent }
  mutating func begin(_ intent: BorderIntent, at: Instant) { json.setIntent(intent) }
  mutating func dropIntent(at: Instant) { json.setIntent(nil) }
}

extension JSONValue {
  /// Not that of a resource of which this is a copy.
  var ownIntent: BorderIntent? {
    let intent = self.extension(BorderIntent.url).flatMap { BorderIntent($0) }
    return intent?.origin.text == self["id"]?.string ? intent : nil
  }

  mutating func setIntent(_ intent: BorderIntent?) {
    setExtension(BorderIntent.url, "extension", intent.map { .array($0.parts) })
  }
}
