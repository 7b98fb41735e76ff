import QuartetBase
import Glibc
import QuartetSystem
import Testing
import QuartetWire

@Suite struct GoldenTests {
  private static let folder = #filePath.split(separator: "/").dropLast().reduce("") { $0 + "/" + $1 } + "/Golden/"

  @Test("every format still has the bytes of its golden file, and the file still gives the value")
  func golden() {
    let rewrite = getenv("REWRITE").map { String(cString: $0) } == "1"
    for sample in Golden.samples {
      let path = Self.folder + sample.name + ".bin"
      if rewrite { write(sample.bytes, to: path) }
      let kept = read(path)
      #expect(kept == sample.bytes, "\(sample.name) is now\n\(hexDump(sample.bytes))")
      #expect(sample.returns(kept), "\(sample.name) no longer gives its value")
    }
    if rewrite { write(Array(Self.dump.utf8), to: Self.folder + "dump.txt") }
    #expect(read(Self.folder + "dump.txt") == Array(Self.dump.utf8), "dump.txt does not tell what the files hold")
  }

  @Test("every golden file has its sample, and every format has a golden file")
  func complete() {
    let names = Golden.samples.map { $0.name + ".bin" }
    #expect(Set(names).count == names.count)
    #expect(Set(files()).subtracting(["dump.txt"]) == Set(names))
    let formats = Set(Golden.samples.map(\.coder))
    for coder in Coder.all { #expect(formats.contains(coder.name), "\(coder.name) has no golden file") }
  }

  /// All samples in hexadecimal, so that a difference can be read in a review.
  private static var dump: String {
    Golden.samples.map { "\($0.name)\n\(hexDump($0.bytes))\n" }.joined(separator: "\n")
  }

  private func read(_ path: String) -> [UInt8] { (try? LocalFiles.contents(of: path)) ?? [] }

  private func write(_ bytes: [UInt8], to path: String) {
    #expect(throws: Never.self) { try LocalFiles.replace(path, with: bytes) }
  }

  private func files() -> [String] { (try? LocalFiles.names(in: Self.folder)) ?? [] }
}
