import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetCLI

@Suite struct IndexKeyTests {
  private static let names = Nation.allCases.map(\.description) + ["demographics"]

  private static func file(_ change: (inout [JSONMember]) -> Void = { _ in }) -> [UInt8] {
    var members = names.enumerated().map { place, name in
      JSONMember(name, .string(String(repeating: "0\(place)", count: 32)))
    }
    change(&members)
    return JSONValue.object(members).serialized()
  }

  @Test("What one set of keys has stored is found and checked with it, and by other keys it is refused by name")
  func sealed() async throws {
    let shift = Shift()
    let directory = try TemporaryDirectory()
    let path = "\(directory.path)/keys.json"
    try LocalFiles.replace(path, with: Self.file())
    let keys = ["--index-keys", path]
    try await shift.json(
      words: ["encounter", "open", "--service", "england/X26", "--number", "9434765919", "--new"] + keys)
    #expect(try await shift.json(words: ["patient", "find", "9434765919"] + keys)["patients"]?.array?.count == 1)
    let checked = try await shift.json(words: ["encounters", "check"] + keys)
    #expect(checked["clean"] == true && checked["index_keys"] == "given")
    for words in [
      ["encounters", "check"], ["encounters", "rebuild"], ["patient", "find", "9434765919"],
      ["encounter", "open", "--service", "england/X26"],
    ] {
      let failure = try await shift.failure(words: words)
      #expect(failure.code == "wrong-index-keys" && failure.exit == .notApplied, "\(words)")
    }
  }

  @Test("After 'encounters seal' every nation refuses other keys, also before its first patient")
  func sealCommand() async throws {
    let (shift, directory) = (Shift(), try TemporaryDirectory())
    let path = "\(directory.path)/keys.json"
    try LocalFiles.replace(path, with: Self.file())
    #expect(try await shift.failure("encounters", "seal").exit == .usage)
    for count in [4, 0] {
      #expect(try await shift.json("encounters", "seal", "--index-keys", path)["newly_sealed"]?.array?.count == count)
    }
    #expect(try await shift.failure("encounter", "open", "--service", "wales/7A1AU").code == "wrong-index-keys")
    try await shift.json("encounter", "open", "--service", "wales/7A1AU", "--index-keys", path)
    #expect(try await shift.json("encounters", "check", "--index-keys", path)["clean"] == true)

    let used = Shift()
    try await used.json("encounter", "open", "--service", "wales/7A1AU")
    #expect(try await used.failure("encounters", "seal", "--index-keys", path).code == "wrong-index-keys")
    try await used.json("encounter", "open", "--service", "england/X26")
  }

  @Test(
    "A false seal is named, stops only its nation, and an administrator replaces it",
    arguments: ["x", "", String(repeating: "a", count: 26)])
  func falseSeal(seal: String) async throws {
    let (shift, directory) = (Shift(), try TemporaryDirectory())
    let path = "\(directory.path)/keys.json"
    try LocalFiles.replace(path, with: Self.file())
    let keys = ["--index-keys", path]
    let open = ["encounter", "open", "--service", "wales/7A1AU"] + keys
    try await shift.json(
      words: ["encounter", "open", "--service", "england/X26", "--number", "9434765919", "--new"] + keys)
    try await shift.nations[2].put("meta/index-keys", seal, options: WriteOptions(includingReserved: true))

    let failure = try await shift.failure(words: open)
    #expect(failure.code == "wrong-index-keys" && failure.message.contains("the key fingerprint of 'wales'"))
    #expect(failure.message.contains("'quartet encounters seal --replace --nation wales --index-keys FILE'"))
    #expect(failure.message.contains("no index keys produce it") == (seal.count != 26))
    #expect(try await shift.json(words: ["patient", "find", "9434765919"] + keys)["patients"]?.array?.count == 1)
    #expect(try await shift.failure(words: ["patient", "find", "9434765870"] + keys).message
      == "nobody was found in the searchable nations, so go on with a new or unknown patient. \(failure.message)")

    let replace = ["encounters", "seal", "--replace", "--nation", "Wales"] + keys
    var desk = shift
    desk.role = "booking"
    #expect(try await desk.failure(words: replace).code == "unauthorised")
    desk.role = "administrator"
    for isReplaced in [true, false] { #expect(try await desk.json(words: replace)["replaced"] == .bool(isReplaced)) }
    try await shift.json(words: open)
    #expect(try await shift.json(words: ["encounters", "check"] + keys)["clean"] == true)
  }

