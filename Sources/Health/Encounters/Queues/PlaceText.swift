import QuartetJSON

extension R4.Location {
  /// The place in one line, as every list shows it: its names and description, address, postcode and coordinates.
  /// It is nil if the resource has none of these.
  public var text: String? { json.placeText }
}

extension JSONValue {
  /// A list of a Location is read up to this many elements.
  private static let placePartsMax: Int = 16

  /// See ``R4/Location/text``. Each group of parts is cut short by itself, so a long one pushes no other out.
  var placeText: String? {
    func elements(_ list: JSONValue?) -> [JSONValue] { Array((list?.array ?? []).prefix(Self.placePartsMax)) }
    let address = self["address"]
    let names: [JSONValue?] = [self["name"]] + elements(self["alias"]) + [self["partOf"]?["display"]]
    let towns: [JSONValue?] = ["city", "district", "state"].map { address?[$0] }
    let groups: [(parts: [JSONValue?], bytesMax: Int)] = [
      (names, TextLimit.place), ([self["description"]], TextLimit.place),
      ([address?["text"]], TextLimit.place), (elements(address?["line"]) + towns, TextLimit.place),
      ([address?["postalCode"]], TextLimit.code), ([address?["country"]], TextLimit.code),
      (elements(self["identifier"]).map { $0["value"] }, TextLimit.code),
    ]
    var said: Set<String> = []
    var texts: [String] = []
    for (parts, bytesMax) in groups {
      var kept: [String] = []
      for part in parts.compactMap({ $0?.string?.shortened(to: bytesMax) }) {
        // An address often stands twice: as text, and in its parts.
        let pieces = Set(part.split { $0 == "," || $0.isNewline }.map { codeText(String($0)) }).subtracting([""])
        if !pieces.isSubset(of: said) { kept.append(part) }
        said.formUnion(pieces)
      }
      if kept.count == 1 { texts.append(kept[0]) }
      if kept.count > 1 { texts.append(kept.joined(separator: ", ").shortened(to: bytesMax)) }
    }
    if let latitude = self["position"]?["latitude"]?.number, let longitude = self["position"]?["longitude"]?.number {
      let numbers = [latitude, longitude].map { $0.text.shortened(to: TextLimit.code) }
      texts.append("latitude \(numbers[0]), longitude \(numbers[1])")
    }
    return texts.isEmpty ? nil : texts.joined(separator: ", ")
  }
}
