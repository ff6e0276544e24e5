import Batch
import Clockwork

/// Checks that every batch finishes once all faults have ended.
struct LivenessChecker {
  /// The time allowed after the last fault. Backoffs, retries, rate limits and the last slow attempts take less than
  /// this.
  static let timeout = Duration.seconds(300)

  private(set) var failures: [Finding] = []

  mutating func reportUnfinished(_ batch: VirtualBatch, _ progress: BatchProgress?, at now: Instant) {
    let state = progress.map { "\($0.counts), waiting for \($0.waitingFor.map { "\($0)" } ?? "nothing")" }
    failures.append(
      Finding(
        checker: "liveness",
        text: "batch \(batch.number) has not ended \(Self.timeout) after the last fault, at \(now.text): "
          + (state ?? "nobody knows it")))
  }
}
