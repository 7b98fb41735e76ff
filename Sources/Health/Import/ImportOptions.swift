public import QuartetBase
import QuartetEncounters
import QuartetFHIR

/// The settings of an import.
public struct ImportOptions: Sendable {
  public init() {}

  /// The source systems in which the inputs' ids are valid: one for all inputs, or one for each. If empty, a bundle's
  /// source is the server in its `fullUrl`s, and other inputs have none.
  public var sources: [String] = []
  /// The caller of the FHIR server whose own ids the inputs use, as `SUPPLIER/KIND/NAME`, or `anonymous` in a cluster
  /// without TLS. That caller can then update the resources. It needs an administrator, and excludes ``sources``.
  public var caller: String?
  /// The nation for resources whose content does not determine one.
  public var nation: Nation?
  /// Whether a resource that differs from the stored one replaces it, or is refused.
  public var replaces = false
  /// If true, a resource with an invalid identifier, such as a wrong check digit, is rejected. Otherwise it only causes
  /// a warning.
  public var isStrict = false
  public var takesUnknownTypes = false
  /// Whether to ignore the checkpoint of an interrupted run, and start from the beginning.
  public var isFromStart = false
  /// The maximum number of concurrent transactions.
  public var inFlightMax = 8
  /// How long one transaction may take before it is tried again.
  public var timeout = Interval.seconds(20)
  /// How long to keep retrying while the cluster is unavailable.
  public var patience = Interval.seconds(300)

  /// Called with the error before each such retry.
  package var onRetry: @Sendable (String) -> Void = { _ in }

  /// The minimum interval between saved checkpoints.
  public var markInterval = Interval.seconds(2)

  /// The options that must be unchanged for a run to resume from an earlier run's checkpoint.
  var fingerprint: String {
    "\(nation.map(\.description) ?? "-") \(replaces) \(isStrict) \(takesUnknownTypes) \(sources.joined(separator: ","))"
      + (sender?.source ?? "")
  }

  /// The sender in whose name the import runs: ``caller``, or the one whose URL is the only source.
  var sender: ResourceSender? {
    if let caller { return ResourceSender(caller: caller) }
    return sources.count == 1 ? ResourceSender(source: String(sources[0].trimmingPrefix(SourceID.base))) : nil
  }

  /// - Parameter place: the index of the input.
  func source(of place: Int) -> String? {
    sender?.source ?? (sources.count == 1 ? sources[0] : sources.isEmpty ? nil : sources[place])
  }

  /// Whether a text can name a source: a URL, or a word that is neither a nation nor a resource type.
  public static func isSourceName(_ text: String) -> Bool {
    if text.hasPrefix("http://") || text.hasPrefix("https://") { return !text.hasSuffix("/") && !text.contains(",") }
    return ResourceID(text) != nil && Nation(text) == nil && !ResourceValidator.resourceTypes.contains(text)
  }
}
