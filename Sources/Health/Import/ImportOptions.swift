public import QuartetBase
import QuartetEncounters
import QuartetFHIR

/// How resources are put into the store.
public struct ImportOptions: Sendable {
  public init() {}

  /// The sources whose ids the inputs use: one for all inputs, or one for each. Empty: bundles name their server, and
  /// other inputs have no source.
  public var sources: [String] = []
  /// Where resources go that nothing in them tells a home of.
  public var nation: Nation?
  /// Whether a resource that differs from the stored one replaces it, or is refused.
  public var replaces = false
  /// Whether identifiers that break the rules of their system are refused, or told as warnings.
  public var isStrict = false
  public var takesUnknownTypes = false
  /// Whether to begin at the beginning, whatever an earlier run has done.
  public var isFromStart = false
  /// Transactions under way at once.
  public var inFlightMax = 48
  /// How long one transaction may take before it is tried again.
  public var timeout = Interval.seconds(20)
  /// How long it is tried again.
  public var patience = Interval.seconds(300)

  /// How often it is kept how far everything is done.
  public var markInterval = Interval.seconds(2)

  /// What must be the same for a run to go on where another ended.
  var fingerprint: String {
    "\(nation.map(\.description) ?? "-") \(replaces) \(isStrict) \(takesUnknownTypes) \(sources.joined(separator: ","))"
  }

  /// - Parameter place: the index of the input.
  func source(of place: Int) -> String? { sources.count == 1 ? sources[0] : sources.isEmpty ? nil : sources[place] }

  /// Whether a text can name a source: a URL, or a word that is neither a nation nor a resource type.
  public static func isSourceName(_ text: String) -> Bool {
    if text.hasPrefix("http://") || text.hasPrefix("https://") { return !text.hasSuffix("/") && !text.contains(",") }
    return ResourceID(text) != nil && Nation(text) == nil && !ResourceValidator.resourceTypes.contains(text)
  }
}
