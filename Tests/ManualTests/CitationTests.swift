import QuartetSystem
import QuartetTestSupport
import Testing

@Suite("What the manual and the messages cite exists")
struct CitationTests {
  private static let roots = [
    "README.md", "ARCHITECTURE.md", "CHANGELOG.md", "Package.swift", ".github", ".ci", "cluster", "Sources", "Tests",
    "Benchmarks",
  ]

  /// Returns what stands in backticks outside code blocks, with its page.
  private func quotations() throws -> [(text: Substring, page: String)] {
    try Self.roots.flatMap(Page.all).flatMap { page in
      let pieces = page.prose.filter { !$0.contains("```") }.joined(separator: " ").split(
        separator: "`", omittingEmptySubsequences: false)
      return stride(from: 1, to: pieces.count, by: 2).map { (pieces[$0], page.path) }
    }
  }

  @Test func quotedFiles() throws {
    let paths = try Self.roots.flatMap(Page.paths).map { "/\($0)" }
    let file = /[A-Za-z.][\w.\/+-]*\.(swift|py|js|sh|md|pml|patch)|(Sources|Tests|Benchmarks|\.ci)\/[\w.\/+-]*\w/
    for (text, page) in try quotations() where text.contains(where: "./".contains) && text.wholeMatch(of: file) != nil {
      if !paths.contains(where: { $0.hasSuffix("/\(text)") }) { Issue.record("\(page) quotes the file \(text)") }
    }
  }

  /// A name counts if code or a string has it. A comment may be as outdated as the page.
  @Test func quotedTypes() throws {
    let outsideComments = #"(?m)^\s*//.*(*SKIP)(*F)|\b[A-Z][a-z]+[A-Z]\w*"#
    var names = Set(
      try Self.roots.flatMap(Page.paths).flatMap { $0.split(whereSeparator: "/.+".contains).map(String.init) })
    for folder in ["Sources", "Tests", "Benchmarks"] { names.formUnion(try matches(of: outsideComments, in: folder)) }
    names.formUnion(try matches(of: #"\b[A-Z][a-z]+[A-Z]\w*"#, in: "cluster", files: "*[!d]"))
    for (text, page) in try quotations() where text.first?.isUppercase == true {
      let name = text.prefix { $0.isLetter || $0.isNumber }
      guard name.wholeMatch(of: /[A-Z][a-z]+[A-Z]\w*/) != nil else { continue }
      if !names.contains(String(name)) { Issue.record("\(page) quotes the type \(name)") }
    }
  }

  @Test func links() throws {
    for page in try Self.roots.flatMap(Page.all) {
      for link in page.text.matches(of: /\]\(([^:#)]*)(?:#([^)]+))?\)/) {
        let path = link.1.isEmpty ? page.path : "\(LocalFiles.directory(of: "./" + page.path))/\(link.1)"
        #expect(LocalFiles.exists("\(ProjectFiles.root)/\(path)"), "in \(page.path)")
        guard let anchor = link.2 else { continue }
        #expect(try Page(path).anchors.contains(String(anchor)), "\(link.0) in \(page.path)")
      }
    }
  }

  @Test func headingsInMessages() throws {
    for citation in try matches(of: #"[ "]'\K[A-Z]([^'\n]|'s )+' in [A-Z]+\.md"#, in: "Sources") {
      let parts = citation.split(separator: "' in ")
      #expect(try Page("cluster/\(parts[1])").headings.contains(String(parts[0])), "\(citation)")
    }
  }

  @Test func testsOfGuarantees() throws {
    let names = try matches(of: #"`\K[A-Z]\w+\.\w+(?=`)"#, in: "cluster", files: "GUARANTEES.md")
    for parts in names.subtracting(["Type.function"]).map({ $0.split(separator: ".") }) {
      _ = try matches(of: #"(?s)(struct|class|extension) [\w.]*\b\#(parts[0])\b.*?\Kfunc \#(parts[1])\("#, in: "Tests")
    }
  }
}
