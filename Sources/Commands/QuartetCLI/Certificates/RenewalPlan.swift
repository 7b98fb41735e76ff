import QuartetAdministration
import QuartetBase
import QuartetNetwork
import QuartetSystem

/// Decides which certificates in the directories of some authorities are renewed, and until when.
struct RenewalPlan {
  enum Action: Equatable {
    case keep
    case renew(Validity)
    /// Not renewed, because the certificate's holder is revoked, isolated or removed.
    case exclude(String)
    /// Due for renewal, but deliberately left to expire.
    case skip(String)
    /// Due for renewal, but cannot be renewed until an operator acts.
    case fail(String)
  }

  struct PlannedCertificate {
    let authority: CertificateFolder
    let folder: CertificateFolder
    let certificate: Certificate
    let name: TLSName
    var action = Action.keep

    var validUntil: WallTime {
      guard case .renew(let validity) = action else { return certificate.validity.until }
      return validity.until
    }
  }

  /// A certificate is due for renewal this many days before it expires. A weekly job then renews it before the expiry
  /// warning starts, at 30 days.
  static let dueDays: Int64 = 40
  /// The range of lifetimes for renewed certificates, in days. The minimum is 90 so that operators get the full 30 days
  /// of expiry warnings, which are given only in the last third of a certificate's lifetime.
  static let lifetimes: ClosedRange<Int> = 90...110
  private static let dayMilliseconds: Int64 = 86_400_000

  private(set) var items: [PlannedCertificate] = []
  private(set) var warnings: [String] = []
  /// An error message for each certificate file that could not be read.
  private(set) var unreadable: [String] = []
  private let now = Clock.wall()

  /// - Parameter people: the people to renew, each as a full principal or as its last component.
  /// - Parameter rows: the cluster metadata, which records who is revoked, isolated or removed.
  init(_ authorities: [CertificateFolder], people: [String], rows: ControlRows) throws {
    for authority in authorities { try addHolders(of: authority) }
    for person in people where !items.contains(where: { Self.isPerson($0.name, called: person) }) {
      throw CommandFailure.usage("these authorities' directories hold no certificate of a person '\(person)'")
    }

    for index in items.indices {
      items[index].action = try action(for: items[index], people: people, rows: rows)
    }
  }

  private mutating func addHolders(of authority: CertificateFolder) throws {
    guard let own = try authority.present() else {
      throw CommandFailure.usage("'\(authority.directory)' has no authority.pem: name a directory such as pki/a")
    }
    if daysLeft(own) < Self.lifetimes.upperBound {
      warnings.append(
        "\(own.title) expires at \(UTCText.time(own.validity.until)), which limits the certificates it issues: "
          + "renew it with 'quartet cert authority'")
    }

    for entry in try LocalFiles.names(in: authority.directory).sorted() {
      for kind in [TLSName.Kind.node, .service, .person] {
        let folder = CertificateFolder("\(authority.directory)/\(entry)", stem: kind.rawValue)
        // Record an unreadable file and continue, so that it does not block the renewal of all other certificates.
        do {
          guard let certificate = try folder.present(), let name = certificate.name else { continue }
          items.append(PlannedCertificate(authority: authority, folder: folder, certificate: certificate, name: name))
        } catch {
          unreadable.append("\(error)")
        }
      }
    }
  }

  private func action(for item: PlannedCertificate, people: [String], rows: ControlRows) throws -> Action {
    guard let authority = try item.authority.present() else { return .fail("its authority's certificate is missing") }
    if let reason = try Self.exclusion(of: item, under: authority, rows: rows) { return .exclude(reason) }
    guard daysLeft(item.certificate) < Self.dueDays else { return .keep }
    if item.name.kind == .person {
      let isNamed = people.contains { Self.isPerson(item.name, called: $0) }
      guard isNamed else { return .skip("people are not renewed automatically: add --person \(item.name.name)") }
    } else if try Self.isTemporary(item) {
      return .skip(
        "it was issued for less than \(Self.lifetimes.lowerBound) days: 'quartet cert \(item.name.kind)' extends it")
    }

    // Refuse a certificate that the authority's current key did not sign. An attacker may have planted the file, or
    // stolen its key together with the authority's previous key.
    guard item.certificate.isSigned(by: authority) else {
      return .fail("not signed by the authority's current key: reissue it with 'quartet cert \(item.name.kind)'")
    }
    var validity = Validity(days: lifetime(for: item.name))
    if authority.validity.until.milliseconds < validity.until.milliseconds { validity.until = authority.validity.until }
    guard validity.until.milliseconds > max(now.milliseconds, item.certificate.validity.until.milliseconds) else {
      return .fail("the authority expires too soon: renew it with 'quartet cert authority' first")
    }
    return .renew(validity)
  }

  /// Returns true if the certificate was deliberately issued with a short lifetime. A lifetime that was merely capped
  /// by its authority's expiry does not count.
  private static func isTemporary(_ item: PlannedCertificate) throws -> Bool {
    let validity = item.certificate.validity
    let days = (validity.until.milliseconds - validity.from.milliseconds) / dayMilliseconds
    let authorities = try Certificate.all(in: item.folder.files.certificate).filter(\.isAuthority)
    return days < lifetimes.lowerBound && !authorities.contains { $0.validity.until == validity.until }
  }

  private static func exclusion(
    of item: PlannedCertificate, under authority: Certificate, rows: ControlRows
  ) throws -> String? {
    if rows.suppliers[item.name.supplier]?.state == .isolated { return "its supplier is isolated" }
    // The file's own chain counts too, because a former key of the authority may have signed the certificate.
    let authorities = try [authority] + Certificate.all(in: item.folder.files.certificate).filter(\.isAuthority)
    let identity = TLSIdentity(
      name: item.name, keyHash: item.certificate.keyHash, authorityHashes: authorities.map(\.keyHash),
      expires: item.certificate.validity.until, isAdministrator: false)
    if identity.revocation(among: rows.revocations) != nil { return "it is revoked" }

    guard item.name.kind == .node, let node = NodeID(item.name.name), let row = rows.nodes[node] else { return nil }
    return row.state == .member ? nil : "the node is \(row.state.rawValue)"
  }

  /// Returns a lifetime in days that ends on the day when the fewest other certificates expire. A hash of the name
  /// breaks ties, so that suppliers who renew on the same day seldom choose the same date.
  private func lifetime(for name: TLSName) -> Int {
    let choices = Array(Self.lifetimes)
    let first = Int(Digest(of: Array(name.uri.utf8)).bytes[0]) % choices.count
    let today = now.milliseconds / Self.dayMilliseconds
    let ends = items.map { Int($0.validUntil.milliseconds / Self.dayMilliseconds - today) }
    let endings = Dictionary(ends.map { ($0, 1) }, uniquingKeysWith: +)
    func count(endingOn day: Int) -> Int { endings[day] ?? 0 }
    return (choices[first...] + choices[..<first]).min { count(endingOn: $0) < count(endingOn: $1) } ?? choices[first]
  }

  private func daysLeft(_ certificate: Certificate) -> Int64 {
    (certificate.validity.until.milliseconds - now.milliseconds) / Self.dayMilliseconds
  }

  private static func isPerson(_ name: TLSName, called word: String) -> Bool {
    name.kind == .person && [name.name.lowercased(), name.principal.description].contains(word)
  }
}
