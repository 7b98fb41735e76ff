import Foundation
import QuartetClient
import QuartetEncounters

// These compile only while Quartet's types of the same names hide nothing.

final class Upload: Operation, @unchecked Sendable {}

protocol Worker: Actor {}

let steps: [QuartetClient.Operation] = [.delete(KeyRange(only: "greeting"), wantsPrevious: false)]

// Services declared these before the client took strings.
extension Key: @retroactive ExpressibleByStringInterpolation {}
extension Value: @retroactive ExpressibleByStringInterpolation {}

// A service's own conformances decide how it stores revisions and prints keys.
extension Revision: @retroactive Codable {
  public init(from decoder: any Decoder) throws {
    self.init(UInt64(try decoder.singleValueContainer().decode(String.self).dropFirst()) ?? 0)
  }

  public func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    try container.encode("r\(rawValue)")
  }
}

extension Key: @retroactive CustomStringConvertible {
  public var description: String { "\(bytes.count) bytes" }
}

func keepsOwnConformances() throws -> Bool {
  try Value(#"["r7"]"#).json(as: [Revision].self) == [Revision(7)] && "\(Key("abc"))" == "3 bytes"
}
