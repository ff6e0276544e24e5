import Clockwork
import Ignareo
import IgnareoClient
import JSON
import Job
import Loop
import Messages

/// Polls a batch's status until the batch ends, and reports its progress and anything that blocks it.
///
/// An embedded run executes the batch inside this process instead of on a cluster.
///
/// Guarded by: the loop's thread, on which the command runs.
final class ProgressFollower: @unchecked Sendable {
  /// The poll interval grows from `initialPollInterval` to `maxPollInterval`, so the end of a small batch is seen at
  /// once, and a large batch is polled a few times per second.
  private static let initialPollInterval = Duration.milliseconds(20)
  private static let maxPollInterval = Duration.milliseconds(250)
  /// The maximum poll interval if no progress bar is drawn and `wake()` signals the batch's end. Polls then serve only
  /// the progress log.
  private static let quietPollInterval = Duration.seconds(1)
  /// How long to wait before reporting a missing task type, because a node that is just starting may provide it.
  private static let missingTypeReportDelay = Duration.seconds(2)

  /// The `Failure` code for a batch that the coordinator has paused, or that the command should pause.
  static let stoppedCode = "batch_stopped"

  private let client: ClusterClient
  private let id: String
  private let view: any JobView
  /// Turns each polled status into a progress bar.
  private var tracker: ProgressTracker
  /// Decides whether to keep waiting while the journal cannot store results, such as on a full disk.
  private var journal: JournalWatch
  /// Whether `adviseOnTimeouts` has fetched the batch's errors, which it does only once.
  private var hasCheckedTimeouts = false
  /// Whether the user was notified that the results cannot be written to the output.
  private var hasReportedOutput = false
  private var log = ProgressLog(from: MonotonicClock.now)
  /// When a poll first showed that no node provides a task type that the batch needs.
  private var missingSince: Instant?
  private var hasReportedMissingTypes = false
  private var hasReportedUnreachable = false
  /// The last reported reason why tasks cannot run, kept to avoid repeating it.
  private var reportedDetail: String?
  /// The codes of the batch's warnings that were already shown.
  private var reportedWarnings: Set<String> = []
  /// The sleep between two polls, which `wake()` cancels.
  private var sleeper: Task<Void, any Error>?
  /// Set by `wake()`, so that a call during a poll skips the next sleep.
  private var isWoken = false
  /// The reason passed to `stop(because:)`, which `follow` throws after its next poll.
  private var stopReason: String?

  /// - Parameter waitsForDisk: whether an embedded run waits on a full disk instead of ending.
  init(_ client: ClusterClient, _ id: String, _ view: any JobView, waitsForDisk: Bool = true) {
    self.client = client
    self.id = id
    self.view = view
    tracker = ProgressTracker(isEmbedded: client.isEmbedded)
    // A batch on a cluster outlives this command, so only an embedded run must choose between waiting and failing.
    journal = JournalWatch(!client.isEmbedded ? .cluster : waitsForDisk ? .wait : .fail)
  }

  /// Triggers an immediate poll. Call this when the batch has probably ended.
  func wake() {
    isWoken = true
    sleeper?.cancel()
  }

  /// Makes `follow` throw as if the coordinator had paused the batch, unless the batch has already ended.
  func stop(because reason: String) {
    stopReason = reason
    wake()
  }

  /// - Parameter expectsWake: whether the caller will call `wake()` when the batch ends.
  /// - Returns: the batch's final status, both as JSON and parsed.
  func follow(expectsWake: Bool = false) async throws(Failure) -> (JSONValue, BatchStatus) {
    // While following, show the client's connection messages in the view.
    let previousReporter = client.coordinator.outages.onWait
    client.reportOutages(to: view.alert)
    defer {
      client.coordinator.outages.onWait = previousReporter
      view.show(.progressEnded)
    }
    var pollInterval = Self.initialPollInterval
    while true {
      let response = try await client.poll("/batches/\(id)")
      guard let batch = BatchStatus(response) else { throw Failure("the coordinator's response is not a batch") }
      let bar = tracker.bar(for: batch, DownloadMeter.totals, at: MonotonicClock.now, time: WallClock.now)
      let isLogged = !batch.hasEnded && log.isDue(at: MonotonicClock.now, topics: Self.topics(of: batch))
      view.show(.progress(bar, isLogged: isLogged, isHostDown: batch.awaited?.reason == "host_down"))
      if batch.hasEnded { return (response, batch) }
      for warning in batch.warnings.entries where reportedWarnings.insert(warning.code).inserted {
        view.show(.warning(code: warning.code, Table.printable(warning.example)))
      }
      if let stopReason { throw Failure(stopReason, code: Self.stoppedCode) }
      // Remove the node's name from the message, because the node of an embedded run is an implementation detail.
      if let reason = batch.stopReason?.replacing(" (on node \(EmbeddedNode.name))", with: "") {
        throw Failure("stopped: \(Table.printable(reason))", code: Self.stoppedCode)
      }
      if let notice = try journal.check(batch, at: MonotonicClock.now) { view.alert(notice) }
      try checkOutput()
      try await checkUnservable(batch)
      await adviseOnTimeouts(batch)
      if !isWoken { try await sleep(pollInterval) }
      isWoken = false
      pollInterval = min(
        pollInterval * 1.5, expectsWake && !view.drawsProgress ? Self.quietPollInterval : Self.maxPollInterval)
    }
  }

