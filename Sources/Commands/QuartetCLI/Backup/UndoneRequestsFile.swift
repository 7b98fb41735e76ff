import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetRestore
import QuartetStorage
import QuartetSystem

/// Writes `undone.csv`, which has a line for each request that ran after a restore's recovery point.
///
/// The details of a request may be in later rows or in another nation's keyspace, so they are looked up at the end.
/// Until then the lines are kept in a temporary table on disk, because a day's requests would not fit in memory.
final class UndoneRequestsFile {
  static let name = "undone.csv"
  /// The CSV header. Scripts may read the first eleven columns by position, so keep their order.
  private static let columns = [
    "left", "keyspace", "revision", "time", "operation", "request", "user", "organisation",
    "writer", "units", "resources", "change", "unit", "priority", "service", "place", "medicine", "patient", "phone",
    "last status", "restored cluster shows",
  ]

  private static let recentDetailsMax: Int = 4_096

  /// The sections of the file, in order: requests that staff must act on, requests whose work is finished, and requests
  /// with no real-world effect.
  private enum FollowUpSection: UInt8 {
    case toFollowUp, over, withoutEffect
  }

  /// Sort ranks for requests that have no clinical priority. They start at 100, to sort after those that have one.
  private enum FallbackSortRank: UInt8 {
    case cancellation = 100
    case other, call

    init(_ effects: [UndoneOperation.RealWorldEffect]) {
      if effects.contains(.cancellation) {
        self = .cancellation
      } else {
        self = effects == [.call] ? .call : .other
      }
    }
  }

  private let directory: String
  /// The last version of each resource that was written after the recovery point.
  private let laterRows: ScratchTable
  private let waiting: ScratchTable
  private var count: UInt64 = 0
  /// Caches the looked-up details (priority, location, patient and so on), by the resources that a request concerns and
  /// its nation. Caching pays off because one call's requests are close together in the history, and share those
  /// details.
  private var recentDetails: [[String]: (last: UndoneOperationDetails, restored: UndoneOperationDetails)] = [:]

  /// - Parameter directory: where `undone.csv` and the temporary tables are written.
  init(in directory: String) throws {
    self.directory = directory
    laterRows = try ScratchTable(path: "\(directory)/later-rows.db")
    waiting = try ScratchTable(path: "\(directory)/waiting-lines.db")
  }

  func keepDetails(_ rows: [StateRow], of nation: Nation) throws {
    for row in rows where UndoneOperationDetails.mayNeed(row.key) {
      guard let value = row.value else { continue }
      try laterRows.put(value.bytes, at: [nation.rawValue] + row.key.bytes)
    }
  }

  func add(_ operation: UndoneOperation, in nation: Nation, firstRow: StateRow) throws {
    let cells = [
      operation.effects.map(\.rawValue).joined(separator: " + "),
      nation.description,
      "\(firstRow.revision)",
      UTCText.time(operation.at),
      operation.name,
      operation.request.hex,
      operation.agent.user,
      operation.agent.organisation,
      firstRow.stamp?.writer.description ?? "",
      operation.units.joined(separator: " "),
      operation.resources.joined(separator: " "),
      operation.change,
      operation.unitsOnTask.joined(separator: " "),
    ]
    try wait(cells, subjects: operation.subjects, unranked: FallbackSortRank(operation.effects))
  }

  func add(plainWrite request: Identifier, in keyspace: String, at revision: Revision) throws {
    try wait(["", keyspace, "\(revision)", "", "kv", request.hex], subjects: [], unranked: .other)
  }

  private func wait(_ cells: [String], subjects: [String], unranked: FallbackSortRank) throws {
    let line: JSONValue = [
      "cells": .array(cells.map { .string($0) }), "subjects": .array(subjects.map { .string($0) }),
      "unranked": .integer(unranked.rawValue),
    ]
    try waiting.put(line.serialized(), at: nextNumber())
  }

  private func nextNumber() -> [UInt8] {
    count += 1
    return withUnsafeBytes(of: count.bigEndian) { Array($0) }
  }

  // MARK: Writing the file

  /// Adds the details to every line, sorts the lines by urgency, and writes the file.
  /// - Parameter progress: receives the number of finished lines, and the total.
  /// - Parameter restored: returns the restored value of a key in the named keyspace.
  func finish(progress: (Int, Int) -> Void = { _, _ in }, restored: @escaping (Key, String) throws -> Value?) throws {
    let atPoint: UndoneOperationDetails.Lookup = { key, nation in try restored(key, nation.description)?.bytes }
    let atEnd: UndoneOperationDetails.Lookup = { [laterRows] key, nation in
      try laterRows.value(at: [nation.rawValue] + key.bytes) ?? atPoint(key, nation)
    }
    let sorted = try ScratchTable(path: "\(directory)/sorted-lines.db")
    let total = Int(count)
    try waiting.forEachValue { bytes in
      progress(Int(count) - total, total)
      let line = try complete(try JSONValue(parsing: bytes), atPoint: atPoint, atEnd: atEnd)
      try sorted.put(CSV.line(line.cells), at: [line.part.rawValue, line.rank] + nextNumber())
    }

    let file = try OutputFile("\(directory)/\(Self.name)")
    try file.write(CSV.line(Self.columns))
    try sorted.forEachValue { try file.write($0) }
    try file.finish()
  }

  private func complete(
    _ line: JSONValue, atPoint: @escaping UndoneOperationDetails.Lookup, atEnd: @escaping UndoneOperationDetails.Lookup
  ) throws -> (cells: [String], part: FollowUpSection, rank: UInt8) {
    var cells = (line["cells"]?.array ?? []).compactMap(\.string)
    let subjects = (line["subjects"]?.array ?? []).compactMap(\.string)
    let hasEffect = !cells[0].isEmpty
    var part: FollowUpSection = hasEffect ? .toFollowUp : .withoutEffect
    var rank = UInt8(clamping: line["unranked"]?.uint64 ?? .max)

    if !subjects.isEmpty, let nation = Nation(cells[1]) {
      let (last, restored) = try details(of: subjects, in: nation, atPoint: atPoint, atEnd: atEnd)
      let shown = [restored.lastStatus, restored.place].filter { !$0.isEmpty }.joined(separator: "; ")
      cells += [hasEffect ? last.priority : "", last.service, last.place, last.medicine, last.patient, last.phone]
      cells += [last.lastStatus, shown.isEmpty ? "nothing" : shown]

      // Staff need not act on this request if its work was completed, or if it was cancelled and the restored cluster
      // has no trace of it (`shown` is empty).
      let isOver = last.isCompleted || (last.isCancelled && shown.isEmpty)
      if hasEffect, isOver { part = .over }
      if hasEffect, let urgency = last.rank { rank = UInt8(clamping: urgency) }
    }
    return (cells + Array(repeating: "", count: Self.columns.count - cells.count), part, rank)
  }

  private func details(
    of subjects: [String], in nation: Nation, atPoint: @escaping UndoneOperationDetails.Lookup,
    atEnd: @escaping UndoneOperationDetails.Lookup
  ) throws -> (last: UndoneOperationDetails, restored: UndoneOperationDetails) {
    let key = subjects + [nation.description]
    if let known = recentDetails[key] { return known }
    if recentDetails.count >= Self.recentDetailsMax { recentDetails = [:] }

    let last = try UndoneOperationDetails(of: subjects, in: nation, lookup: atEnd)
    let restored = try UndoneOperationDetails(of: Array(subjects.prefix(1)), in: nation, lookup: atPoint)
    recentDetails[key] = (last, restored)
    return (last, restored)
  }
}
