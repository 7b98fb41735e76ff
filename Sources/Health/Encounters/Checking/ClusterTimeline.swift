import QuartetBase
import QuartetModel

/// Which times the cluster had at which revisions of a keyspace, as far as records of requests tell.
///
/// Ids of requests are drawn by lot, so the first records by key are a sample of all. Clients of earlier versions wrote the time
/// that their own machine showed: how wrong that was can be seen between the records of others.
struct ClusterTimeline: Sendable {
  /// In the order of revisions.
  private var marks: [(revision: Revision, time: Instant)] = []

  static let sampleMax = 500
  /// Seconds by which a time may be wrong before it is named.
  private static let tolerance: Int64 = 60

  init() {}

  /// - Parameter rows: of ``Keys/requests``.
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

  /// By how many seconds at least a time was ahead when it was written, below zero behind; nil if it may have been right.
  func error(of time: Instant, at revision: Revision) -> Int64? {
    let next = marks.firstIndex { $0.revision >= revision } ?? marks.count
    let ahead = next < marks.count ? time.seconds(since: marks[next].time) : 0
    let behind = next > 0 ? time.seconds(since: marks[next - 1].time) : 0
    if ahead > Self.tolerance { return ahead }
    return behind < -Self.tolerance ? behind : nil
  }
}
