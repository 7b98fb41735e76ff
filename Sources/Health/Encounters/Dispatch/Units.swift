import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

extension Unit {
  /// The maximum number of spellings of a callsign to check, since each costs a row read. Real callsigns have two or
  /// three parts and far fewer spellings.
  private static let spellingsMax: Int = 64
  /// Numbers are padded with zeros to this many digits at most.
  private static let digitsMax: Int = 4

  /// The callsign without hyphens between letters and digits, and without leading zeros. People type `A-01` for `A1`.
  static func plain(_ callsign: String) -> String { parts(of: callsign).map { paddings(of: $0, to: 0)[0] }.joined() }

  /// Returns true if `other` is a spelling of this unit's callsign.
  func answers(to other: String?) -> Bool { other.map(Self.plain) == Self.plain(callsign) }

  /// The equivalent spellings of the callsign under which the unit may have been allocated, starting with the given
  /// one.
  var spellings: [String] {
    let parts = Self.parts(of: callsign)
    let padded = (0...Self.digitsMax).reversed().map { digits in parts.map { Self.paddings(of: $0, to: digits) } }
    for forms in padded + [parts.map { [$0] }] {
      let count = forms.dropFirst().reduce(forms[0].count) { min($0 * $1.count * 2, Self.spellingsMax + 1) }
      guard count <= Self.spellingsMax else { continue }
      let all = forms.dropFirst().reduce(forms[0]) { starts, ends in
        starts.flatMap { start in ends.flatMap { [start + $0, start + "-" + $0] } }
      }
      return [callsign] + all.filter { $0 != callsign }
    }
    return callsign == parts.joined() ? [callsign] : [callsign, parts.joined()]
  }

  /// Returns the zero-padded variants of one part of a callsign, up to `digits` digits, shortest first.
  private static func paddings(of part: String, to digits: Int) -> [String] {
    let written = part.prefix(while: \.isNumber)
    guard !written.isEmpty else { return [part] }
    let zeros = written.dropLast().prefix { $0 == "0" }.count
    let most = max(zeros, digits - written.count + zeros)
    return (0...most).map { String(repeating: "0", count: $0) + part.dropFirst(zeros) }
  }

  /// Splits a callsign where letters and digits meet.
  private static func parts(of callsign: String) -> [String] {
    func meet(_ one: Character?, _ other: Character?) -> Bool {
      guard let one, let other, one != "-", other != "-" else { return false }
      return one.isNumber != other.isNumber
    }
    var parts = [""]
    var rest = callsign[...]
    while let next = rest.popFirst() {
      let last = parts[parts.count - 1].last
      if next == "-", meet(last, rest.first) { continue }
      if meet(last, next) { parts.append("") }
      parts[parts.count - 1].append(next)
    }
    return parts
  }
}

extension DecisionView {
  /// Throws if the unit is already on a task under another spelling of its callsign. The exact spelling is checked when
  /// its index row is written.
  mutating func requireFreeInOtherSpellings(_ unit: Unit) throws(DecisionStop) {
    for spelling in unit.spellings.dropFirst() {
      guard let holder = try row(Keys.task(ofUnit: spelling, service: unit.service.code)) else { continue }
      throw .refused(
        .broken(
          rule: 1, "the unit is already on a task under the callsign '\(spelling)'",
          [String(decoding: holder, as: UTF8.self)]))
    }
  }
}

/// A unit that is on a task.
public struct BusyUnit: Hashable, Sendable, Encodable {
  public var callsign: String
  public var task: ResourceID
  public var part: AllocateUnit.Part
  /// Nil until the crew has reported a status.
  public var status: UnitStatus?
  public var priorityCode: String?
  /// When the unit got its current status. Nil if an earlier release, which recorded no time, set it.
  public var since: Instant?
  public var encounter: ResourceID?
}

extension StoreContext {
  package func busyUnits(of service: Service) async throws(EncounterError) -> [BusyUnit] {
    var rows: [(callsign: String, task: ResourceID)] = []
    try await reading { () async throws(QuartetError) in
      _ = try await listReader(of: service.nation).scan(Keys.units(of: service.code)) { page in
        for row in page {
          if row.key.parts.count == 3, let callsign = keyPart(row.key.lastPart),
            let task = row.holder(R4.Task.type, at: service.nation)
          {
            rows.append((callsign, task))
          } else {
            reportDamage(row.key, of: service.nation)
          }
        }
        return true
      }
    }
    // Fail if the tasks cannot be fetched. Otherwise each unit would wrongly appear as leading, with no status.
    let tasks = try await details(R4.Task.type, rows.map(\.task), near: service.nation, mustArrive: true).found
    return rows.map { callsign, id in
      let task = tasks[id].flatMap { R4.Task(json: $0) }
      let supporter = task?.supporters.first { $0.callsign == callsign }
      return BusyUnit(
        callsign: callsign, task: id, part: supporter == nil ? .lead : .support,
        status: supporter == nil ? task?.unitStatus : supporter?.status,
        priorityCode: task?.priorityCode?.shortened(to: TextLimit.code), since: task?.statusTime(of: callsign),
        encounter: task?.encounter)
    }
  }
}
