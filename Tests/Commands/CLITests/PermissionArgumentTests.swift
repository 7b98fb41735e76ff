import QuartetRights
import Testing

@testable import QuartetCLI

@Suite("Rights as people type them")
struct PermissionArgumentTests {
  @Test(
    "The end of a line, and blanks around the first two parts, do not count",
    arguments: ["read:wales:rota/", "read:wales:rota/\r", "read:wales:rota/\r\n", "\tRead: Wales :rota/\n"])
  func understood(word: String) throws {
    let typed = try PermissionArgument(word)
    #expect(typed.right == Right(.read, in: "wales", "rota/") && typed.warning == nil)
  }

  @Test(
    "A slip is refused with its cause",
    arguments: [
      ("read:wales:rota/*", "leave the * out"), ("read:*:*", "leave the * out"), ("read:wales:rota/**\r", "the * out"),
      ("read:wales:rota/,write:wales:desks/", "2 permissions"), ("read:wales:rota/; Write:*:desks/", "2 permissions"),
      ("read:wales:a/\r\nread:wales:b/\r\nread:wales:c/", "3 permissions"),
      ("read:wales: read:england:", "2 permissions"),
      ("read:wales:rota/,", "ends with ','"), ("read:wales:rota/ ", "space"), ("read:wales: ", "space"),
      ("read:wales:ro\rta/", "U+000D"), ("read:wales:rota/\t", "U+0009"), ("read:wales:rota/\u{A0}", "U+00A0"),
      ("\u{FEFF}read:wales:rota/", "U+FEFF"), ("read:wales:rota/\u{200B}", "U+200B"),
      ("read,write:wales:rota/", "not a kind of access"), ("read:wales,england:rota/", "not a keyspace"),
      ("read:rota/", "is incomplete"),
    ])
  func refused(word: String, cause: String) {
    let failure = #expect(throws: CommandFailure.self) { try PermissionArgument(word) }
    #expect(failure?.exit == .usage && failure?.message.contains(cause) == true, "\(failure?.message ?? "")")
  }

  @Test(
    "A prefix that may be meant as it stands is kept, with a warning",
    arguments: [
      "rota/,desks/", "rota/*/day/", "rota/%", "{a,b}/", "\"rota/\"", "/rota/", "rota/...", "$NAME/", "a # b",
    ])
  func doubtful(prefix: String) throws {
    let typed = try PermissionArgument("write:*:\(prefix)")
    #expect(typed.right == Right(.write, prefix) && typed.warning?.contains("no special meaning") == true)
  }

  @Test("What 'role show' prints is taken back without a word", arguments: Role.builtIn)
  func shown(role: Role) throws {
    for right in role.rights {
      let typed = try PermissionArgument("\(right.access.word):\(right.keyspace ?? "*"):\(right.prefix)")
      #expect(typed.right == right && typed.warning == nil)
    }
  }
}
