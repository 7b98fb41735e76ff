import Glibc
import QuartetBase
import QuartetJSON
import QuartetSystem
import QuartetTestSupport
import Testing

@testable import QuartetImport

/// Tests the file formats and encodings that an import accepts.
@Suite struct FormatTests {
  private static let patient = Person.ada.patient("p")

  @Test("UTF-16 is refused as a whole, with the advice to save it as UTF-8", arguments: [true, false], [true, false])
  func utf16(isLittleEndian: Bool, isMarked: Bool) async throws {
    let text =
      (isMarked ? "\u{FEFF}" : "") + Self.patient.replacing("Alex", with: "Zoë 𝄞").replacing(",", with: ",\r\n")
    let bytes = text.utf16.flatMap { unit in
      isLittleEndian
        ? [UInt8(truncatingIfNeeded: unit), UInt8(unit >> 8)] : [UInt8(unit >> 8), UInt8(truncatingIfNeeded: unit)]
    }
    for partBytes in [1, 3, 1_000] {
      let shelf = Shelf()
      var input = TextInput("windows.json", bytes)
      input.partBytes = partBytes
      let report = try await shelf.take(input)
      #expect(
        report.stored == 0 && report.refusals.map { $0.issues[0].reason.hasSuffix("save the file as UTF-8") } == [true])

      var marked = TextInput("marked.json", Array(text.utf8))
      marked.partBytes = partBytes
      #expect(try await shelf.take(marked).isAllIn)
      #expect(try shelf.resources()[0].json["name"]?[0]?["given"]?[0] == "Zoë 𝄞")
    }
  }

  /// Reads a fixture that was compressed with gzip. See ``text`` for the original content.
  private static func packed(_ name: String) throws -> [UInt8] {
    try LocalFiles.contents(of: "\(ProjectFiles.folder())/Packed/\(name).gz")
  }

  private static func unpacked(_ bytes: [UInt8], partBytes: Int = 1_000) throws -> [UInt8] {
    var input = TextInput("packed.gz", bytes)
    input.partBytes = partBytes
    let stream = try GzipStream(try input.open(), name: input.name)
    var text: [UInt8] = []
    while let part = try stream.next() { text += part }
    return text
  }

  private static let text: String = (1...1_500).map { place in
    let letter = ["x", "y", "z"][place % 3]
    let text = place % 50 == 0 ? "none" : String(repeating: letter, count: place % 50)
    return #"{"resourceType":"Basic","id":"b\#(place)","code":{"text":"\#(text)"}}"# + "\n"
  }.joined()

  @Test(
    "What gzip has packed comes out as it was, fast or well packed, in parts of any size", arguments: ["fast", "best"])
  func gzip(name: String) throws {
    let packed = try Self.packed(name)
    for partBytes in [1, 1_000, 1 << 20] {
      #expect(try Self.unpacked(packed, partBytes: partBytes) == Array(Self.text.utf8))
    }
    // Concatenated gzip files decompress to the concatenated content.
    #expect(try Self.unpacked(packed + packed).count == 2 * Self.text.utf8.count)
    let stored = try Self.unpacked(Self.packed("stored"))
    #expect(stored.count == 300)
    #expect(stored.reduce(0) { $0 + Int($1) } == 39_795)
  }

  @Test("A damaged gzip file is told, wherever the damage is, and never taken for sound")
  func damagedGzip() throws {
    let packed = try Self.packed("best")
    for place in stride(from: 10, to: packed.count, by: 97) {
      var damaged = packed
      damaged[place] ^= 0x10
      // A flipped bit may go undetected only in the gzip header, whose file name and timestamp do not affect the
      // content.
      if (try? Self.unpacked(damaged)) != nil { #expect(place < 20) }
      #expect(throws: ImportError.self) { try Self.unpacked(Array(packed.prefix(place))) }
    }
  }

  @Test("After a member of a gzip file come zeros, another member or the end, and nothing else")
  func gzipMembers() throws {
    let member = try Self.packed("stored")
    for partBytes in [1, 1_000] {
      #expect(try Self.unpacked(member + [0, 0, 0] + member + [0], partBytes: partBytes).count == 600)
    }
    for (place, bit) in [(0, 1), (1, 1), (2, 1), (3, 0x20), (3, 0x80)] as [(Int, UInt8)] {
      var damaged = member
      damaged[place] ^= bit
      #expect(throws: ImportError.self) { try Self.unpacked(member + damaged + member) }
    }
    for tail in [Array("{}\n".utf8), [0, 0, 0, 1], [0x1F]] {
      #expect(throws: ImportError.self) { try Self.unpacked(member + tail) }
    }
  }

  @Test("A file that unpacks to far too much is refused whole, and the other files go in")
  func gzipBomb() async throws {
    // Each of the concatenated gzip files decompresses to 1 MiB of '['.
    let bomb = Array(repeatElement(try Self.packed("brackets"), count: 1_024).joined())
    let report = try await Shelf().take(TextInput("bomb.gz", bomb), TextInput("one.json", Self.patient))
    #expect(report.reasons == ["bomb.gz:1 tooLarge"] && report.stored == 1)
  }

  @Test("A line in Latin-1 is refused, and the others go in")
  func latin1() async throws {
    let text = Self.patient.replacing("Mockley", with: "Möckley") + "\n" + Person.ben.patient("q") + "\n"
    let report = try await Shelf().take(TextInput("windows.ndjson", text.unicodeScalars.map { UInt8($0.value) }))
    #expect(report.reasons == ["windows.ndjson:1 json"] && report.stored == 1)
    #expect(report.refusals.first?.issues[0].reason.contains("save it as UTF-8") == true)
  }

  @Test("A patient with texts of blanks is stored as it is, with warnings")
  func blanks() async throws {
    let shelf = Shelf()
    let members = #""given":[" "]}],"address":[{"line":["1 High St"," "],"postalCode":" "}]"#
    let patient = Self.patient.replacing("Mockley", with: " ").replacing(#""given":["Alex"]}]"#, with: members)
    let report = try await shelf.take(TextInput("one.json", patient))
    #expect(report.isAllIn && report.warnings == 4)
    #expect(try shelf.resources()[0].json["address"]?[0]?["line"]?[1] == " ")
    #expect(try await shelf.faults().isEmpty)
  }

  @Test("A packed file is imported as what is in it")
  func packedFile() async throws {
    let shelf = Shelf()
    let report = try await shelf.take(TextInput("day.ndjson.gz", try Self.packed("best")))
    #expect(report.isAllIn)
    #expect(report.stored == 1_500)
  }

  @Test(
    "What is no FHIR R4 in JSON gets one line that says what it is",
    arguments: [
      ("NHS Number,Family,Given,DOB\r\n999 123 4179,Mockton,Ada,03/02/1980\r\n", "CSV"),
      ("NHS Number;Family\n1;2\n3;4\n", "CSV"),
      ("<?xml version=\"1.0\"?>\n<Patient xmlns=\"http://hl7.org/fhir\">\n<id value=\"1\"/></Patient>", "XML"),
      ("[\(patient),\(patient)]", "array"), ("[\n  \(patient),\n  \(patient)\n]\n", "array"),
      ("PK\u{3}\u{4}whatever\n", "ZIP"), ("Dear Sir or Madam\nplease find\n", "not JSON"),
    ])
  func foreign(text: String, name: String) async throws {
    for file in ["file", "file.json", "file.ndjson"] {
      let report = try await Shelf().take(TextInput(file, text))
      #expect(report.refused == 1)
      #expect(report.refusals.flatMap(\.lines).count == 1)
      #expect(report.refusals[0].issues[0].reason.contains(name))
      #expect(!report.refusals[0].issues[0].reason.contains("Mockton"))
    }
  }

  @Test(
    "A comment or a fence before a resource over several lines is one fault, not one for each line",
    arguments: ["// mine", "```json"])
  func firstLine(text: String) async throws {
    let patient = Self.patient.replacing(",", with: ",\n")
    #expect(try await Shelf().take(TextInput("one.json", "\(text)\n\(patient)\n")).refused == 1)
    #expect(try await Shelf().take(TextInput("some.json", "\(text)\n\(Self.patient)\n\(Self.patient)")).stored == 2)
  }

  @Test("Of a file in another version of FHIR one line tells it")
  func versions() async throws {
    let r5 = (1...5).map { place in
      #"{"resourceType":"Encounter","id":"e\#(place)","status":"completed","actualPeriod":{"start":"2026-01-10T08:00:00Z"},"#
        + #""class":[{"coding":[{"code":"AMB"}]}]}"#
    }
    let stu3 = (1...5).map { place in #"{"resourceType":"ProcessRequest","id":"r\#(place)","status":"active"}"# }
    for (texts, name) in [(r5, "R5"), (stu3, "STU3")] {
      let shelf = Shelf()
      let report = try await shelf.take(TextInput("x.ndjson", (texts + [Self.patient]).joined(separator: "\n")))
      #expect(report.refused == 5)
      #expect(report.refusals.count == 1)
      let reason = report.refusals[0].issues[0].reason
      #expect(reason.contains("this is \(name)") && reason.contains("4 more in this file"))
      #expect(report.stored == 1)
    }
  }
}
