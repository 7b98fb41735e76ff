import QuartetFHIR
import QuartetJSON

extension R4.Location {
  /// The location as one line of text, as shown in lists: its names, description, address, postcode and coordinates.
  /// Nil if the resource has none of these.
  public var text: String? { json.placeText }
}

extension JSONValue {
  /// The maximum number of elements that are read from each array in a Location.
  private static let placePartsMax: Int = 8

  private static func elements(_ list: JSONValue?) -> [JSONValue] { Array((list?.array ?? []).prefix(placePartsMax)) }

  /// The string-valued extensions, each prefixed with its name, such as `UPRN 8755622`. Grid references and what3words
  /// addresses are also stored in such extensions.
  private var labelledValues: [JSONValue] {
    let outer = Self.elements(self["extension"]).filter { $0["url"]?.string != ResourceRepair.extensionURL }
    return (outer + outer.flatMap { Self.elements($0["extension"]) }).prefix(Self.placePartsMax).compactMap { part in
      guard let name = part["url"]?.string?.split(separator: "/").last, let value = part["valueString"]?.string else {
        return .none
      }
      return .string("\(name.suffix(24)) \(value)")
    }
  }

  /// Implements ``R4/Location/text``. Each part is truncated separately, so that a long part does not displace the
  /// others.
  var placeText: String? {
    let address = self["address"]
    let names: [JSONValue?] = [self["name"]] + Self.elements(self["alias"]) + [self["partOf"]?["display"]]
    let towns: [JSONValue?] = ["city", "district", "state"].map { address?[$0] }
    let codes: [JSONValue?] =
      Self.elements(self["identifier"]).map { $0["value"] } + labelledValues + (address?.labelledValues ?? [])
    let groups: [(parts: [JSONValue?], bytesMax: Int)] = [
      (names, TextLimit.place), ([self["description"]], TextLimit.place), ([address?["text"]], TextLimit.place),
      (Self.elements(address?["line"]) + towns, TextLimit.place),
      ([address?["postalCode"], address?["country"]] + codes, TextLimit.code),
    ]
    var said: Set<String> = []
    var texts: [String] = []
    for (parts, bytesMax) in groups {
      let whole = parts.compactMap { $0?.string }
      for part in whole.map({ $0.shortened(to: max(bytesMax / whole.count, TextLimit.code)) }) {
        // Skip parts that add nothing new. An address is often given twice: as free text and in structured fields.
        let pieces = Set(part.split { $0 == "," || $0.isNewline }.map { codeText(String($0)) }).subtracting([""])
        if !pieces.isSubset(of: said) { texts.append(part) }
        said.formUnion(pieces)
      }
    }
    if let latitude = self["position"]?["latitude"]?.number, let longitude = self["position"]?["longitude"]?.number {
      let numbers = [latitude, longitude].map { $0.text.shortened(to: TextLimit.code) }
      texts.append("latitude \(numbers[0]), longitude \(numbers[1])")
    }
    return texts.isEmpty ? nil : texts.joined(separator: ", ")
  }
}
