import QuartetBase
import QuartetEncounters
import QuartetJSON

/// The errors, and what a client does about them.
extension OpenAPI {
  static let guide: String = """
    Urgent-care encounters of four nations, in FHIR R4. In the examples, replace each ID with a real one.

    ## Surviving an outage
    Configure several servers: `servers` names only the one that sent this document. Any server can repeat or \
    continue any request. Send `X-Request-ID` with every write, and retry with the same id, path and body.

    | failure | action |
    |---|---|
    | no connection, a TLS failure, a lost response, or no response in 15 s | Resend to the next server. |
    | 429, 503 | Resend to the next server. Wait for `Retry-After` before you ask the same one again. |
    | 500 with the error `damaged` | Do not resend it until the operator has repaired the row. |
    | 408, any other 500, or a proxy's 502 or 504 | Resend to the next server. Report it if it persists. |
    | any other 4xx | Do not resend it unchanged. Act on the error code. |

    If you give up, the write may still have been applied. Resend it later with the same id. A batch returns 200 even \
    if entries fail: check each `response.status`, and resend the whole batch unchanged.

    During an outage, `X-Max-Age-Ms` allows stale reads, and `_partial` lets a search skip unreachable nations. Show \
    the user each `warning` parameter, `X-Warning-Text` header and `outcome` entry.
    """

  /// All error codes. One test compares them and their statuses with the manual, and another compares the manual with
  /// the sources.
  static let errors: [(code: String, statuses: [Int], meaning: String)] = [
    ("bad-request", [400], "The request is malformed."),
    ("bad-http", [], "The HTTP layer rejected the request, for example with 408 if it stalled."),
    ("not-served", [400, 404, 405, 406, 415], "The parameter, operation, method or format is unsupported."),
    ("unauthenticated", [401], "A valid certificate or token is required."),
    ("unauthorised", [403], "You lack a permission."),
    ("restricted", [403], "The record requires `X-Break-Glass`."),
    ("foreign-origin", [403], "The calling page's origin is not allowed."),
    ("not-found", [404, 422], "The resource, or the target of a reference (422), does not exist."),
    ("conflict", [409, 412], "A competing request came first, or the expected version differs (412). Read again."),
    ("duplicate", [409, 412], "The resource already exists, or an identifier is ambiguous (412)."),
    ("anothers-record", [409], "The stored record belongs to another person."),
    ("archived", [409], "The call is archived. Ask an administrator to recall it from the archive."),
    ("not-owner", [409], "A PUT may replace a resource only if you sent it and nobody else has changed it."),
    ("deceased", [409], "The patient is recorded as dead. If that is wrong, set `despiteDeath`."),
    ("invalid-transition", [409], "The resource's status forbids the operation."),
    ("invariant", [409], "The write would violate an invariant. The `rule` coding gives its number."),
    ("lease-lost", [409], "Your claim expired or was superseded. Claim again, with a new request id."),
    ("request-reused", [409], "This request id was already used for a write with different arguments."),
    (
      "undone", [409], "A restore undid this request. An ambulance that the request dispatched may still be on its way."
    ),
    ("entered-in-error", [410], "The resource was marked as entered in error. Only its history can be read."),
    ("compacted", [410], "The paging link has expired. Restart the search from its first page."),
    ("foreign-host", [421], "`Host` does not name this server."),
    ("invalid", [422], "A value is invalid. The issue's `expression` names the field."),
    ("ahead-of-time", [422], "A paper form's time is over ten minutes ahead of cluster time."),
    ("too-much", [413, 422], "The request exceeds a size limit."),
    ("no-version", [428], "The request must give the expected version."),
    ("overloaded", [429], "The server is overloaded, or too many requests or feeds are open."),
    ("internal", [500], "The server failed."),
    ("wrong-index-keys", [500], "This server's key file does not match the cluster."),
    ("damaged", [500], "A row is corrupt."),
    ("unavailable", [503], "No quorum answered, or the cluster is overloaded."),
    ("deadline", [503], "The cluster did not answer in time."),
  ]

  /// The failures that every route can return, each with its name in `components`.
  static let failures: [(status: String, name: String, response: JSONValue)] = [
    (
      "429", "Overloaded",
      failure("`overloaded`: retry at the next server. An overloaded server sheds reads first.", [.retryAfter])
    ),
    (
      "503", "Unavailable",
      failure(
        "`unavailable` or `deadline`: a write may have been applied. Retry at the next server with the same id.",
        [.retryAfter])
    ),
    (
      "default", "Failure",
      failure(
        "The request failed. `issue.details.coding` gives the error code, "
          + "and an outcome code that says whether the write was applied, was not applied, or may have been.", [])
    ),
  ]

  private static func failure(_ description: String, _ headers: [SharedHeader]) -> JSONValue {
    response(description, content(component("schemas", "Failure")), headers: headers)
  }

  static var failureSchemas: [JSONMember] {
    let codings: [JSONValue] = ["ErrorCoding", "OutcomeCoding", "RuleCoding"].map { component("schemas", $0) }
    let details: JSONValue = record(["coding": list(of: ["oneOf": .array(codings)]), "text": text])
    let issue: JSONValue = record(
      ["severity": text, "code": text, "details": details, "expression": list(of: text)], optional: ["expression"])
    return [
      JSONMember("Failure", record(["resourceType": choice(["OperationOutcome"]), "issue": list(of: issue)])),
      JSONMember("ErrorCoding", coding("error", errorCode)),
      JSONMember("OutcomeCoding", coding("outcome", outcomeCode)),
      JSONMember("RuleCoding", coding("rule", ["type": "string", "description": "The violated invariant's number."])),
    ]
  }

  /// The schema of an error code. It avoids a closed `enum`, on which a generated client would fail when a later
  /// version adds a code.
  private static var errorCode: JSONValue {
    let rows: [String] = errors.map { error in
      let statuses: String = error.statuses.map { "\($0)" }.joined(separator: ", ")
      return "| `\(error.code)` | \(statuses.isEmpty ? "varies" : statuses) | \(error.meaning) |"
    }
    let head: [String] = ["Later versions may add codes.", "", "| code | status | meaning |", "|---|---|---|"]
    return [
      "type": "string", "x-extensible-enum": .array(errors.map { .string($0.code) }),
      "description": .string((head + rows).joined(separator: "\n")),
    ]
  }

  private static var outcomeCode: JSONValue {
    var schema: JSONValue = choice(Outcome.allCases.map(\.description))
    schema.setMember("description", to: "Whether the write was applied. If `unknown`, resend it with the same id.")
    return schema
  }

  private static func coding(_ system: String, _ code: JSONValue) -> JSONValue {
    record(["system": choice(["https://quartet.example/CodeSystem/\(system)"]), "code": code])
  }

  private static func record(_ properties: JSONValue, optional: Set<String> = []) -> JSONValue {
    let required: [String] = (properties.members ?? []).map(\.name).filter { !optional.contains($0) }
    return [
      "type": "object", "required": .array(required.map { .string($0) }), "properties": properties,
      "additionalProperties": true,
    ]
  }
}
