public import QuartetJSON

/// What the parts cost when somebody last looked and was content, so that a later run can tell that one got worse.
///
/// Speed is kept as a share of a yardstick (sorting, on the same processor in the same run), so that it means something
/// on another machine; allocations are the same everywhere. What hashes is five times as fast where the processor has
/// instructions for it: keep thresholds anew for one of the other kind.
public struct Thresholds: Hashable, Sendable {
  public struct Part: Hashable, Sendable {
    public var name: String
    /// Operations a second of processor time.
    public var perSecond: Double
    /// Objects that the Swift runtime made for one operation; nil where they cannot be counted.
    public var allocations: Double?
    /// If it is false, only the allocations get a limit.
    public var hasSpeedLimit = true
    public init(name: String, perSecond: Double, allocations: Double?) {
      self.name = name
      self.perSecond = perSecond
      self.allocations = allocations
    }
  }

  private struct Kept: Hashable, Sendable {
    var share: Double?
    var allocations: Double?
  }

  /// The part that all others are measured by.
  public static let yardstick = "yardstick"
  public static let missingCounts =
    "allocations were not counted: that needs a dynamically linked build, such as that of 'swift build -c release'"
  /// Less speed than this share of what was kept is too slow: the same program differs by a fifth from run to run.
  private static let speedShare = 0.7
  /// More allocations than this many times what was kept, and half a one, are too many.
  private static let allocationsTimes = 1.1

  private var parts: [String: Kept] = [:]

  /// What is to be kept of a run; nil without its yardstick.
  public init?(_ run: [Part]) {
    guard let yard = run.first(where: { $0.name == Self.yardstick })?.perSecond, yard > 0 else { return nil }
    for part in run where part.name != Self.yardstick {
      parts[part.name] = Kept(share: part.hasSpeedLimit ? part.perSecond / yard : nil, allocations: part.allocations)
    }
  }

  public init(_ value: JSONValue) throws(UsageError) {
    for member in value["parts"]?.members ?? [] {
      let kept = Kept(share: member.value["share_of_yardstick"]?.double, allocations: member.value["allocations"]?.double)
      guard kept.share ?? 0 > 0 || (kept.share == nil && kept.allocations != nil) else {
        throw UsageError("the thresholds of '\(member.name)' need a share_of_yardstick above 0, or only allocations")
      }
      parts[member.name] = kept
    }
  }

  public var json: JSONValue {
    [
      "parts": .object(
        parts.keys.sorted().compactMap { name in
          parts[name].map { part in
            JSONMember(
              name,
              [
                "share_of_yardstick": part.share.map { .decimal($0, digits: 6) } ?? .null,
                "allocations": part.allocations.map { .decimal($0, digits: 2) } ?? .null,
              ])
          }
        })
    ]
  }

  /// A sentence for each part that got worse or is not there any more, and one if allocations were not counted.
  public func complaints(about run: [Part]) -> [String] {
    guard let now = Thresholds(run) else { return ["the run lacks the calibration benchmark 'yardstick'"] }
    let isCountMissing = parts.contains { name, kept in
      kept.allocations != nil && now.parts.keys.contains(name) && now.parts[name]?.allocations == nil
    }
    return (isCountMissing ? [Self.missingCounts] : []) + parts.keys.sorted().compactMap { name -> String? in
      guard let before = parts[name] else { return nil }
      guard let after = now.parts[name] else { return "\(name): is not measured any more" }
      if let share = after.share, let kept = before.share, share < kept * Self.speedShare {
        return "\(name): \(fixed(share / kept, 2)) × the saved baseline's speed"
      }
      if let made = after.allocations, let kept = before.allocations, made > kept * Self.allocationsTimes + 0.5 {
        return "\(name): \(fixed(made, 1)) allocations, against \(fixed(kept, 1)) in the saved baseline"
      }
      return nil
    }
  }
}
