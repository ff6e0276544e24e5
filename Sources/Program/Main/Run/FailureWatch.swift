import Flags
import JSON
import Job
import Loop

/// `--stop-after-failures`: reads the results of this run for a `FailureStreak`, so it needs nothing of a coordinator.
///
/// Guarded by: the loop's thread, on which the command runs.
final class FailureWatch: @unchecked Sendable {
  static let flag = Flag(
    "stop-after-failures", .value("N"), "stop after N consecutive failed results; a rerun sends the rest; 0 is off",
    readsEnvironment: false)

  private let client: ClusterClient
  private let view: any JobView
  private let isCrawl: Bool
  private var streak: FailureStreak
  /// By batch, how many results it had before this run.
  private var earlierResults: [String: Int] = [:]
  private var reading: Task<Void, Never>?

  static func limit(_ flags: ScannedFlags) throws(UsageError) -> Int? {
    guard let limit = try flags.integer(flag.name, in: 0...1_000_000_000) else { return nil }
    if limit > 0, flags.has("detach") {
      throw flags.error(flag.name, "requires following the batch, so it cannot be used with --detach")
    }
    return limit
  }

  /// Nil if there is nothing to watch for. Without the flag, only a job of many writes gets the advice to use it.
  init?(_ plan: RunPlan, _ tasks: JobInput, _ client: ClusterClient, _ view: any JobView) {
    let count = min(tasks.count, plan.job.first ?? .max)
    guard plan.failureLimit.map({ $0 > 0 }) ?? (tasks.hasWrites && count > FailureStreak.advisedAfter) else {
      return nil
    }
    self.client = client
    self.view = view
    isCrawl = plan.submit.output.isCrawl
    streak = FailureStreak(limit: plan.failureLimit)
  }

  func ignore(first count: Int, of batch: String) { earlierResults[batch] = count }

  /// A broken stream only ends the watching, because following the batch reports the same error.
  func begin(_ batch: String, stop: @escaping @Sendable (String) -> Void) {
    guard streak.isWatching else { return }
    let reader = ResultReader(client, batch, after: earlierResults[batch] ?? 0) { [self] line in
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
