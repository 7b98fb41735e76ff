import QuartetJSON

extension R4.Task {
  /// Stores an open task's derived values explicitly: its priority rank, the time when it began waiting, and its
  /// service code and callsign in upper case. Older releases read only the explicit values, and would otherwise omit
  /// the task from their queues.
  /// - Returns: true if nothing had to be changed.
  @discardableResult
  mutating func writeOut() -> Bool {
    guard kind != nil, status?.isOpen == true else { return true }
    var isWhole = true
    if var identifier = input("service")?["valueIdentifier"], let service, identifier["value"]?.string != service {
      identifier.setMember("value", to: .string(service))
      change("service", "valueIdentifier", to: identifier)
      isWhole = false
    }
    var priority = input("priority")?["valueCodeableConcept"] ?? .object([])
    if let rank, priority.rank != rank {
      let codes = (priority["coding"]?.array ?? []).filter { $0["system"]?.string != Vocabulary.rank }
      priority.setMember("coding", to: .array(codes + [.coding(Vocabulary.rank, String(rank))]))
      change("priority", "valueCodeableConcept", to: priority)
      isWhole = false
    }
    if toldStart.moment == nil, let clockStart {
      var period = json["executionPeriod"] ?? .object([])
      period.setMember("start", to: .instant(clockStart))
      json.setMember("executionPeriod", to: period)
      isWhole = false
    }
    if var owner = json["owner"], var identifier = owner["identifier"], let lead, identifier["value"]?.string != lead {
      identifier.setMember("value", to: .string(lead))
      owner.setMember("identifier", to: identifier)
      json.setMember("owner", to: owner)
      isWhole = false
    }
    return isWhole
  }

  /// Sets one field of the Task input called `name`, creating the input if necessary. Its other fields are kept.
  private mutating func change(_ name: String, _ member: String, to value: JSONValue) {
    var inputs = json["input"]?.array ?? []
    let place = inputs.firstIndex { $0["type"]?.code(in: Vocabulary.taskInput) == name } ?? inputs.endIndex
    if place == inputs.endIndex { inputs.append(["type": .concept(Vocabulary.taskInput, name)]) }
    inputs[place].setMember(member, to: value)
    json.setMember("input", to: .array(inputs))
  }
}
