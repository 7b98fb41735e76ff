import QuartetJSON

/// Makes variants of a request's stored result, each with one extra warning or one changed value.
///
/// A repeated request is answered from that stored result. If an API gives the same response for a variant, it is
/// dropping that field.
public enum RecordVariants {
  /// The code of the warning that a variant adds.
  public static let warning: String = "planted"

  public static func withWarning(_ record: [UInt8]) throws -> [UInt8] {
    var json = try JSONValue(parsing: record)
    let planted: JSONValue = ["code": .string(warning), "message": "a planted text", "about": ["Basic/planted"]]
    json.setMember("warnings", to: [planted])
    return json.serialized()
  }

  /// Returns the variants by the path of the value that differs.
  public static func withOtherResults(_ record: [UInt8]) throws -> [(path: String, record: [UInt8])] {
    let json = try JSONValue(parsing: record)
    guard json["result"] != [] else { return [] }
    return variants(of: json["result"] ?? .null, at: "result").map { path, result in
      var changed = json
      changed.setMember("result", to: result)
      return (path, changed.serialized())
    }
  }

  private static func variants(of value: JSONValue, at path: String) -> [(path: String, value: JSONValue)] {
    switch value {
    case .null: return []
    case .bool(let flag): return [(path, .bool(!flag))]
    case .number(let number): return [(path, .integer((number.int64 ?? 0) + 1))]
    case .string(let text): return [(path, .string(other(than: text)))]
    case .object(let members):
      return members.flatMap { member in
        variants(of: member.value, at: "\(path).\(member.name)").map { path, changed in
          var whole = value
          whole.setMember(member.name, to: changed)
          return (path, whole)
        }
      }
    case .array(let elements):
      // Give an empty array one element. "wales" is valid both as a nation and as an id.
      guard !elements.isEmpty else { return [(path, ["wales"])] }
      // An array of type, id and version refers to a resource, so vary only its id.
      let isResource = elements.count == 3 && elements[2].number != nil
      return (isResource ? [1] : Array(elements.indices)).flatMap { place in
        variants(of: elements[place], at: "\(path)[\(place)]").map { path, changed in
          var whole = elements
          whole[place] = changed
          return (path, .array(whole))
        }
      }
    }
  }

  private static func other(than text: String) -> String {
    if ["no", "yes"].contains(text) { return "partial" }
    return text.dropLast() + (text.last == "a" ? "b" : "a")
  }
}
