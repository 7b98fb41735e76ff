import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetModel

/// What the nations' key fingerprints show to a caller without the key file.
struct KeyBindings {
  private(set) var unbound: [Nation] = []
  private var development: [Nation] = []
  private var plaintext: [Nation] = []

  /// Fingerprints rarely change, so a stale read is enough. A nation that cannot be read is left out.
  init(_ client: QuartetClient) async {
    let reads = Nation.allCases.map { nation in
      Task { try await client.keyspace("\(nation)").stale(maxAge: AbsenceWatch.staleAgeMax).get(IndexKeys.sealKey) }
    }
    for (nation, read) in zip(Nation.allCases, reads) {
      guard let reply = try? await read.value else { continue }
      guard let fingerprint = reply.staleValue?.value else {
        unbound.append(nation)
        continue
      }
      if IndexKeys.isDevelopmentSeal(fingerprint, of: nation) {
        development.append(nation)
      } else if !fingerprint.isEncrypted {
        plaintext.append(nation)
      }
    }
  }

  /// A nation without keys stores no patients, which is right for a cluster that holds only plain keys.
  var warnings: [String] {
    let findings: [(nations: [Nation], text: String)] = [
      (development, "use the public development keys: \(IndexKeys.developmentAdvice)"),
      (plaintext, "are stored in plaintext: see 'Enable encryption or rotate the data key' in ENCRYPTION.md"),
      (unbound.count < Nation.allCases.count ? unbound : [], "cannot be stored: \(Self.bindingAdvice)"),
    ]
    return findings.filter { !$0.nations.isEmpty }.map {
      "the encounters of \($0.nations.map(\.description).joined(separator: ", ")) \($0.text)"
    }
  }

  static let bindingAdvice: String = "run 'quartet encounters seal --index-keys FILE'"
}
