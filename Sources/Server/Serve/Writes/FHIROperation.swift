import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetIdentifiers
import QuartetImport
import QuartetJSON

/// The definition of a FHIR operation. Its route, input validation and OperationDefinition are derived from this.
struct FHIROperation: Sendable {
  /// One invocation of an operation, with its arguments.
  struct OperationRequest: Sendable {
    let writer: FHIRWriter
    fileprivate(set) var given: OperationArguments
    fileprivate let subject: ResourceID?

    /// The id of the resource in the URL path, with its home nation resolved.
    var id: ResourceID {
      get throws {
        guard let subject else { throw Problem.badRequest("this operation needs an id in its path") }
        return subject
      }
    }

    func reference(_ name: String, to type: String) async throws -> ResourceID {
      let stated = try given.one(name) { $0 }
      if type == R4.Patient.type, stated["reference"] == nil, let number = stated.patientNumber {
        return try await writer.patient(with: number, at: name)
      }
      if case .conditional(type, let query) = ParsedFHIRReference(stated["reference"]?.string ?? ""),
        case .number(let number) = SaveResources.CreateCondition(try FHIRWriter.condition(query), for: type)
      {
        return try await writer.patient(with: number, at: name)
      }
      if let own = writer.call.sender.name(in: stated, to: type, base: writer.call.base), own.isIdentifier,
        own.type == type
      {
        let lookup: ResourcesBySenderID = try await writer.call.lookUp([own])[0]
        // A retry gets its first result even if the identifier has since been removed or become ambiguous. It runs with
        // an id that no resource has, so that any other request under the same request id fails.
        if lookup.matches.count != 1, let nation = try await writer.nationOfEarlierAttempt() {
          return writer.store.secrets.recordID(for: own, home: nation)
        }
        guard let match = try lookup.onlyMatch(of: type) else {
          throw Problem.invalid(
            name, "'\(name)' has an identifier that you have given to no \(type): store it first, or write \(type)/ID")
        }
        return match.record
      }
      let id = try given.one(name) {
        $0["reference"]?.string.flatMap { ReferenceParser.reference($0, to: type, base: writer.call.base) }
      }
      return try await writer.locate(type, id)
    }

    func optionalReference(_ name: String, to type: String) async throws -> ResourceID? {
      given.has(name) ? try await reference(name, to: type) : nil
    }
  }

  let name: String
  let type: String
  /// False for operations that are invoked on a type rather than an existing resource, such as `Encounter/$takeCall`.
  let takesID: Bool
  let summary: String
  let inputs: [OperationParameter]
  let outputs: [OperationParameter]
  /// See ``OperationTraits/creates``.
  let creates: [String]
  /// The example's values by parameter, where they are not those of ``OperationExamples``.
  let example: JSONValue
  private let perform: @Sendable (OperationRequest) async throws -> HTTPResponse

  private static let paperTime = OperationParameter(
    "at", "instant", "The time of the event, if it is entered later from a paper form."
  )
  .optional
  private static let warning: OperationParameter = {
    var warning = OperationParameter("warning", "Coding").times(0, .max)
    warning.extensions = { JSONValue.levelExtensions(of: $0["code"]?.string ?? "") }
    return warning
  }()

  /// Defines an operation whose `run` closure resolves the references itself.
  init<Work: EncounterOperation>(
    _: Work.Type, on type: String, takesID: Bool = true, _ summary: String, _ inputs: [OperationParameter],
    example: JSONValue, run: @escaping @Sendable (OperationRequest) async throws -> Performed<Work.Result>
  ) where Work.Result: OperationOutput {
    name = Work.name
    creates = Work.traits.creates
    self.example = example
    self.type = type
    self.takesID = takesID
    self.summary = summary
    self.inputs = inputs + [Self.paperTime]
    let outputs: [OperationParameter] =
      Work.Result.outputs + [Self.warning] + (Work.traits.readsAllergies ? [SafetySummaryEndpoint.allergyStatus] : [])
    self.outputs = outputs
    perform = { order in
      let performed = try await run(order)
      let warnings = await order.writer.call.disclosing(performed.warnings, isForCare: true).map {
        JSONValue.coding("warning", $0.code.name, display: "\($0)").naming(substanceOf: $0)
      }
      let status: [JSONValue] = [performed.allergyStatus?.coding].compactMap(\.self)
      return HTTPResponse.fhir(.ok, .parameters(outputs, performed.result.values + [warnings, status])).noting(
        performed)
    }
  }

  init<Work: EncounterOperation>(
    on type: String, takesID: Bool = true, _ summary: String, _ inputs: [OperationParameter], example: JSONValue = [:],
    make: @escaping @Sendable (OperationRequest) async throws -> Work
  ) where Work.Result: OperationOutput {
    self.init(Work.self, on: type, takesID: takesID, summary, inputs, example: example) { order in
      let sent: Work = try await make(order)
      let own: OwnReferences = try await OwnReferences(
        in: order.given.allResources, for: order.writer.call, isForOperation: true)
      var resolved: OperationRequest = order
      resolved.given = try order.given.resolving(by: own)
      let resources: [JSONValue] = resolved.given.allResources
      let isSame: Bool = resources == order.given.allResources
      return try await order.writer.perform(
        isSame ? sent : make(resolved), sentAs: isSame ? nil : sent, with: resources, own, as: order.writer.request)
    }
  }

  var route: String { "\(type)/\(takesID ? "ID/" : "")$\(name)" }

  func run(on id: ResourceID?, by writer: FHIRWriter) async throws -> HTTPResponse {
    let given = try OperationArguments(
      writer.call.request.body.isEmpty ? nil : try writer.call.body("Parameters"), for: inputs)
    var writer = writer
    if let time = try given.instant(Self.paperTime.name) {
      (writer.request.at, writer.request.isFromPaper) = (time, true)
    }
    let subject: ResourceID? = if let id { try await writer.locate(type, id) } else { nil }
    if given.hasReferenceByIdentifier {
      let parameters: JSONValue = [.string(subject?.text ?? ""), given.json]
      writer.request.sentArguments = SentArguments(name, parameters: parameters, secrets: writer.store.secrets)
    }
    if let subject { writer = try await writer.expecting(type, subject) }
    return try await perform(OperationRequest(writer: writer, given: given, subject: subject))
  }
}
