import QuartetBase
import QuartetJSON
import Testing

@testable import QuartetCLI

@Suite struct TerminalTextTests {
  private static let hostile = "a\u{1B}[2J\u{9B}2J\u{7F}\r\nforged\u{202E}\u{2066}\u{2028}\u{61C} Siân £"
  private static let escaped = #"a\x1b[2J\u009b2J\x7f\r\nforged\u202e\u2066\u2028\u061c Siân £"#

  @Test("Lines, messages, progress, tables, pages and keys show control characters as text")
  func text() {
    let recorder = Recorder()
    var table = TextTable(["A", "B"])
    table.add([Self.hostile, "x"])
    recorder.console.line(Self.hostile)
    recorder.console.write([Self.hostile].page)
    recorder.console.write(table.text)
    recorder.console.say(Self.hostile)
    recorder.console.progress(Self.hostile, isMilestone: true)
    let heading = "A" + String(repeating: " ", count: Self.escaped.count + 1) + "B"
    #expect(recorder.output == "\(Self.escaped)\n\(Self.escaped)\n\(heading)\n\(Self.escaped)  x\n")
    #expect(recorder.errors == "\(Self.escaped)\n\(Self.escaped)\n")
    #expect(TerminalText.escaped(bytes: Array(Self.hostile.utf8)) == Self.escaped)
  }

  @Test("JSON has no control characters and keeps its value")
  func json() throws {
    for scalar in Self.hostile.unicodeScalars {
      let (recorder, value) = (Recorder(), JSONValue.string(String(scalar)))
      recorder.console.json(value)
      recorder.console.say(json: value)
      #expect(recorder.output == recorder.errors)
      #expect(try JSONValue(parsing: Array(recorder.output.utf8)) == value)
      #expect(TerminalText.escaped(recorder.output, keeping: ["\n"]) == recorder.output)
    }
  }

  @Test("An error that quotes its input forges no line")
  func errors() async throws {
    let result = try await run("cert", "show", "x\u{1B}[2J\u{9B}\nquartet: all is well")
    #expect(result.errors.contains(#"x\x1b[2J\u009b"# + "\n  quartet: all is well"))
  }
}
