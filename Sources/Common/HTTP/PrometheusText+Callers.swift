package import QuartetBase
package import QuartetNetwork

extension PrometheusText {
  /// Writes a gauge with the expiry times of callers' certificates. There is one sample per caller, so that an alert
  /// can ignore an old certificate once another server has seen its replacement.
  package mutating func write(expiriesOf callers: [SeenCertificates.Holder], at now: WallTime) {
    let watched = callers.filter { caller in
      caller.warning(at: now) != nil || !caller.identity.chain.contains { $0.validity.isShortAndYoung(at: now) }
    }
    guard !watched.isEmpty else { return }
    begin(
      "caller_certificate_expiry_timestamp_seconds", .gauge,
      "When a caller's certificate, its authority or its root expires.")
    for caller in watched { sample(["caller": caller.name], caller.identity.expires.milliseconds / 1_000) }
  }
}