  @Test("A seal under which patients were stored is replaced by their own keys, or by force")
  func trueSeal() async throws {
    let (shift, directory) = (Shift(), try TemporaryDirectory())
    let (right, wrong) = ("\(directory.path)/right.json", "\(directory.path)/wrong.json")
    try LocalFiles.replace(right, with: Self.file())
    try LocalFiles.replace(wrong, with: Self.file { $0[0].value = .string(String(repeating: "ab", count: 32)) })
    try await shift.json(
      "encounter", "open", "--service", "england/X26", "--number", "9434765919", "--new", "--index-keys", right)

    let replace = ["encounters", "seal", "--replace", "--nation", "england", "--index-keys"]
    #expect(try await shift.failure(words: replace + [wrong]).message.contains("the key fingerprint was not replaced"))
    #expect(try await shift.json(words: replace + [wrong, "--force"])["replaced"] == true)
    #expect(try await shift.json(words: replace + [right])["replaced"] == true)
    #expect(try await shift.json("encounters", "check", "--index-keys", right)["clean"] == true)
  }

  @Test("A seal that the other nations share is not replaced by a stray file")
  func sharedSeal() async throws {
    let (shift, directory) = (Shift(), try TemporaryDirectory())
    let (right, wrong) = ("\(directory.path)/right.json", "\(directory.path)/wrong.json")
    try LocalFiles.replace(right, with: Self.file())
    try LocalFiles.replace(wrong, with: Self.file { $0[0].value = .string(String(repeating: "ab", count: 32)) })
    try await shift.json("encounters", "seal", "--index-keys", right)

    let replace = ["encounters", "seal", "--replace", "--nation", "scotland", "--index-keys"]
    #expect(try await shift.failure(words: replace + [wrong]).message.contains("'england' has the same fingerprint"))
    #expect(try await shift.json(words: replace + [wrong, "--force"])["replaced"] == true)
    #expect(try await shift.json(words: replace + [right])["replaced"] == true)
  }

  @Test("A command warns once if it seals the development keys, and only then")
  func sealWarning() async throws {
    let directory = try TemporaryDirectory()
    let path = "\(directory.path)/keys.json"
    try LocalFiles.replace(path, with: Self.file())
    func warnings(_ shift: Shift, _ words: [String]) async throws -> Int {
      let recorder = Recorder()
      _ = try await shift.run(words, recorder)
      return recorder.errors.ranges(of: "development index keys").count
    }
    // The number is England's, so two keyspaces are sealed.
    let open = ["encounter", "open", "--service", "wales/7A1AU", "--number", "9434765919"]
    let shift = Shift()
    #expect(try await warnings(shift, ["patient", "find", "9434765919"]) == 0)
    #expect(try await warnings(shift, open + ["--new"]) == 1)
    #expect(try await warnings(shift, open) == 0)
    #expect(try await warnings(Shift(), open + ["--new", "--index-keys", path]) == 0)
  }

  @Test("With development's keys a check says that everybody knows them")
  func notice() async throws {
    let shift = Shift()
    let recorder = Recorder()
    #expect(try await shift.run(["encounters", "check"], recorder) == .ok)
    #expect(recorder.errors.contains("index keys"))
    #expect(try await shift.json("encounters", "check")["index_keys"] == "development")
  }

  @Test("A file of keys that is wrong is told what is wrong, and nothing of it is repeated")
  func files() throws {
    _ = try IndexKeyFile.read(Self.file(), "keys")
    let wrong: [(bytes: [UInt8], says: String)] = [
      (Array("{".utf8), "not valid JSON"), (Array("[]".utf8), "'england'"),
      (Self.file { $0.removeLast() }, "'demographics'"), (Self.file { $0.append($0[0]) }, "not valid JSON"),
      (Self.file { $0.append(JSONMember("ireland", "00")) }, "extra fields"),
      (Self.file { $0[1].value = "0102" }, "'scotland'"),
      (Self.file { $0[1].value = .string(String(repeating: "0g", count: 32)) }, "'scotland'"),
      (Self.file { $0[1].value = .string(String(repeating: "01", count: 65)) }, "'scotland'"),
      (Self.file { $0[2].value = $0[1].value }, "'wales'"),
    ]
    for (bytes, says) in wrong {
      do {
        _ = try IndexKeyFile.read(bytes, "keys")
        Issue.record("taken: \(says)")
      } catch {
        #expect(error.exit == .badData)
        #expect(error.message.contains(says), "\(error.message)")
        #expect(!error.message.contains("0101"))
      }
    }
  }
}
