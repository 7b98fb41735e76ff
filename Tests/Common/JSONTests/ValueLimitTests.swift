import QuartetJSON
import Testing

@Suite struct ValueLimitTests {
  @Test("Every value counts towards the limit, arrays and objects too")
  func limit() throws {
    let text = #"{"a":[1,{},"x"],"b":null}"#
    _ = try JSONValue(parsing: text, limits: JSONLimits(valuesMax: 6))
    let error = #expect(throws: JSONError.self) { try JSONValue(parsing: text, limits: JSONLimits(valuesMax: 5)) }
    #expect(error?.hasTooManyValues == true)
    #expect(error?.description == "the text has more than 5 values (line 1, column 21, byte 20)")
  }
}
