import QuartetBase
import QuartetJSON

/// The rules by which a patient's record takes what a write states, if that write may not replace the record.
///
/// A death and a restriction are added. A new address or contact point goes in front of the stored ones, and is marked
/// as added. Any other detail that differs is kept as JSON in an extension, because nothing shows which source is right.
extension R4.Patient {
  /// One statement in a Patient resource.
  enum Fact: Hashable {
    case alert(PatientAlert)
    /// An element of `address` or `telecom`.
    case element(member: String, JSONValue)
    /// All remaining fields.
    case others
  }

  fileprivate static let addedURL: String = Vocabulary.extensionBase + "added"
  private static let listMembers: [String] = ["address", "telecom"]
  private static let deathMembers: [String] = ["deceasedBoolean", "deceasedDateTime"]
  /// Bounds a record's growth. Older additions stay in its history.
  private static let earlierAdditionsMax: Int = 16

  var facts: [Fact] {
    alerts(missingIn: R4.Patient(unknown: nil)).map(Fact.alert)
      + Self.listMembers.flatMap { member in json.elements(member).map { Fact.element(member: member, $0) } }
      + (otherMembers.isEmpty ? [] : [.others])
  }

  /// Identifies a fact with its value, so that a source's repeat of it can be recognised. An alert's begins with its name.
  func digest(of fact: Fact) -> String {
    func hash(_ value: JSONValue) -> String { String("\(Digest(of: value.withSortedMembers.serialized()))".prefix(16)) }
    return switch fact {
    case .alert(let alert): alert.name + (alert == .deceased ? hash(json["deceasedDateTime"] ?? true) : "")
    case .element(_, let element): hash(element)
    case .others: hash(.object(otherMembers))
    }
  }

  private var otherMembers: [JSONMember] {
    let ignored: [String] = ["resourceType", "id", "meta", "text", "link", "active", "deceasedBoolean"]
    return (json.members ?? []).filter { !(ignored + Self.listMembers).contains($0.name) }
  }

  /// How a statement's addresses and contact points relate to the record's.
  enum Recency {
    /// They are the patient's present ones, so even one that the record has moves to the front.
    case latest
    /// It is unknown whether they are news, so only those that the record lacks go to the front.
    case unknown
    /// They are older than the record's, so those that it lacks go to the end.
    case outdated
  }

  /// Adds these facts of `stated`, and returns the fields of it that the record has no place for.
  @discardableResult
  mutating func add(_ facts: [Fact], of stated: R4.Patient, at time: Instant, _ recency: Recency = .unknown)
    -> [JSONMember]
  {
    _ = takeAlerts(from: stated, except: stated.alerts.filter { !facts.contains(.alert($0)) })
    for member in Self.listMembers {
      var elements: [JSONValue] = []
      for case .element(member, let element) in facts { elements.append(element) }
      guard !elements.isEmpty else { continue }
      json.setMember(member, to: .array(Self.merging(elements, into: json.elements(member), at: time, recency)))
    }
    guard facts.contains(.others) else { return [] }
    return stated.otherMembers.compactMap { member in
      guard let given = member.value.array else {
        // A death that the record does not take is a repeat of one that an amendment has lifted.
        let isLifted: Bool = Self.deathMembers.contains(member.name) && !isDeceased
        return isLifted || json[member.name]?.covers(member.value) == true ? nil : member
      }
      let new: [JSONValue] = given.filter { one in !json.elements(member.name).contains { $0.covers(one) } }
      return new.isEmpty ? nil : JSONMember(member.name, .array(new))
    }
  }

  private static func merging(_ stated: [JSONValue], into known: [JSONValue], at time: Instant, _ recency: Recency)
    -> [JSONValue]
  {
    var (front, kept, back): ([JSONValue], [JSONValue], [JSONValue]) = ([], known, [])
    for var element in stated where !(front + back).contains(where: { $0.includes(element) }) {
      let isCurrent: Bool = element.isCurrent(at: time)
      if !isCurrent, recency == .latest,
        let place = kept.firstIndex(where: { $0.isCurrent(at: time) && $0.namesSame(as: element) })
      {
        var ended: JSONValue = kept.remove(at: place)
        for member in ["use", "period"] { ended.setMember(member, to: element[member] ?? ended[member]) }
        back.append(ended)
      } else if let place = kept.firstIndex(where: { $0.includes(element) }) {
        if isCurrent, recency == .latest, kept.contains(where: \.isAdded) { front.append(kept.remove(at: place)) }
      } else {
        element.setExtension(addedURL, "valueInstant", .instant(time))
        if isCurrent, recency != .outdated { front.append(element) } else { back.append(element) }
      }
    }
    let surplus: Set<JSONValue> = Set(kept.filter(\.isAdded).dropFirst(earlierAdditionsMax))
    return front + kept.filter { (front + back).isEmpty || !surplus.contains($0) } + back
  }

  /// When the latest address or contact point was added.
  var lastAdded: Instant? {
    Self.listMembers.flatMap(json.elements).compactMap { $0.extension(Self.addedURL)?["valueInstant"]?.instant }.max()
  }

  /// Removes the added addresses and contact points that `other` has.
  mutating func removeAdditions(of other: R4.Patient) {
    for member in Self.listMembers {
      let withdrawn: [JSONValue] = other.json.elements(member)
      json.setMember(
        member, to: .list(json.elements(member).filter { !$0.isAdded || !withdrawn.contains(where: $0.namesSame) }))
    }
  }

  /// The death, the restriction, and the addresses and contact points that this version has and `earlier` lacks.
  func news(since earlier: R4.Patient) -> R4.Patient {
    var news: R4.Patient = R4.Patient([])
    _ = news.takeAlerts(from: self, except: earlier.alerts)
    for member in Self.listMembers {
      let known: [JSONValue] = earlier.json.elements(member)
      news.json.setMember(member, to: .list(json.elements(member).filter { !known.contains(where: $0.namesSame) }))
    }
    return news
  }

