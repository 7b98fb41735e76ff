import QuartetBase
import QuartetEncounters
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetCLI

/// Options and arguments accept the spellings that people commonly use. Other values get an error that names the
/// option.
@Suite struct ValueTests {
  // MARK: Invalid values

  /// Options that the parser does not validate. They take free text, a file, a record id or a name, or their command
  /// validates them (see ``judged``).
  private static let free: Set<String> = [
    "--person", "--complaint", "--telephone", "--note", "--danger", "--quantity", "--prescriber", "--clinician",
    "--label", "--rules", "--compromised", "--approve",
    "--at", "--backup", "--into", "--key", "--restored", "--scratch", "--time", "--writer", "--administrator",
    "--distrust", "--purpose", "--after", "--as", "--oidc", "--id-table",
    "--since", "--until", "--operations", "--accept",
    "--accept-loss-of", "--address", "--advice", "--answers", "--authority", "--by", "--cluster", "--config", "--data",
    "--defect", "--display", "--disposition", "--disposition-system", "--dns", "--dos-service", "--dosage",
    "--duplicate-of", "--encounter", "--family", "--fault-file", "--file", "--find-defects", "--given", "--index-keys",
    "--ip", "--items", "--keep", "--name", "--need", "--node", "--number", "--organisation", "--out", "--outcome",
    "--outcome-system", "--paper", "--patient", "--patient-file", "--profile", "--reason", "--record", "--replacing",
    "--request", "--role", "--root", "--schedule", "--seeds", "--source", "--supplier", "--tell-nobody",
    "--tls-certificate", "--tls-key", "--tls-root", "--to", "--to-slot", "--topology", "--type", "--user", "--without",
    "--write", "--listen", "--url", "--http-certificate", "--http-key", "--prefer-node", "--other-server",
    "--cluster-id", "--with", "--state",
  ]

  /// Returns a valid example value of this kind.
  private static func sample(_ kind: ValueKind) -> String {
    switch kind {
    case .service: "england/RX6"
    case .organisation: "FH123"
    case .identifier: "7c3e1a520b1d4f7e9a515f2d8c1b9e10"
    case .keyspace: "wales"
    default: "7"
    }
  }

  private static func commands() -> [(path: [String], spec: CommandSpec)] {
    var found: [(path: [String], spec: CommandSpec)] = []
    func visit(_ spec: CommandSpec, _ path: [String]) {
      if spec.action != nil { found.append((path, spec)) }
      for child in spec.children { visit(child, path + [child.name]) }
    }
    visit(CommandTree.root, [])
    return found
  }

  /// Returns the parser's error for a command line, or nil if the parser accepts it.
  private static func refusal(_ words: [String]) -> CommandFailure? {
    do {
      _ = try ArgumentParser(root: CommandTree.root).parse(words)
      return nil
    } catch {
      return CommandFailure(error)
    }
  }

