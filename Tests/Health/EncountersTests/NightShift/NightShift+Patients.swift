import QuartetBase
import QuartetEncounters
import QuartetIdentifiers

// The steps that concern who the patient is, and what is recorded or ordered for them.
extension NightShift {
  /// Registers the patients. Each gets an allergy from before the shift, which must survive any relinking of calls.
  func registerPeople() async throws {
    let cast = [
      ("9434765919", "William", "Bill", "Ashby", "1961-04-23", "male"),
      ("9434765870", "Margaret", "Peggy", "Bevan", "1948-09-17", "female"),
      ("9990000018", "Elizabeth", "Betty", "Carver", "1983-01-30", "female"),
      ("9990000026", "Robert", "Bob", "Davies", "1975-06-14", "male"),
    ]
    for (digits, given, nickname, family, born, gender) in cast {
      let details = Demographics(given: given, family: family, birthDate: born, gender: gender)
      let patient = R4.Patient(number(digits), isVerified: true, details)
      let nation = ShiftDesks.nations[model.people.count % 2]
      let record = try await perform(RegisterPatient(at: nation, patient), as: .callHandling).id
      model.people.append(ShiftModel.Person(record: record, digits: digits, details: details, nickname: nickname))
      try await recordAllergy(on: record, in: nil, following: nil)
    }
  }

  // MARK: Calls

  @discardableResult
  func answer(_ person: ShiftModel.Person, as described: R4.Patient) async throws -> ResourceID {
    let nation = try pick(ShiftDesks.nations)
    let taking = TakeCall(at: ShiftDesks.trust(of: nation), about: described, R4.Encounter(.virtual))
    let opened = try await perform(taking, as: .callHandling)
    model.calls.append(Call(opened.encounter.id, in: nation, truth: person.record, record: opened.patient))
    return opened.patient
  }

  func answerKnownCaller() async throws {
    let person = try pick(model.people)
    try await answer(person, withDetailsOf: person)
  }

  func answerOnWrongRecord() async throws {
    let person = try pick(model.people)
    try await answer(person, withDetailsOf: pick(model.people.filter { $0.record != person.record }))
  }

  private func answer(_ person: ShiftModel.Person, withDetailsOf named: ShiftModel.Person) async throws {
    let record = try await answer(person, as: R4.Patient(number(named.digits), isVerified: true, named.details))
    try require(record == named.record, "the call did not use the certain record \(named.record)")
  }

  /// Takes a call from a patient who gives a nickname. Each nickname is used once, because a second call could
  /// legitimately match the record that the first one created.
  func answerNickname() async throws {
    let person = try pick(model.people.filter { !model.aliases.values.contains($0.record) })
    var details = person.details
    details.given = person.nickname
    let record = try await answer(person, as: R4.Patient(number(person.digits), isVerified: false, details))
    try requireWarning(.possibleRecord, naming: person.record)
    model.aliases[record] = person.record
  }

  func close(_ call: Call) async throws {
    try await perform(CloseEncounter(call.id, outcome: Ward.triage, message: .send(to: ["A83008"])), as: .callHandling)
    call.isOpen = false
  }

  // MARK: Links

  func linkRightly(oneOf calls: [Call]) async throws {
    let call = try pickWithOrder(calls.filter { $0.record != $0.truth })
    try await link(call, to: call.truth)
  }

  func linkWrongly(_ call: Call) async throws {
    try await link(call, to: pick(model.people.filter { $0.record != call.record && $0.record != call.truth }).record)
  }

  func linkElsewhere(_ call: Call) async throws {
    try await link(call, to: pick(model.people.filter { $0.record != call.record }).record)
  }

