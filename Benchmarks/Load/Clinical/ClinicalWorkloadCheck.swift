import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetEncounters
import QuartetModel

/// Decides whether a clinical workload may run on a cluster that this program did not start. It only reads.
///
/// The first clinical operation permanently binds a keyspace to the index keys that it used, whether it comes through
/// the library or a FHIR server. So a cluster with TLS must already have its key fingerprints (from `quartet encounters
/// seal`), unless `quartet dev` runs it.
struct ClinicalWorkloadCheck {
  let options: RunOptions
  let cluster: QuartetCluster
  let client: QuartetClient

  /// Throws if the workload may not run. Otherwise returns the index keys that the client library must use.
  func admit(keyFile: () throws -> IndexKeys?) async throws -> IndexKeys {
    let seals: [Nation: Value] = try await seals()
    if seals.count < Nation.allCases.count, cluster.tls != nil, !cluster.isDevelopment {
      throw UsageError(
        "the cluster has no key fingerprint yet, so this test would permanently bind it to the index keys in use. "
          + "An administrator must run 'quartet encounters seal' first")
    }
    let hasOwnKeys: Bool = seals.contains { !IndexKeys.isDevelopmentSeal($0.value, of: $0.key) }
    // A run over FHIR needs no index keys, because the FHIR servers have their own key file.
    let needsKeys: Bool = options.transport != .fhir && (hasOwnKeys || seals.isEmpty)
    let keys: IndexKeys? = needsKeys ? try keyFile() : nil
    if hasOwnKeys || keys != nil, !options.allowsSyntheticCalls {
      throw UsageError(
        "the cluster has its own key file, so it may hold real patients. This workload stores synthetic calls, which "
          + "are never removed: add --synthetic-calls to allow that")
    }
    if needsKeys, hasOwnKeys, keys == nil {
      throw UsageError(
        "the cluster has its own key file: give --index-keys FILE, or use --fhir URL, which needs no key file")
    }
    return keys ?? .development
  }

  private func seals() async throws -> [Nation: Value] {
    var seals: [Nation: Value] = [:]
    for nation in Nation.allCases {
      do {
        seals[nation] = try await client.keyspace("\(nation)").get(IndexKeys.sealKey).value?.value
      } catch {
        let hint: String = error.code == .unauthorised ? ". See 'quartet-bench run --help' for the required role" : ""
        throw Problem("cannot read the key fingerprint of \(nation): \(error)\(hint)")
      }
    }
    return seals
  }
}
