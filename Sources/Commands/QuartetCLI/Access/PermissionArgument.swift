import QuartetBase
import QuartetRights
import QuartetTopology

/// A permission parsed from a command-line argument of the form `ACCESS:KEYSPACE:PREFIX`.
///
/// Any text is a valid key prefix, so a typing mistake would silently give a permission that matches no key. The parser
/// therefore refuses likely mistakes, or warns of them.
struct PermissionArgument {
  private static let form: String = "a permission is ACCESS:KEYSPACE:PREFIX, as in write:wales:rota/"
  private static let keyspaces: [String] = ["*"] + ClusterDescription.standardKeyspaces
  /// Characters that cause a warning. They are legal in keys, but are more often meant as a wildcard, list separator,
  /// quote or shell variable.
  private static let doubtfulCharacters: Set<Character> = Set("*?%^$[]{}<>|\\,; #\"'`“”‘’…")

  let right: Right
  /// A warning if the prefix looks like a mistake, or nil.
  let warning: String?

  init(_ typed: String) throws(CommandFailure) {
    // Strip trailing newlines, which an argument read from a file may have.
    var word = typed
    while word.last?.isNewline == true { word.removeLast() }
    try Self.requireOnePermission(word)

    let parts = word.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false).map(String.init)
    try Self.requireVisible(parts.dropLast().map(\.trimmed).joined() + (parts.last ?? ""), in: word)
    guard parts.count == 3 else { throw .usage("'\(word)' is incomplete: \(Self.form)") }
    guard let access = Right.Access.allCases.first(where: { $0.word == parts[0].trimmed.lowercased() }) else {
      throw .usage("'\(parts[0])' is not a kind of access. Give one of read, write, delete and delete-ranges")
    }
    guard let keyspace = ValueKind.word(parts[1], of: Self.keyspaces) else {
      throw .usage("'\(parts[1])' is not a keyspace. Give one of \(Self.keyspaces.joined(separator: ", "))")
    }

    let prefix = parts[2]
    try Self.validatePrefix(of: prefix)
    right = Right(access, in: keyspace == "*" ? nil : keyspace, prefix)
    warning = Self.warning(about: prefix)
  }

  private static func requireOnePermission(_ word: String) throws(CommandFailure) {
    let pieces = word.lowercased().split { $0.isWhitespace || ",;|+&".contains($0) }
    let rights = pieces.filter { piece in
      let beginsWithAccess = Right.Access.allCases.contains { piece.hasPrefix("\($0.word):") }
      return beginsWithAccess && piece.count { $0 == ":" } >= 2
    }
    guard rights.count > 1 else { return }
    throw .usage("'\(word)' contains \(rights.count) permissions. Give each as a separate argument, without commas")
  }

  private static func requireVisible(_ text: String, in word: String) throws(CommandFailure) {
    let invisible = text.unicodeScalars.first { scalar in
      let category = scalar.properties.generalCategory
      let isOddSpace = scalar.properties.isWhitespace && scalar != " "
      return category == .control || category == .format || isOddSpace
    }
    guard let invisible else { return }
    let digits = String(invisible.value, radix: 16, uppercase: true)
    let name = "U+" + String(repeating: "0", count: max(0, 4 - digits.count)) + digits
    throw .usage("'\(word)' contains the invisible character \(name): remove it")
  }

  /// Refuses a prefix that is too long, has surrounding spaces, or ends in `*`, `,` or `;`. The prefix is not trimmed
  /// automatically, because a shorter one would permit more keys.
  private static func validatePrefix(of prefix: String) throws(CommandFailure) {
    guard prefix.utf8.count <= Limits.keyBytesMax else {
      throw .usage("a prefix, like a key, may have at most \(Limits.keyBytesMax) bytes")
    }
    if prefix != prefix.trimmed {
      throw .usage("the prefix '\(prefix)' begins or ends with a space: remove it")
    }
    if prefix.hasSuffix("*") {
      throw .usage(
        "the prefix '\(prefix)' ends with *, but a prefix has no wildcards. It matches all keys that begin with it, "
          + "and an empty one matches all keys: leave the * out")
    }
    if prefix.hasSuffix(",") || prefix.hasSuffix(";") {
      throw .usage("the prefix '\(prefix)' ends with '\(prefix.suffix(1))'. Put only spaces between permissions")
    }
  }

  private static func warning(about prefix: String) -> String? {
    let oddEnds = [prefix.hasPrefix("/") ? "/" : nil, prefix.hasSuffix("...") ? "..." : nil]
    let doubtful = prefix.first(where: doubtfulCharacters.contains).map { String($0) }
    guard let part = doubtful ?? oddEnds.compactMap(\.self).first else { return nil }
    return "'\(part)' in the prefix '\(prefix)' has no special meaning. "
      + "The permission covers only keys that begin with exactly this text"
  }
}
