import QuartetTestSupport
import Testing

@testable import QuartetServerSupport

/// The scenarios with real processes. They run one after another, because a stopped node must find its ports free again.
@Suite(
  "A cluster of processes", .serialized, .hangLimit,
  .enabled(if: Lab.binary != nil, "needs the program: use Tests/run --filter, or set QUARTET_BINARY"))
enum ClusterScenarios {}
