import QuartetBase

// A label turns a callback into other work for the same queue, such as a home visit. A call has one open callback for
// each label, and one without.

extension R4.Task {
  /// Whether the task asks for a telephone call. Only such a task shows that a clinician has rung the patient.
  var isTelephoneCall: Bool { kind == .callback && label == nil }

  /// Compares labels without regard to letter case, because people type them.
  func hasLabel(_ other: String?) -> Bool { label?.lowercased() == other?.lowercased() }

  func isSameWork(as other: R4.Task) -> Bool { kind == other.kind && hasLabel(other.label) }
}

extension DecisionView {
  /// Returns the label with single blanks between its words, or nil if it has none.
  func validLabel(_ typed: String?) throws(DecisionStop) -> String? {
    let label: String? = typed?.split(whereSeparator: \.isWhitespace).joined(separator: " ").unlessBlank
    try require(label.byteCount <= TextLimit.code, "label", "the label must not exceed \(TextLimit.code) bytes")
    return label
  }

  mutating func openCallbacks(of call: ResourceID) throws(DecisionStop) -> [Loaded<R4.Task>] {
    let ids: [ResourceID] = try openWork(call).filter { $0.value.string == R4.Task.Kind.callback.rawValue }
      .compactMap { ResourceID($0.id, at: home) }
    try need(ids.flatMap { [Keys.head(R4.Task.type, $0), Keys.body(R4.Task.type, $0)] })
    var callbacks: [Loaded<R4.Task>] = []
    for id in ids { callbacks.append(try require(R4.Task.self, id)) }
    return callbacks
  }
}