  @Test("Every option of every command that takes a date, a time, a number or a code refuses nonsense by its name")
  func options() {
    var tried = 0
    for (path, spec) in Self.commands() {
      let words = spec.arguments.filter { $0.count == .one }.map { Self.sample($0.kind) }
      for option in spec.allOptions where option.value != nil && !(path == ["generate"]) {
        guard option.kind != .text else {
          let isAddresses = option.name == "--nodes" && path[0] == "cluster"
          #expect(
            Self.free.contains(option.name) || isAddresses || path == ["encounter", "take"]
              || option.name == "--request-id" && path[0] == "kv",
            "what does \(path) \(option.name) take?")
          continue
        }
        // Choose values that are invalid for this kind. Only the cluster can say that a keyspace does not exist, and
        // "banana" could be an organisation code or a callsign.
        let nonsense: [String]
        switch option.kind {
        case .keyspace: nonsense = []
        case .organisation, .organisations, .callsign: nonsense = ["¿?", "no code"]
        default: nonsense = ["¿?", "banana", ""]
        }
        for value in nonsense {
          tried += 1
          let refusal = Self.refusal(path + words + ["\(option.name)=\(value)"])
          let isNamed = refusal?.exit == .usage && refusal?.message.hasPrefix("\(option.name) takes ") == true
          // The error must not echo the value, which may be personal data.
          let isRepeated = !value.isEmpty && refusal?.message.contains(value) == true
          if !isNamed || isRepeated { Issue.record("\(path) \(option.name): \(refusal?.message ?? "taken")") }
        }
      }
    }
    #expect(tried > 500)
  }

  @Test("Every word by its place that takes a number or a code refuses nonsense by its name")
  func arguments() {
    var tried = 0
    for (path, spec) in Self.commands() {
      for (place, argument) in spec.arguments.enumerated() where argument.kind != .text && argument.kind != .keyspace {
        var words = spec.arguments.filter { $0.count == .one }.map { Self.sample($0.kind) }
        words[place] = "¿?"
        tried += 1
        let refusal = Self.refusal(path + words)
        #expect(refusal?.exit == .usage && refusal?.message.hasPrefix("\(argument.name) takes ") == true, "\(path)")
      }
    }
    #expect(tried >= 6)
  }

  @Test(
    "What a command judges by itself is refused as plainly",
    arguments: [
      "fhir export --type banana",
      "fhir import x --source a/b/",
      "generate --encounters banana", "generate --seed banana", "generate --format banana", "generate --encounters 0",
    ])
  func judged(line: String) async throws {
    let words = line.split(separator: " ").map(String.init)
    let result = try await run(words: words)
    #expect(result.exit.number == 64)
    #expect(result.errors.contains("banana") || result.errors.contains(words[words.count - 2]), "\(result.errors)")
  }

  @Test(
    "So is what the desk judges, before anything is asked of the store",
    arguments: [
      ("encounter triage E --priority C2 --disposition banana", "--disposition"),
      ("encounter close E --tell W97003 --outcome banana", "--outcome"), ("patient find banana", "NUMBER"),
      ("patient release banana", "NUMBER"), ("patient register --nation wales --number banana", "--number"),
      ("encounter open --service england/X26 --number banana", "--number"),
    ])
  func desk(line: String, name: String) async throws {
    let shift = Shift()
    let failure = try await shift.failure(words: line.split(separator: " ").map(String.init))
    #expect(failure.exit == .usage && failure.message.contains(name), "\(failure.message)")
    #expect(shift.nations.allSatisfy { $0.callCount == 0 })
  }

  @Test("A date of birth that is yet to come is a slip")
  func birthDate() async throws {
    let failure = try await Shift().failure(
      "patient", "match", "--given", "a", "--family", "b", "--birth-date", "1/1/2999")
    #expect(failure.exit == .usage && failure.message.contains("--birth-date"))
  }

  @Test("A prescription's number with a slip is not one that nobody has used")
  func prescription() async throws {
    let shift = Shift()
    for number in ["banana", "24F5DA-A83008-7EFE6Y"] {
      let failure = try await shift.failure("prescription", "status", number)
      #expect(failure.exit == .usage && failure.message.contains("NUMBER") && !failure.message.contains(number))
    }
    #expect(try await shift.run(["prescription", "status", "24f5da-a83008-7efe6z"], Recorder()) == .no)
    #expect(try await shift.run(["prescription", "status", "banana", "--form", "Paper"], Recorder()) == .no)
  }

  // MARK: Spellings

  private static let spellings: [(ValueKind, [String], String)] = [
    (
      .day,
      [
        "1990-01-02", "1990-1-2", "19900102", "1990/01/02", "1990.01.02", "1990 01 02", "02/01/1990", "2/1/1990",
        "2.1.1990",
        "2-1-1990", "2 1 1990", "02011990", "2 Jan 1990", "2 january 1990", "2-JAN-1990", "2nd January 1990",
        "2Jan1990",
        "Jan 2, 1990", "January 2nd 1990", " 2/1/1990\u{a0}", "2\u{2011}1\u{2011}1990", "2 / 1 / 1990",
      ], "1990-01-02"
    ),
    (.day, ["29/2/2000", "29 Feb 2000"], "2000-02-29"), (.day, ["3 Sept 1950", "3/9/1950"], "1950-09-03"),
    (.day, ["1961-04", "1961/4", "196104"], "1961-04"), (.day, ["1961"], "1961"),
    (
      .moment,
      [
        "2026-01-10T09:30:00Z", "2026-01-10t09:30:00z", "2026-01-10T09:30Z", "2026-01-10 09:30", "10/1/2026 09:30",
        "10/01/2026 9:30", "10 Jan 2026 09:30:00", "10.1.2026 0930", "09:30 10/1/2026", "10-1-2026 9:30am",
        "9:30 10-01-2026",
        "10 January 2026 9:30 AM", "2026-01-10T10:30:00+01:00", "10/1/2026 09:30 GMT", "10/1/2026 10:30 BST",
        " 10/1/2026  09:30 ",
        "2026-01-10T09:30", "10 Jan 2026 10:30+0100",
      ], "2026-01-10T09:30:00Z"
    ),
    (.moment, ["10/7/2026 09:30", "2026-07-10 09:30 BST", "10 Jul 2026 0830 UTC"], "2026-07-10T08:30:00Z"),
    (.moment, ["10/1/2026 9:30pm", "10/1/2026 21:30"], "2026-01-10T21:30:00Z"),
    (.moment, ["10/1/2026 12:05 am"], "2026-01-10T00:05:00Z"),
    (.moment, ["2026-01-10T09:30:00.250Z"], "2026-01-10T09:30:00.250Z"),
    (.moment, ["29/3/2026 00:59"], "2026-03-29T00:59:00Z"), (.moment, ["29/3/2026 02:00"], "2026-03-29T01:00:00Z"),
    (.moment, ["25/10/2026 00:59"], "2026-10-24T23:59:00Z"), (.moment, ["25/10/2026 02:00"], "2026-10-25T02:00:00Z"),
    (.moment, ["25/10/2026 01:30 BST"], "2026-10-25T00:30:00Z"),
    (.duration, ["90s"], "90s"), (.duration, ["1.5s", " 1.5s "], "1.5s"), (.duration, ["250ms"], "250ms"),
    (.duration, ["5 min", "5 minutes", "5 MIN", "5 m", "4 mins 60 secs"], "5m"),
    (.duration, ["1h 30m", "1.5 hours"], "90m"),
    (.duration, ["5 weeks", "5W", "5 wks"], "35d"), (.duration, ["6 months", "6 mo", "6MTHS"], "4380h"),
    (.duration, ["1 year", "1Y", "12 months", "11 months, and 730 hours"], "365d"), (.duration, ["6mo"], "6mo"),
    (.duration, ["7 days"], "7d"), (.wholeNumber, ["1000", "1,000", " 1000 "], "1000"), (.wholeNumber, ["-5"], "-5"),
    (.word(["in-progress", "arrived"]), ["in-progress", "In Progress", "IN_PROGRESS", "inprogress"], "in-progress"),
    (.gender, ["female", "Female", "F", " f "], "female"), (.gender, ["M", "MALE"], "male"),
    (.gender, ["Unknown"], "unknown"),
    (.nation, ["northern-ireland", "Northern Ireland", "NORTHERN IRELAND"], "northern-ireland"),
    (.keyspace, ["Wales", "wales "], "wales"), (.keyspace, ["other"], "other"),
    (.service, ["england/X26", "England/x26", "england / X26"], "england/X26"),
    (.service, ["Northern Ireland/ZT001"], "northern-ireland/ZT001"), (.organisation, ["FH123", "fh123 "], "FH123"),
    (.callsign, ["A1", "a1 "], "A1"), (.organisations, ["W97003,X26", "w97003, x26"], "W97003,X26"),
    (.postcode, ["M1 1AE", "m11ae", "M1  1AE", "M1\u{a0}1AE"], "M1 1AE"), (.postcode, ["sw1a1aa"], "SW1A 1AA"),
    (.postcode, ["SW1A", "sw1a"], "SW1A"), (.postcode, ["D02 X285"], "D02 X285"), (.postcode, ["75001"], "75001"),
    (.postcode, ["BFPO 58"], "BFPO 58"),
    (.priority, ["C2", "c2", "Category 2", "cat 2"], "C2"), (.priority, ["red", "Red"], "red"),
    (.priority, ["hcp3"], "HCP3"),
    (.priority, ["callback-20m", "Callback 20m"], "callback-20m"),
    (.identifier, ["7C3E1A52-0b1d-4f7e-9a51-5f2d8c1b9e10"], "7C3E1A52-0b1d-4f7e-9a51-5f2d8c1b9e10"),
    (.medicine, ["39113611000001102 "], "39113611000001102"),
    (.prescription, ["24f5daa830087efe6z"], "24F5DA-A83008-7EFE6Z"),
  ]

  @Test("What people type is read as they mean it")
  func spellings() {
    for (kind, texts, expected) in Self.spellings {
      for text in texts { #expect((try? kind.reading(text)) == expected, "\(kind): \(text)") }
    }
  }

  @Test("What cannot be meant is refused, and the message says what to type")
  func refusals() {
    let cases: [(ValueKind, [String], String)] = [
      (.day, ["2/1/90", "2 Jan 90", "90-01-02", "020190", "Jan 2 90"], "four digits"),
      (
        .day, ["30/2/1990", "29/2/1990", "29/2/1900", "31 Apr 1990", "0/1/1990", "1990-02-30"],
        "a valid calendar date"
      ),
      (.day, ["1/13/1990", "1990-13-01", "1990-00-01"], "the day before the month"), (.day, ["2/1/0990"], "1800"),
      (.day, ["2 Foo 1990", "2/1", "1990-01-02 09:30", "12345", "Jan 1990 2"], "12/4/1961"),
      (
        .moment, ["10/1/2026", "09:30", "10/1/2026 25:00", "10/1/2026 9:3", "10 Jan 2026"],
        "10/1/2026 09:30"
      ),
      (.moment, ["10/1/26 09:30"], "four digits"), (.moment, ["1/13/2026 09:30"], "the day before the month"),
      (.moment, ["29/3/2026 01:30", "25/10/2026 01:30", "25/10/1995 12:00", "1/1/1970 12:00"], "GMT or BST"),
      (.duration, ["10", "5 apples", "s", "-5s", "1h 5", "1,5h", "1000 years"], "with its unit"),
      (.duration, ["6M", "6 M", "1Y6M", "1y6m", "1.5M"], "minutes or months"),
      (.wholeNumber, ["1.5", "1,00", "0x10", "1e3", "ten", "1,,000"], "whole number"),
      (.postcode, ["123", "M1 1AE1", "M?"], "M1 1AE"),
      (.service, ["X26", "england", "france/X26", "england/X"], "england/X26"),
      (.priority, ["C9", "pink"], "wales: purple, red"),
      (.identifier, ["7", "00000000000000000000000000000000"], "32 hexadecimal"),
    ]
    for (kind, texts, part) in cases {
      for text in texts {
        do throws(ValueKind.Problem) {
          let read = try kind.reading(text)
          Issue.record("\(kind) took \(text) for \(read)")
        } catch {
          #expect(error.text.contains(part), "\(text): \(error.text)")
        }
      }
    }
  }

  @Test("A patient is found by a date of birth and a gender as they are spoken")
  func match() async throws {
    let shift = Shift()
    let directory = try TemporaryDirectory()
    let file = "\(directory.path)/patient.json"
    let ada = """
      {"resourceType": "Patient", "active": true, "name": [{"family": "Test", "given": ["Ada"]}], "gender": "female",
       "birthDate": "1990-01-02"}
      """
    try LocalFiles.replace(file, with: Array(ada.utf8))
    let known = try await shift.json("patient", "register", "--nation", "Wales", "--patient-file", file)["patient"]?
      .id()
    for date in ["02/01/1990", "2 Jan 1990", "1990-01-02"] {
      let found = try await shift.json("patient", "match", "--given", "Ada", "--birth-date", date, "--gender", "F")
      #expect(try found["patients"]?[0]?["patient"]?.id() == known, "\(date)")
    }
  }
}