  /// The batch's most frequent error codes and the host that is down, if any. The progress log reports new ones at
  /// once.
  private static func topics(of batch: BatchStatus) -> [String] {
    let downHost = batch.awaited.flatMap { $0.reason == "host_down" ? $0.host : nil }
    return [batch.leadingError?.code, batch.failing?.code, downHost].compactMap(\.self)
  }

  /// Handles a failure to write the output. An embedded run stops, because it would discard every further response. A
  /// batch on a cluster continues, because the cluster keeps the results.
  private func checkOutput() throws(Failure) {
    guard let failure = view.failure, !exchange(&hasReportedOutput, with: true) else { return }
    if client.isEmbedded { throw Failure(failure.description, code: Self.stoppedCode) }
    view.alert("\(failure); the batch continues, and keeps its results")
  }

  /// Reports tasks that no node can run, for example because a name is misspelled or the required node has not joined
  /// yet.
  private func checkUnservable(_ batch: BatchStatus) async throws(Failure) {
    if client.isEmbedded {
      // `unservable` counts the queued tasks that need a task type, tags or a file store that no node has.
      // No other node can join an embedded run, so it stops once only unservable tasks remain.
      guard batch.unservable > 0, let obstacle = await MissingTypes.obstacle(to: batch, client).map(Table.printable)
      else { return }
      if batch.done + batch.unservable == batch.total { throw Failure("stopped: \(obstacle)", code: Self.stoppedCode) }
      if exchange(&reportedDetail, with: obstacle) != obstacle { view.alert(obstacle) }
      return
    }
    if let node = batch.unreachableNodes.first, !exchange(&hasReportedUnreachable, with: true) {
      view.alert(Table.printable("the batch is waiting, and node \(node.name) is unreachable: \(node.cause)"))
    }
    // "where" means that no node has the tags that the tasks require.
    if let detail = batch.detail, batch.waitingFor == "where", exchange(&reportedDetail, with: detail) != detail {
      view.alert("the batch is waiting: \(Table.printable(detail))")
    }
    guard !batch.missingTypes.isEmpty else { return missingSince = nil }
    let since = missingSince ?? MonotonicClock.now
    missingSince = since
    guard MonotonicClock.now - since >= Self.missingTypeReportDelay, !exchange(&hasReportedMissingTypes, with: true)
    else { return }
    await MissingTypes.report(batch.missingTypes, client, say: view.alert)
  }

  /// Suggests a remedy, such as a higher `--timeout`, the first time that timeouts are the batch's most frequent error.
  private func adviseOnTimeouts(_ batch: BatchStatus) async {
    guard [batch.failing?.code, batch.leadingError?.code].contains("timeout"),
      !exchange(&hasCheckedTimeouts, with: true),
      let advice = TimeoutAdvice.text(errors: try? await client.poll("/batches/\(id)/errors"))
    else { return }
    view.alert(advice)
  }

  /// Sleeps in a separate Swift task, so that `wake()` can end the sleep without canceling the caller.
  private func sleep(_ duration: Duration) async throws(Failure) {
    let sleeper = client.loop.spawn { [client] () async throws in try await client.loop.sleep(for: duration) }
    self.sleeper = sleeper
    _ = await sleeper.join()
    if Task.isCancelled { throw Failure("interrupted", status: .interrupted) }
  }
}

/// Decides when to log a progress line if there is no terminal. The interval grows, so that a long batch does not flood
/// the log.
struct ProgressLog {
  static let maxInterval = Duration.seconds(600)
  /// The number of distinct topics (error codes and hosts that are down) after which a new one no longer triggers a
  /// line.
  private static let maxTopics = 20
  /// Nothing is logged during this initial period, because the final summary is enough for a shorter batch.
  private static let quietStart = Duration.seconds(2)

  private let start: Instant
  private var due: Instant
  private var interval = Duration.seconds(10)
  private var loggedTopics: Set<String> = []

  init(from start: Instant) {
    self.start = start
    due = start + interval
  }

  /// Returns whether to log a line now. The first line is due after ten seconds, and the interval then doubles up to
  /// `maxInterval`.
  ///
  /// - Parameter topics: the current error codes and the hosts that are down. A new topic makes a line due immediately.
  mutating func isDue(at now: Instant, topics: [String] = []) -> Bool {
    let previousCount = loggedTopics.count
    if now - start >= Self.quietStart, previousCount < Self.maxTopics { loggedTopics.formUnion(topics) }
    guard now >= due else { return loggedTopics.count > previousCount }
    interval = min(interval * 2, Self.maxInterval)
    due = now + interval
    return true
  }
}
