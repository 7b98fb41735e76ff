import QuartetBase
import QuartetRights
import QuartetWire

/// The quota options of `quartet role set`.
enum QuotaOptions {
  private static let kibibyte: Int = 1 << 10

  static let options: [OptionSpec] =
    SharedResource.allCases.map { resource in
      let standard = Share.standard[resource] / unit(of: resource)
      let what = resource == .bytes ? "KiB written per second" : resource.title
      return OptionSpec(option(for: resource), "N", "The quota of \(what). Default \(standard).", .wholeNumber)
    } + [OptionSpec("--standard-share", nil, "Reset the role's quotas to the defaults.")]

  /// Returns the quotas that the command line changes. Zero resets a quota to its default.
  static func read(from invocation: Invocation) throws(CommandFailure) -> [SharedResource: Int] {
    var amounts: [SharedResource: Int] = [:]
    for resource in SharedResource.allCases {
      let (range, unit, option) = (Share.range(of: resource), unit(of: resource), option(for: resource))
      if let typed = try invocation.integer(option, in: range.lowerBound / unit...range.upperBound / unit) {
        amounts[resource] = typed * unit
      } else if invocation.has("--standard-share") {
        amounts[resource] = 0
      }
    }
    return amounts
  }

  /// Formats a role's quotas as the options that would set them, one per line.
  static func lines(of share: ResourceAmounts) -> [String] {
    SharedResource.allCases.filter { (1..<ResourceAmounts.unbounded).contains(share[$0]) }
      .map { "\(option(for: $0)) \(share[$0] / unit(of: $0))" }
  }

  private static func option(for resource: SharedResource) -> String {
    resource == .bytes ? "--kib-per-second" : "--\(resource.word)"
  }

  private static func unit(of resource: SharedResource) -> Int { resource == .bytes ? kibibyte : 1 }
}
