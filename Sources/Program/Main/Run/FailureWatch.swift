import Flags
import IgnareoClient
import JSON
import Job
import Loop

extension AnyFlag {
  static let stopAfterFailures = Flag(
    "stop-after-failures", .integer(in: 0...1_000_000_000),
    "stop after N consecutive failed results; a rerun sends the rest; 0 is off", group: .failures, rank: 4,
    env: .ignored)
}

/// Implements `--stop-after-failures` on the client, so that it needs no support from the coordinator. It streams the
/// results of the current run into a `FailureStreak`, which counts consecutive failures.
///
/// Guarded by: the loop's thread, on which the command runs.
final class FailureWatch: @unchecked Sendable {
  private let client: ClusterClient
  private let view: any JobView
  private let isCrawl: Bool
  private var streak: FailureStreak
  /// The number of results that each batch had before this run, keyed by batch id.
  private var earlierResults: [String: Int] = [:]
  private var reading: Task<Void, Never>?

  /// Returns nil if no watch is needed. Without the flag, only a job with many write requests is watched, in order to
  /// suggest the flag when they keep failing.
  init?(_ plan: RunPlan, _ tasks: JobInput, _ client: ClusterClient, _ view: any JobView) {
    let count = min(tasks.count, plan.job.first ?? .max)
    // `--stop-after-failures 0` turns the watch off, and any other value turns it on.
    guard plan.failureLimit.map({ $0 > 0 }) ?? (tasks.hasWrites && count > FailureStreak.adviceThreshold) else {
      return nil
    }
    self.client = client
    self.view = view
    isCrawl = plan.submit.output.isCrawl
    streak = FailureStreak(limit: plan.failureLimit)
  }

  func ignore(first count: Int, of batch: String) { earlierResults[batch] = count }

  /// Starts watching the batch. Stream errors are ignored, because the code that follows the batch reports them.
  func begin(_ batch: String, stop: @escaping @Sendable (String) -> Void) {
    guard streak.isWatching else { return }
    let reader = ResultReader(client.coordinator, batch, after: earlierResults[batch] ?? 0) { [self] line in
      // Skip a crawl's setup results, such as fetches of robots.txt.
      guard !isCrawl || CrawlSetup(line) == nil else { return }
      switch streak.observe(JSONValue(trusted: line)) {
      case .stop(let reason): stop(reason)
      case .advise(let text): view.alert(text)
      case nil: break
      }
      if !streak.isWatching { end() }
    }
    reading = client.loop.spawn { try? await reader.read(follow: true) }
  }

  func end() { reading.take()?.cancel() }
}
