import QuartetJSON

/// Variants of a request's record, each with one more warning or one other value in its result.
///
/// The repeat of a request is answered from its record. So a surface drops whatever it answers alike for a variant.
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
      // A nation's name is an id too.
      guard !elements.isEmpty else { return [(path, ["wales"])] }
      // A type, an id and a version name a resource, and its id stands for it.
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
