public import QuartetBase
public import QuartetIdentifiers
public import QuartetJSON

extension R4 {
  /// Who it is about; of somebody unknown, perhaps nothing but who called.
  public struct Patient: R4Resource {
    public static let type = "Patient"
    public var json: JSONValue

    public init?(json: JSONValue) {
      guard json.resourceType == Self.type else { return nil }
      self.json = json
    }

    /// Nobody known yet: no name, no number.
    public init(unknown caller: Caller? = nil) {
      json = .resource(Self.type)
      json.setMember("active", to: true)
      if let caller { json.setMember("contact", to: [caller.contact]) }
    }

    /// Somebody with a number of one of the national schemes.
    ///
    /// - Parameters:
    ///   - isVerified: whether the number was traced to the person. Of one verified number there is one active patient.
    ///   - nation: whose service traced it.
    public init(
      _ number: PatientNumber, isVerified: Bool, _ demographics: Demographics = Demographics(),
      tracedIn nation: Nation = .england
    ) {
      json = .resource(Self.type)
      var identifier = JSONValue.identifier(number.scheme.system, number.digits)
      if isVerified {
        identifier.setExtension(
          Vocabulary.numberVerification, "valueCodeableConcept", NumberVerification.traced(by: nation))
      }
      json.setMember("identifier", to: [identifier])
      json.setMember("active", to: true)
      demographics.write(to: &json)
    }

    /// Somebody who gave their name, but no number that could be traced.
    public init(_ demographics: Demographics) {
      json = .resource(Self.type)
      json.setMember("active", to: true)
      demographics.write(to: &json)
    }

    /// False once the record was merged into another or entered in error.
    public var isActive: Bool { json["active"]?.bool ?? true }

    /// The patient that took this one's place.
    public var replacedBy: ResourceID? {
      links.first { $0["type"]?.string == "replaced-by" }?["other"]?.referenced(Self.type)
    }

    private var links: [JSONValue] { json["link"]?.array ?? [] }

    /// Whether `other` was merged into this record, or is about to be.
    func replaces(_ other: ResourceID) -> Bool { replaced.contains(other) }

    /// The records that were merged into this one, or are about to be.
    var replaced: [ResourceID] { links.compactMap(Self.replaced) }

    private static func replaced(_ link: JSONValue) -> ResourceID? {
      link["type"]?.string == "replaces" ? link["other"]?.referenced(type) : nil
    }

    /// Numbers of the national schemes, in the order they stand. Invalid and old numbers are left out, and so are
    /// those whose period ends before 2100.
    public var numbers: [(number: PatientNumber, isVerified: Bool)] { numbers(at: .farFuture) }

    /// The numbers that identify the patient at a time.
    func numbers(at time: Instant) -> [(number: PatientNumber, isVerified: Bool)] {
      Self.numbers((json["identifier"]?.array ?? []).filter { $0.isCurrent(at: time) })
    }

    /// The present numbers and the former ones.
    var allNumbers: [(number: PatientNumber, isVerified: Bool)] { Self.numbers(json["identifier"]?.array ?? []) }

    private static func numbers(_ identifiers: [JSONValue]) -> [(number: PatientNumber, isVerified: Bool)] {
      identifiers.compactMap { identifier in
        PatientNumber(identifier: identifier).map { ($0, NumberVerification.isTraced(identifier)) }
      }
    }

    /// Whether it has a link of the type `replaced-by`, wherever that leads.
    var saysReplaced: Bool { links.contains { $0["type"]?.string == "replaced-by" } }

    /// What a caller without a number is recognised by: the present name and address.
    public var demographics: Demographics { demographics(names.first, addresses.first) }

    mutating func replace(by other: ResourceID) {
      json.setMember("active", to: false)
      setReplaces(other, false)
      setLinks(links + [["other": .reference(Self.type, other), "type": "replaced-by"]])
    }

    /// Takes ``replace(by:)`` back.
    mutating func reinstate() {
      json.setMember("active", to: true)
      setLinks(links.filter { $0["type"]?.string != "replaced-by" })
    }

    /// Says that `other` was merged into this record, or takes it back.
    mutating func setReplaces(_ other: ResourceID, _ isSo: Bool) {
      let others = links.filter { Self.replaced($0) != other }
      setLinks(others + (isSo ? [["other": .reference(Self.type, other), "type": "replaces"]] : []))
    }

    private mutating func setLinks(_ links: [JSONValue]) {
      json.setMember("link", to: links.isEmpty ? nil : .array(links))
    }
  }
}

/// Who speaks for the patient.
public struct Caller: Hashable, Sendable, Codable {
  public var name: String?
  public var phone: String?
  /// For example `Caller on behalf of patient`.
  public var relationship: String?
  public init(name: String? = nil, phone: String? = nil, relationship: String? = nil) {
    self.name = name
    self.phone = phone
    self.relationship = relationship
  }

  var contact: JSONValue {
    .object(present: [
      "relationship": relationship.map { [["text": .string($0)]] },
      "name": name.map { ["text": .string($0)] },
      "telecom": phone.map { [["system": "phone", "value": .string($0)]] },
    ])
  }
}

/// The five things by which a caller is recognised who has no verified number.
public struct Demographics: Hashable, Sendable, Codable {
  public var given: String?
  public var family: String?
  /// `1961-04-12`
  public var birthDate: String?
  /// FHIR's administrative gender: `male`, `female`, `other`, `unknown`.
  public var gender: String?
  public var postcode: String?

  public init(
    given: String? = nil, family: String? = nil, birthDate: String? = nil, gender: String? = nil,
    postcode: String? = nil
  ) {
    self.given = given
    self.family = family
    self.birthDate = birthDate
    self.gender = gender
    self.postcode = postcode
  }

  func write(to patient: inout JSONValue) {
    if given != nil || family != nil {
      patient.setMember(
        "name",
        to: [
          .object(present: [
            "use": "official", "family": family.map { .string($0) }, "given": given.map { [.string($0)] },
          ])
        ])
    }
    if let gender { patient.setMember("gender", to: .string(gender)) }
    if let birthDate { patient.setMember("birthDate", to: .string(birthDate)) }
    if let postcode { patient.setMember("address", to: [["use": "home", "postalCode": .string(postcode)]]) }
  }
}
