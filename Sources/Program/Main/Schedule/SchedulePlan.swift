import Coordinator
import Cron
import Flags
import IgnareoClient
import JSON
import Job
import Messages

extension AnyFlag {
  static let schedule = Flag(
    "schedule", .value("NAME"), "let the coordinator submit the batch at each tick of --cron or --every, and exit",
    group: .schedules, rank: 1, env: .ignored)
  static let cron = Flag(
    "cron", .value("EXPRESSION", parse: SchedulePlan.expression),
    "the ticks, as in a crontab: '0 3 * * *' is 03:00 every day",
    group: .schedules, rank: 2, env: .ignored)
  static let timeZone = Flag(
    "time-zone", .value("ZONE"), "the time zone of --cron, such as Europe/Berlin (default UTC)", group: .schedules,
    rank: 3, env: .ignored)
  static let every = Flag(
    "every", .duration, "the interval between ticks, such as 10min; at least a minute", group: .schedules, rank: 4,
    env: .ignored)
  static let catchUp = Flag(
    "catch-up", .duration, "how late a run may still start (default 1h)", group: .schedules, rank: 5, env: .ignored)
  static let overlap = Flag(
    "overlap", .boolean, "start a run even if an earlier one is unfinished", group: .schedules, rank: 6, env: .ignored)
}

/// The flags with which `submit` and `crawl` store their batch as a schedule, instead of submitting it.
struct SchedulePlan: Sendable {
  static let flags: [AnyFlag] = [.schedule] + timingFlags
  private static let timingFlags: [AnyFlag] = [.cron, .timeZone, .every, .catchUp, .overlap]

  /// The flags that cannot be used, with the reason.
  private static let conflicts: [(flags: [AnyFlag], reason: String)] = [
    (
      OutputChoice.flags + [.failIf, .summaryBy, .events, .resume, .stopAfterFailures, .checkLinks, .report, .skipped],
      "needs a command that follows each run"
    ),
    ([.login, .cache, .offline, .onlyNew, .retryFailed, .resend, .idempotencyHeader], "needs a command at each run"),
    ([.at, .idempotencyKey], "would be the same for all runs"),
    ([.open, .resultsTo], "is not available to the runs of a schedule"),
  ]

  /// The coordinator allows 1 MiB. Each `{{$tick}}` is nearly three times as long while the input is read.
  static let maxInputBytes = 3 << 20

  static func tooLarge(_ input: String) -> Failure {
    Failure(
      "the tasks of \(input) exceed the 1 MiB of a schedule; split them, or submit them from cron", status: .usage)
  }

  let name: String
  /// The body of the request, without `batch`.
  private let timing: JSONValue

  var path: String { "/schedules/\(name)" }

  /// Returns nil without `--schedule`.
  init?(_ flags: ScannedFlags) throws(UsageError) {
    guard let name = flags.text(.schedule) else {
      try flags.refuse(Self.timingFlags, "needs --schedule NAME")
      return nil
    }
    self.name = try PoolPlan.checked(name: name, of: "schedule", origin: "flag --schedule")
    let cron = try flags[.cron]
    let interval = try Self.seconds(.every, in: Timing.intervalRange, "1min to 366d", flags)
    let catchUp = try Self.seconds(.catchUp, in: Trigger.catchUpRange, "1min to 24h", flags)
    guard (cron == nil) != (interval == nil) else {
      throw flags.error(.schedule, "needs either --cron, such as '0 3 * * *', or --every, such as 10min")
    }
    if cron == nil { try flags.refuse([.timeZone], "needs --cron, because --every is counted from the epoch") }
    timing = .object {
      $0.member("cron", ifPresent: cron)
      $0.member("time_zone", ifPresent: flags.text(.timeZone))
      $0.member("every_s", ifPresent: interval)
      $0.member("catch_up_s", ifPresent: catchUp)
      if flags.has(.overlap) { $0.member("overlap", "allow") }
    }
  }

  /// Call this before other flags are read, whose errors would suggest fixes that a schedule refuses too.
  static func refuseConflicts(_ flags: ScannedFlags) throws(UsageError) {
    for (conflicting, reason) in conflicts where flags.has(.schedule) {
      try flags.refuse(conflicting, "\(reason); leave it out, or start the command from cron instead of --schedule")
    }
  }

  fileprivate static func expression(_ text: String) throws(UsageError) -> String {
    do { return try CronExpression(text).text } catch { throw UsageError(Table.printable(error.message)) }
  }

  private static func seconds(
    _ flag: Flag<Duration?>, in range: ClosedRange<Int>, _ limits: String, _ flags: ScannedFlags
  )
    throws(UsageError) -> Int?
  {
    guard let duration = try flags[flag] else { return nil }
    let (seconds, fraction) = duration.components
    guard fraction == 0, range.contains(Int(seconds)) else {
      throw flags.error(flag, "must be from \(limits), in whole seconds; a number without a unit is seconds")
    }
    return Int(seconds)
  }

  // MARK: Storing

  /// Creates or changes the schedule.
  ///
  /// - Parameter document: the body that `POST /batches` would have had. It overrules `options`, as it would there.
  func store(_ document: JSONValue, _ options: BatchOptions, _ client: ClusterClient) async throws(Failure)
    -> Upload.Response
  {
    let batch = options.applied(to: JSONValue(trusted: SampleTick.removed(from: document.bytes)))
    let request = client.request(path, method: "PUT", json: timing.setting("batch", to: batch))
    let response = try await client.send(request)
    // A run would wait for such a node, and block all later ones.
    let types = (batch["tasks"]?.elements ?? []).compactMap { ($0["task"] ?? batch["defaults"]?["task"])?.string }
    await MissingTypes.report(Set(types).sorted(), client, hasBatch: false)
    return (try client.json(response), response.status == 201)
  }

  /// Prints the coordinator's response to `store`.
  func report(_ response: Upload.Response, _ client: ClusterClient) -> ExitCode {
    client.print(response.document, as: ScheduleText.details(response.document))
    Terminal.say(
      "schedule \(name) \(response.isNew ? "is created" : "existed, and now has this batch and timing"); "
        + "`ignareo schedule \(name)\(client.connectionFlags)` lists its runs")
    return .success
  }
}
