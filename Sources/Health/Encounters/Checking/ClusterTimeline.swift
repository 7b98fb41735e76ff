import QuartetBase
import QuartetModel

/// Maps a keyspace's revisions to cluster time, using a sample of its request records.
///
/// Clients of earlier versions stamped records with their local clock. Comparing such a record with the sampled ones
/// before and after it reveals that clock's error. Request ids are random, so the first records in key order serve as
/// the sample.
struct ClusterTimeline: Sendable {
  /// The samples, sorted by revision.
  private var marks: [(revision: Revision, time: Instant)] = []

  static let sampleMax = 500
  /// The clock error, in seconds, up to which nothing is reported.
  private static let tolerance: Int64 = 60

  init() {}

  /// - Parameter rows: request records from the range ``Keys/requests``.
  init(_ rows: [KeyValue], of nation: Nation) {
    for row in rows {
      guard let request = row.key.lastPart.flatMap({ Identifier($0) }),
        let record = RequestRecord(row.value?.bytes ?? [], request: request, home: nation),
        let time = record.clusterTime
      else { continue }
      marks.append((row.createRevision, time))
    }
    marks.sort { $0.revision < $1.revision }
  }

  /// Returns the minimum error in seconds of a time written at `revision`: positive if the clock was fast, negative if
  /// slow. Returns nil if the time may have been within the tolerance.
  func error(of time: Instant, at revision: Revision) -> Int64? {
    let next = marks.firstIndex { $0.revision >= revision } ?? marks.count
    let ahead = next < marks.count ? time.seconds(since: marks[next].time) : 0
    let behind = next > 0 ? time.seconds(since: marks[next - 1].time) : 0
    if ahead > Self.tolerance { return ahead }
    return behind < -Self.tolerance ? behind : nil
  }
}
