package import QuartetBase

/// A node's own work on a snapshot.
package struct SnapshotStatus: Hashable, Sendable {
  package enum Phase: UInt8, Hashable, Sendable {
    case preparing = 1
    case receiving
    case verifying
  }

  package var group: GroupID
  package var phase: Phase
  package var progress: ProgressMeter.Reading

  package init(group: GroupID, phase: Phase, progress: ProgressMeter.Reading) {
    self.group = group
    self.phase = phase
    self.progress = progress
  }
}

/// Wire format (sizes in bytes): group (4), phase (1), percent (1), a presence byte and the time left (8).
extension SnapshotStatus: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.u32(group.rawValue)
    writer.u8(phase.rawValue)
    writer.u8(progress.percent)
    writer.bool(progress.timeLeft != nil)
    if let timeLeft = progress.timeLeft { writer.interval(timeLeft) }
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    group = try reader.group("snapshot's group")
    guard let phase = Phase(rawValue: try reader.u8("snapshot's phase")) else {
      throw .invalid(field: "snapshot's phase")
    }
    self.phase = phase
    progress = ProgressMeter.Reading(percent: try reader.u8("snapshot's progress"), timeLeft: nil)
    if try reader.bool("snapshot's estimate") { progress.timeLeft = try reader.interval("snapshot's time left") }
  }
}
