import QuartetBase
import QuartetEncounters
import QuartetFHIR
import QuartetJSON

extension JSONValue {
  /// True for a search result that this server has built. A stored Bundle of the same type differs by having an id.
  var isSearchResult: Bool { self["type"] == "searchset" && self["id"] == nil }

  func masked(for restriction: RestrictionStatus) -> JSONValue {
    let label: JSONValue =
      restriction.isRestricted
      ? ["system": "http://terminology.hl7.org/CodeSystem/v3-Confidentiality", "code": "R", "display": "restricted"]
      : [
        "system": "http://terminology.hl7.org/CodeSystem/v3-ObservationValue", "code": "REDACTED",
        "display": "redacted",
      ]
    return maskedResource(meta: ["security": [label]])
  }

  /// Returns this search result with the named resources masked, and a warning that says so.
  func masking(_ withheld: [String: RestrictionStatus]) -> JSONValue {
    guard !withheld.isEmpty else { return self }
    var entries = elements("entry").map { entry in
      guard let resource = entry["resource"],
        let restriction = withheld["\(resource["resourceType"]?.string ?? "")/\(resource["id"]?.string ?? "")"]
      else { return entry }
      // Drop the grade and score of a `$match` result, which would confirm guesses about the masked patient.
      let search: JSONValue? = entry["search"]?["score"] == nil ? entry["search"] : ["mode": "match"]
      return JSONValue.object(present: [
        "fullUrl": entry["fullUrl"], "resource": resource.masked(for: restriction), "search": search,
      ])
    }
    let cause =
      withheld.values.contains(.unchecked) ? "could not be checked for a restriction: retry, or" : "are restricted:"
    let issue = JSONValue.warning(
      "suppressed", code: "restricted", "some entries \(cause) \(RestrictedAccessCheck.advice)")
    entries.append([
      "fullUrl": .string("urn:uuid:\(Identifier.random())"),
      "resource": ["resourceType": "OperationOutcome", "issue": [issue]], "search": ["mode": "outcome"],
    ])
    var bundle = self
    bundle.setMember("entry", to: .array(entries))
    return bundle
  }
}
