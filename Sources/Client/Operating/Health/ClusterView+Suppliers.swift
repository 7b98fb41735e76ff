package import QuartetAdministration
import QuartetBase
import QuartetTopology
import QuartetWire

/// The lines about isolated suppliers and failure drills in `quartet cluster status`.
extension ClusterView {
  /// The suppliers that run nodes or were isolated, by name.
  package var suppliers: [(name: String, isolation: SupplierRow?, drill: DrillRow?)] {
    let names = Set(nodes.map(\.file.supplier) + rows.suppliers.values.map(\.name)).subtracting([""])
    return names.sorted().map { name in
      let label = Principal.label(ofSupplier: name)
      return (name, rows.suppliers[label], rows.drills[label])
    }
  }

  package var supplierLines: [String] {
    var lines: [String] = []
    var proofs: [String] = []
    for (name, isolation, drill) in suppliers {
      if let isolation, isolation.state != .readmitted {
        let since =
          "since \(UTCText.time(isolation.at)): \(isolation.reason.split(whereSeparator: \.isNewline).joined(separator: " "))"
        lines.append(
          isolation.state == .isolated
            ? "Supplier \(name) is isolated \(since)"
            : "Supplier \(name) is being readmitted, and its nodes do not vote yet: "
              + "finish with 'quartet cluster readmit supplier \(name)'."
        )
      } else {
        proofs.append(
          "\(name) \(drill.map { "\(UTCText.time($0.at)) (pause \(Quantities.text($0.pause)))" } ?? "never")")
      }
    }
    guard !keyspaces.isEmpty else { return lines }
    lines.append("Last supplier failure drill: \(proofs.joined(separator: ", "))")
    let cuts = Nation.allCases.compactMap { nation in
      rows.drills[DrillRow.label(of: nation)].map {
        "\(nation) \(UTCText.time($0.at)) (pause \(Quantities.text($0.pause)))"
      }
    }
    return cuts.isEmpty ? lines : lines + ["Last partition drill: \(cuts.joined(separator: ", "))"]
  }

  var accessWarnings: [String] {
    let serving = nodes.compactMap(\.status).filter { !$0.cluster.isZero }
    guard !serving.isEmpty, serving.allSatisfy(\.facts.lacksGrants) else { return [] }
    return [
      "no roles are granted, so only administrators' certificates have access: see 'quartet grant --help'"
    ]
  }
}
