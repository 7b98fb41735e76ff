import QuartetSystem
import QuartetTestSupport
import Testing

@Suite("What the manual and the messages cite exists")
struct CitationTests {
  @Test func links() throws {
    let roots = [
      "README.md", "ARCHITECTURE.md", "CHANGELOG.md", ".github", "cluster", "Sources", "Tests", "Benchmarks",
    ]
    for page in try roots.flatMap(Page.all) {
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
