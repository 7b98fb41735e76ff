import QuartetSystem
import QuartetTestSupport
import Testing

/// A text file of the project.
struct Page {
  let path: String
  let text: String

  init(_ path: String) throws {
    self.path = path
    text = try LocalFiles.text(of: "\(ProjectFiles.root)/\(path)")
  }

  static func all(under path: String) throws -> [Page] {
    try paths(under: path).filter { $0.hasSuffix(".md") }.map(Page.init)
  }

  /// Returns the path itself, and those of all files and folders in it.
  static func paths(under path: String) throws -> [String] {
    let whole = "\(ProjectFiles.root)/\(path)"
    guard LocalFiles.isDirectory(whole) else { return [path] }
    return try [path] + LocalFiles.names(in: whole).flatMap { try paths(under: "\(path)/\($0)") }
  }

  /// The lines outside code blocks.
  var prose: [Substring] {
    var isCode = false
    return text.split(separator: "\n").filter { line in
      if line.hasPrefix("```") { isCode.toggle() }
      return !isCode
    }
  }

  var headings: [String] { prose.filter { $0.hasPrefix("#") }.map { String($0.drop { $0 == "#" }.dropFirst()) } }

  /// The headings as GitHub turns them into link targets.
  var anchors: [String] {
    headings.map { $0.lowercased().replacing(" ", with: "-").filter { $0.isLetter || $0.isNumber || $0 == "-" } }
  }

  /// The names in backticks in the first column of the tables under a heading, such as "## Errors".
  func tableNames(under heading: String) throws -> Set<String> {
    let lines = prose
    let start = try #require(lines.firstIndex { $0 == heading }, "\(path) lacks '\(heading)'")
    let depth = heading.prefix { $0 == "#" }.count
    let section = lines[(start + 1)...].prefix { !(1...depth).contains($0.prefix { $0 == "#" }.count) }
    let rows = section.indices.filter { lines[$0].hasPrefix("| ") && lines[$0 - 1].hasPrefix("|") }
    return Set(rows.flatMap { lines[$0].split(separator: "|")[0].matches(of: /`([^`]+)`/).map { String($0.1) } })
  }
}
