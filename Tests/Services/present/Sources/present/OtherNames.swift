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

// A service's own conformance decides how it prints keys.
extension Key: @retroactive CustomStringConvertible {
  public var description: String { "\(bytes.count) bytes" }
}

func keepsOwnConformance() -> Bool { "\(Key("abc"))" == "3 bytes" }