  func link(_ call: Call, to record: ResourceID) async throws {
    note("\(call.id) from \(call.record) to \(record)")
    try await perform(LinkPatient(record, to: call.id, reason: "the caller gave other details"), as: .callHandling)
    for allergy in call.strayAllergies { try requireWarning(.notMoved, naming: allergy) }
    call.strayAllergies = []
    call.record = record
    call.wasLinked = true
    for allergy in model.allergies where allergy.call === call && allergy.owner != record {
      try requireWarning(.notMoved, naming: allergy.id)
    }
    for (index, order) in model.orders.enumerated() where order.call === call {
      model.orders[index].wasLinked = true
      model.orders[index].isExcused = isNamed(order.id, by: [.notMoved])
    }
  }

  // MARK: Allergies

  func learnAllergy(in call: Call, namingCall: Bool) async throws {
    // An allergy moves with a relinked call if it refers to the call, or is on a record that was created for the call
    // and so can only be the caller's.
    let follows = namingCall || !model.people.contains { $0.record == call.record }
    let id = try await recordAllergy(on: call.record, in: namingCall ? call.id : nil, following: follows ? call : nil)
    model.allergies[model.allergies.count - 1].isOnNickname = !namingCall && model.aliases[call.record] != nil
    if !follows, call.record != call.truth { call.strayAllergies.append(id) }
  }

  @discardableResult
  private func recordAllergy(on record: ResourceID, in encounter: ResourceID?, following call: Call?) async throws
    -> ResourceID
  {
    let substance = "substance \(nextSerial())"
    let prescribed = Coding(system: "https://dmd.nhs.uk", code: "322236009", display: substance)
    let allergy = R4.AllergyIntolerance(to: random.oneIn(2) ? prescribed : nil, text: substance)
    let role: ShiftDesks.Role = random.oneIn(2) ? .callHandling : .prescribing
    note("on \(record), in \(encounter?.text ?? "no call")")
    let id = try await perform(RecordAllergy(allergy, of: record, in: encounter), as: role).id
    model.allergies.append(ShiftModel.Allergy(id: id, substance: substance, recordedOn: record, call: call))
    return id
  }

  // MARK: Orders

  func prescribe(in call: Call) async throws {
    note("in \(call.id)")
    let token = try PrescriptionNumber(first: nextSerial(), organisation: "A83008", last: 1)
    let issuing = IssuePrescription(for: call.id, number: token.text, .electronic, [Ward.item], to: "FA001")
    let id = try await perform(issuing, as: .prescribing).resources[0].id
    model.orders.append(Order(id: id, call: call, isItem: true))
    try checkAllergyWarnings(in: call)
  }

  func book(for call: Call, overBorder: Bool) async throws {
    note("in \(call.id)")
    let nation = overBorder ? ShiftDesks.neighbour(of: call.nation) : call.nation
    let schedule = R4.Schedule(dosService: "2000099999", "Walk-in centre")
    let publishing = PublishSlots(at: nation, of: .new(schedule), [SlotTimes(now.hours(1), now.hours(2))])
    let slot = try await perform(publishing, as: .booking).resources[1].id
    let id = try await perform(BookAppointment(slot, for: call.id), as: .booking).id
    model.orders.append(Order(id: id, call: call, isItem: false))
  }

  /// Dispenses an item or records an attendance, and checks its patient. An earlier warning does not excuse a wrong
  /// patient here, because the pharmacy or clinic has not seen that warning.
  func carryOut(_ order: Order) async throws {
    let before = try await survivor(of: storedPatient(of: order))
    if order.isItem {
      let written = try await perform(RecordDispense(order.id, by: "FA001"), as: .prescribing)
      try checkAllergyWarnings(in: order.call)
      try await checkDispense(in: written, isFor: order.call.record)
    } else {
      try await perform(MarkAttendance(order.id, .arrived), as: .booking)
    }
    if before != order.call.record { try requireWarning(.relinked, naming: order.id) }
    let after = try await survivor(of: storedPatient(of: order))
    try require(after == order.call.record, "\(order.id) was carried out for \(after), not \(order.call.record)")
    model.orders.removeAll { $0.id == order.id }
  }
}