  init(_ members: [JSONMember]) { json = .object([JSONMember("resourceType", .string(Self.type))] + members) }

  /// Returns this version of a source's own patient, with what other writes have added to the stored one. An address or
  /// contact point that the stored version lacks comes first, and the others keep their order.
  package func keepingAdditions(of stored: R4.Patient) -> R4.Patient {
    var next: R4.Patient = self
    _ = next.takeAlerts(from: stored)
    for member in Self.listMembers where stored.json.elements(member).contains(where: \.isAdded) {
      var sent: [JSONValue] = json.elements(member)
      let kept: [JSONValue] = stored.json.elements(member).compactMap { old in
        sent.firstIndex { $0.namesSame(as: old) }.map { sent.remove(at: $0) } ?? (old.isAdded ? old : Optional.none)
      }
      next.json.setMember(member, to: .array(sent + kept))
    }
    for details in stored.json.statedDetails { next.json.keep(details) }
    return next
  }

  /// The record without the addresses, contact points and other details that writes have added.
  var withoutAdditions: R4.Patient {
    var own: R4.Patient = self
    for member in Self.listMembers {
      own.json.setMember(member, to: .list(json.elements(member).filter { !$0.isAdded }))
    }
    own.json.statedDetails = []
    return own
  }

  /// Returns true if the two versions differ at most in additions and alerts.
  func differsOnlyInAdditions(from other: R4.Patient) -> Bool {
    let contents: [JSONValue] = [self, other].map { version in
      var own: JSONValue = version.withoutAdditions.without([.deceased, .restricted]).json
      for member in Self.listMembers {
        own.setMember(member, to: .list(own.elements(member).sorted { $0.text() < $1.text() }))
      }
      return own
    }
    return contents[0].hasSameContent(as: contents[1])
  }

  /// Returns the resource without what it says of these alerts, whether it states or denies them.
  func without(_ alerts: [PatientAlert]) -> R4.Patient {
    var rest: R4.Patient = self
    for member in Self.deathMembers where alerts.contains(.deceased) { rest.json.setMember(member, to: nil) }
    if alerts.contains(.restricted), var meta = json["meta"] {
      meta.setMember("security", to: nil)
      rest.json.setMember("meta", to: meta == [:] ? Optional.none : meta)
    }
    return rest
  }

  /// The telephone numbers that writes have put in front of the record's own.
  package var addedPhones: [String] {
    JSONValue.object(present: ["telecom": .list(Array(json.elements("telecom").prefix(while: \.isAdded)))]).phones
  }
}

extension R4.Encounter {
  /// Returns the call's patient as staff must see it: the record, with what was kept with the call and has not reached it.
  package func completing(_ record: R4.Patient) -> R4.Patient {
    json.statedDetails.reduce(into: record) { $0.add($1.facts, of: $1, at: start ?? SharedRow.epoch, .latest) }
  }

  /// A death or restriction that was stated with this call, and has not been copied to the patient's record yet.
  package var statedAlerts: [PatientAlert] { completing(R4.Patient(unknown: nil)).alerts }
}

extension JSONValue {
  private static let detailsURL: String = Vocabulary.extensionBase + "stated-details"
  private static let statementsMax: Int = 8

  /// The details of a patient that are kept beside this Patient or Encounter, the oldest first. They are stored as text,
  /// because FHIR allows no security label in a contained resource.
  var statedDetails: [R4.Patient] {
    get {
      elements("extension").filter { $0["url"]?.string == Self.detailsURL }.compactMap { entry in
        (try? JSONValue(parsing: Array((entry["valueString"]?.string ?? "").utf8))).flatMap { R4.Patient(json: $0) }
      }
    }
    set {
      let entries: [JSONValue] = newValue.filter { !$0.facts.isEmpty }.suffix(Self.statementsMax).map {
        ["url": .string(Self.detailsURL), "valueString": .string($0.json.text())]
      }
      setMember("extension", to: .list(elements("extension").filter { $0["url"]?.string != Self.detailsURL } + entries))
    }
  }

  mutating func keep(_ details: R4.Patient) {
    if !details.facts.isEmpty, !statedDetails.contains(details) { statedDetails.append(details) }
  }

  /// Whether this address or contact point was added to a record by a write that did not replace it.
  var isAdded: Bool { self.extension(R4.Patient.addedURL) != nil }

  /// Returns true if this stored address or contact point says all that `stated` does, however that is spelled.
  fileprivate func includes(_ stated: JSONValue) -> Bool {
    stated.terms.isSubset(of: terms) && (isCurrent(at: .farFuture) || !stated.isCurrent(at: .farFuture))
  }

  fileprivate func namesSame(as other: JSONValue) -> Bool { terms == other.terms }

  /// The normalised value of a contact point, or the words and postcode of an address.
  private var terms: Set<String> {
    if let value = self["value"]?.string {
      let compact: String = value.lowercased().filter { !" -()".contains($0) }
      return [compact.replacing(/^(\+|00)440?/, with: "0")]
    }
    let texts: [JSONValue] = elements("line") + ["text", "city", "district"].compactMap { self[$0] }
    let words: [String] = texts.flatMap {
      ($0.string ?? "").split { !$0.isLetter && !$0.isNumber }.map { $0.lowercased() }
    }
    let postcode: String = (self["postalCode"]?.string ?? "").lowercased().filter { !$0.isWhitespace }
    // A postcode ends with three characters. Splitting it there makes it equal to the same postcode in a text.
    return Set(words + [String(postcode.dropLast(3)), String(postcode.suffix(3))]).subtracting([""])
  }
}
