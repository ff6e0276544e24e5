import Clockwork
import JSON
import Loop
import Messages

/// Asks how far a batch is until it has ended, and draws that in place where standard error is a terminal.
///
/// Guarded by: the loop's thread, on which the command runs.
final class ProgressFollower: @unchecked Sendable {
  /// A small batch is over at once, a large one is asked about a few times a second.
  private static let firstPause = Duration.milliseconds(20)
  private static let longestPause = Duration.milliseconds(250)
  /// Where nothing is drawn and `wake()` announces the end, polls only feed the log.
  private static let quietPause = Duration.seconds(1)
  /// A node that has just been started may have the type that a batch waits for.
  private static let typesMayCome = Duration.seconds(2)

  /// The code of the `Failure` for a batch that the coordinator has paused.
  static let stopped = "batch_stopped"

  private let client: ClusterClient
  private let id: String
  private let draws: Bool
  private var line = LiveLine()
  private var log = ProgressLog(from: MonotonicClock.now)
  /// When it was first seen that no node has a type of the batch's tasks.
  private var missingSince: Instant?
  private var hasToldMissing = false
  private var toldDetail: String?
  private var reportedWarnings: Set<String> = []
  private var sleeper: Task<Void, any Error>?
  private var isWoken = false

  init(_ client: ClusterClient, _ id: String, draws: Bool = Terminal.errorIsTerminal) {
    (self.client, self.id, self.draws) = (client, id, draws)
  }

  /// The batch has probably ended: polls at once.
  func wake() {
    isWoken = true
    sleeper?.cancel()
  }

  /// - Parameter expectsWake: the caller calls `wake()` at the batch's end.
  /// - Returns: the batch as it ended, as bytes and as values.
  func follow(expectsWake: Bool = false) async throws(Failure) -> (JSONValue, BatchStatus) {
    let notify = exchange(&client.group.notify, with: say)
    defer {
      client.group.notify = notify
      draw(nil)
    }
    var pause = Self.firstPause
    while true {
      let answer = try await client.poll("/batches/\(id)")
      guard let batch = BatchStatus(answer) else { throw Failure("the coordinator's response is not a batch") }
      let bar = ProgressBar(batch)
      draw(bar.line(width: Terminal.columns))
      if !draws, !batch.hasEnded, log.isDue(at: MonotonicClock.now) {
        Terminal.say("\(WallClock.now.rfc3339) \(bar.words)")
      }
      if batch.hasEnded { return (answer, batch) }
      for warning in batch.warnings.entries where reportedWarnings.insert(warning.code).inserted {
        say("warning: \(Table.printable(warning.example))")
      }
      if let reason = batch.stopReason { throw Failure("stopped: \(Table.printable(reason))", code: Self.stopped) }
      await tellMissing(batch.missingTypes)
      if let detail = batch.detail, batch.waitingFor == "where", exchange(&toldDetail, with: detail) != detail {
        say("the batch is waiting: \(Table.printable(detail))")
      }
      if !isWoken { try await sleep(pause) }
      isWoken = false
      pause = min(pause * 1.5, expectsWake && !draws ? Self.quietPause : Self.longestPause)
    }
  }

  /// Says once that the batch waits for a type that no node has: its name may be misspelt, or its node yet to come.
  private func tellMissing(_ types: [String]) async {
    guard !types.isEmpty else { return missingSince = nil }
    guard !hasToldMissing else { return }
    let since = missingSince ?? MonotonicClock.now
    missingSince = since
    guard MonotonicClock.now - since >= Self.typesMayCome else { return }
    hasToldMissing = true
    await MissingTypes.tell(types, client, say: say)
  }

  private func sleep(_ pause: Duration) async throws(Failure) {
    let sleeper = client.loop.spawn { [client] () async throws in try await client.loop.sleep(for: pause) }
    self.sleeper = sleeper
    await withTaskCancellationHandler {
      _ = await sleeper.result
    } onCancel: {
      sleeper.cancel()
    }
    if Task.isCancelled { throw Failure("interrupted", status: .interrupted) }
  }

  private func say(_ text: String) {
    draw(nil)
    Terminal.say(text)
  }

  /// nil takes the line away.
  private func draw(_ text: String?) {
    guard draws else { return }
    let width = Terminal.columns
    Terminal.draw(text.map { line.redraw($0, width: width) } ?? line.erase(width: width))
  }
}

/// When a log is told how far a batch is, where there is no terminal: seldom enough that a day's batch fills no page.
struct ProgressLog {
  static let longestGap = Duration.seconds(600)

  private var due: Instant
  private var gap = Duration.seconds(10)

  init(from start: Instant) { due = start + gap }

  /// After ten seconds, then each time that twice as long has passed.
  mutating func isDue(at now: Instant) -> Bool {
    guard now >= due else { return false }
    gap = min(gap * 2, Self.longestGap)
    due = now + gap
    return true
  }
}

extension ProgressBar {
  init(_ batch: BatchStatus) {
    self.init(
      total: batch.total, done: batch.done, failed: batch.error + batch.unknown, ratePerSecond: batch.ratePerSecond,
      secondsLeft: batch.secondsLeft, waitingFor: batch.running == 0 ? batch.waitingFor : nil,
      isGrowing: batch.isGrowing)
  }
}
