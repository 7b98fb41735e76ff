import QuartetBase
import QuartetJSON
import QuartetNetwork
import QuartetOperating
import QuartetSynthetic

/// The commands that `quartet dev` offers a newcomer. The README shows the same lines, and a test runs them.
struct DevTour {
  /// The number of synthetic encounters needed for England's dispatch queue to have tasks to list.
  static let encountersNeeded: Int = 60

  let cluster: ClusterFile
  let encounters: Int
  /// The name or path by which the printed commands invoke `quartet`.
  let program: String

  var lines: [String] {
    let service = "england/" + SyntheticEncounters.receivingService(of: .england)
    var lines: [String] = []
    if encounters >= Self.encountersNeeded {
      lines += ["# See who is waiting for an ambulance.", "\(program) dispatch list \(service) --limit 5"]
    }
    lines += [
      "# Take a call, and ask for an ambulance.",
      "call=$(\(program) encounter open --service england/X26 | head -n 1)",
      "task=$(\(program) encounter dispatch $call --service \(service) --priority C1 --to 'by the bandstand')",
    ]
    let supplier = expendableSupplier.map(Self.quoted)
    if let supplier {
      lines += ["# Kill a whole supplier's nodes. The call continues.", "\(program) dev kill --supplier \(supplier)"]
    }
    lines += [
      "\(program) encounter allocate $task --unit A1",
      "# A clinician prescribes meanwhile.",
      "\(program) encounter prescribe $call --medicine 322236009 --display 'Paracetamol 500mg tablets' \\",
      "  --dosage 'as needed' --quantity 32 --prescriber 'the duty doctor' --organisation X26 --pharmacy FH123",
      "\(program) encounter show $call", "\(program) cluster status",
    ]
    if let supplier { lines += ["# Bring the supplier back.", "\(program) dev restart --supplier \(supplier)"] }
    lines += ["# The ambulance arrives, and is then free again."]
    lines += ["on-scene", "clear"].map { "\(program) dispatch unit $task --unit A1 --status \($0)" }
    return lines + plainKeys
  }

  /// A FHIR server that the tour does not kill, so that its pages can be opened during the outage.
  var survivingServer: String? {
    let supplier: String? = expendableSupplier
    return cluster.nodes.filter { $0.supplier != supplier }.compactMap(\.serve).first
  }

  /// The supplier that the tour kills: the first one whose loss leaves a majority of the nodes running.
  private var expendableSupplier: String? {
    cluster.nodes.map(\.supplier).first { supplier in
      2 * cluster.nodes.count { $0.pid != 0 && $0.supplier != supplier } > cluster.nodes.count
    }
  }

  private var plainKeys: [String] {
    let supplier = expendableSupplier
    let http = cluster.nodes.last { $0.pid != 0 && $0.supplier != supplier }?.http ?? ""
    let tls = cluster.tls.map {
      "--cacert \(Self.quoted($0.root)) --cert \(Self.quoted($0.certificate)) --key \(Self.quoted($0.key)) https"
    }
    let key = Base64.encode(Array("greeting".utf8))
    return [
      "# Plain keys work too, also over HTTP as in etcd.", "\(program) kv put greeting hello --keyspace wales",
      #"curl -s \#(tls ?? "http")://\#(http)/keyspaces/wales/v3/kv/range -d '{"key":"\#(key)"}'"#,
    ]
  }

  /// Quotes `text`, if necessary, so that a shell reads it as one word.
  static func quoted(_ text: String) -> String {
    // A `Character` would hide an apostrophe under an accent.
    let isPlain = text.unicodeScalars.allSatisfy {
      $0.properties.isAlphabetic || ("0"..."9").contains($0) || "/._-".unicodeScalars.contains($0)
    }
    guard !isPlain || text.isEmpty else { return text }
    return "'" + text.unicodeScalars.map { $0 == "'" ? #"'\''"# : String($0) }.joined() + "'"
  }
}
