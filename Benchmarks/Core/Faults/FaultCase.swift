/// A system that `quartet-bench faults` measures. Each has a column in the table of results.
public enum FaultSystem: String, Hashable, Sendable, CaseIterable {
  case quartet
  case quartetLibrary = "quartet-library"
  case etcd
  case etcdTuned = "etcd-tuned"

  public var isQuartet: Bool { self == .quartet || self == .quartetLibrary }

  var summary: String {
    switch self {
    case .quartet: "Quartet over HTTP"
    case .quartetLibrary: "Quartet through its Swift client library"
    case .etcd: "etcd over HTTP, with its default timeouts: heartbeat 100 ms, election 1 s"
    case .etcdTuned: "etcd over HTTP, with Quartet's timeouts: heartbeat 50 ms, election 300 ms"
    }
  }
}

/// The combination of fault, faulty supplier and system that one run measures.
public struct FaultCase: Hashable, Sendable, CustomStringConvertible {
  public let fault: Fault
  public let supplier: FaultTopology.Supplier
  public let system: FaultSystem

  public init(_ fault: Fault, at supplier: FaultTopology.Supplier, on system: FaultSystem) {
    self.fault = fault
    self.supplier = supplier
    self.system = system
  }

  public var description: String { "\(fault.rawValue) at \(supplier.rawValue), \(system.rawValue)" }
}
