import QuartetTopology
import Testing

@testable import QuartetServe

@Suite("The OpenID Connect settings")
struct OpenIDSettingsTests {
  @Test func exampleIsValid() throws {
    let settings = try OpenIDSettings(parsing: Array(OpenIDSettings.example.utf8), directory: "/etc")
    #expect(settings.issuers.map(\.keysPath) == ["/etc/entra.jwks"])
    #expect(settings.issuers.map(\.requiresAuthTime) == [true])
  }

  @Test("An issuer without a map is reported, and a setting below the map is not mistaken for an unknown one")
  func advice() throws {
    #expect(try Fixture().settings.warnings.map { $0.contains("second.example.org") } == [true])
    let error = #expect(throws: SettingsError.self) {
      try OpenIDSettings(parsing: Array((OpenIDSettings.schema.example() + "session = 8h").utf8), directory: ".")
    }
    #expect(error?.description.contains("move it up") == true)
  }

  @Test(
    "An unsafe setting is refused, with its line",
    arguments: [
      ("dispach", "Administrator", 14), ("dispach", "serve.administrator", 14), ("dispach", "booking,serve", 14),
      ("https://second", "http://second", 16), ("https://second", "http://localhost@second", 16),
      ("second.example.org", "id.example.org/K", 16), ("second.jwks", "./first.jwks", 18), ("high", ",", 20),
      ("Typo", "Typo ", 13), ("\"groups\"", "\"groups\"\nsession = 13h", 22),
      ("\"groups\"", "\"groups\"\nkeys-url = \"file:///keys\"", 22), ("strength = \"high\"", "", 15),
      ("\"groups\"", "\"groups\"\nsign-out-url = \"javascript:close()\"", 22),
    ])
  func refusals(old: String, new: String, line: Int) {
    let error = #expect(throws: SettingsError.self) {
      try OpenIDSettings(parsing: Array(Fixture.text.replacing(old, with: new).utf8), directory: ".")
    }
    #expect(error?.problems.map(\.line) == [line])
  }
}
