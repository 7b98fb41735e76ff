import QuartetBase
import QuartetJSON

/// A resource that a request can replace with one in another nation. It stores the request's ``BorderIntent`` until the
/// request commits or aborts.
protocol BorderSubject: R4Resource {
  /// The name of the operation that ends this resource in favour of its replacement.
  static var ending: String { get }
  /// True if the replacement resource in the other nation stores a copy of the ``BorderIntent``.
  ///
  /// If false, a new request must not overwrite the intent of an abandoned one, even after it has expired. That intent
  /// is then the only way to find and clean up the replacement that the abandoned request created.
  static var isIntentKeptElsewhere: Bool { get }
  /// Loads the resource, and throws if its state does not allow it to be replaced.
  static func leaving(_ id: ResourceID, _ view: inout DecisionView) throws(DecisionStop) -> Loaded<Self>

  var intent: BorderIntent? { get }
  mutating func begin(_ intent: BorderIntent, at: Instant)
  /// Removes the intent, which returns the resource to its state before the request.
  mutating func dropIntent(at: Instant)
}

/// The first step of a request that spans two nations: stores the intent in the original resource, without ending it.
struct RecordCrossingIntent<Subject: BorderSubject>: EncounterOperation {
  static var name: String { "mark\(Subject.type)" }
  static var traits: OperationTraits<Self> { OperationTraits(creates: [], readsAllergies: false, lifts: nil) }
  var subject: ResourceID
  var nation: Nation
  var target: String
  var reason: String
  /// The id of the overall request, as opposed to that of this step.
  var request: String

  var home: Nation? { subject.home }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    guard let whole = Identifier(request) else {
      throw .refused(.invalid("request.id", "the request id is missing or invalid"))
    }
    if try isDecided(&view, whole) {
      let loaded = try view.require(Subject.self, subject)
      return VersionedID(type: Subject.type, id: subject, version: loaded.version)
    }
    let loaded = try Subject.leaving(subject, &view)
    if let other = loaded.resource.intent, !(Subject.isIntentKeptElsewhere && other.isDue(at: view.now)) {
      throw .refused(
        EncounterError(
          .conflict, "another request is moving this resource to '\(other.nation)': try again in a minute",
          about: [loaded.reference]))
    }
    var marked = loaded.resource
    marked.begin(
      BorderIntent(request: whole, since: view.now, origin: subject, nation: nation, target: target, reason: reason),
      at: view.at)
    return try view.update(loaded, marked)
  }

  /// Returns true if the overall request (`whole`) has already committed or aborted, perhaps in an older client that
  /// stored no intents. This run is then a retry, and need not store an intent: the later steps will find their
  /// recorded results.
  private func isDecided(_ view: inout DecisionView, _ whole: Identifier) throws(DecisionStop) -> Bool {
    guard let bytes = try view.fresh(Keys.request(whole)) else { return false }
    guard let record = RequestRecord(bytes, request: whole, home: view.home) else {
      throw .refused(.damaged("a request's record cannot be read"))
    }
    if let revision = record.undone { throw .refused(.undone(at: revision)) }
    guard [Subject.ending, AbortCrossing<Subject>.name].contains(record.operation),
      VersionedID(recorded: record.result, home: view.home)?.id == subject
    else {
      throw .refused(
        EncounterError(
          .requestReused, "the request id was used before for `\(record.operation)` with different arguments"))
    }
    return true
  }
}

/// Aborts a request that spans two nations, and removes its intent from the resource. It runs under the same request id
/// as the committing step, so that a delayed copy of that step can no longer succeed.
struct AbortCrossing<Subject: BorderSubject>: EncounterOperation {
  static var name: String { "giveUp\(Subject.type)" }
  static var traits: OperationTraits<Self> { OperationTraits(creates: [], readsAllergies: false, lifts: nil) }
  /// The original resource, which the request would have replaced.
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

/// A no-op that uses up the request id of a step that has not run, so that a delayed copy of the step is refused.
struct BlockDelayedStep: EncounterOperation {
  static let name = "forgoStep"
  static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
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

  /// A task stores the intent inside its claim. Any later claim therefore cancels the handover, even one made by a
  /// library version that does not know about intents.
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
  static var ending: String { CancelReplacedBooking.name }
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
  /// The intent stored in this resource. Nil if there is none, or if it was copied along from another resource.
  var ownIntent: BorderIntent? {
    let intent = self.extension(BorderIntent.url).flatMap { BorderIntent($0) }
    return intent?.origin.text == self["id"]?.string ? intent : nil
  }

  mutating func setIntent(_ intent: BorderIntent?) {
    setExtension(BorderIntent.url, "extension", intent.map { .array($0.parts) })
  }
}
