import Clockwork
import Coordinator
import Flags
import HTTP
import JSON
import Job
import Loop
import Messages
import Net

/// `ignareo retry`, which runs a batch's failed tasks again as a new batch.
extension Command {
  static let retry = Command(
    "retry", "ID", "retries a batch's failed tasks as a new batch, and follows it",
    examples: ["ignareo retry ID", "ignareo retry ID --code timeout --host shop.example"],
    details: """
      Tasks that ended `unknown` may have taken effect: they are retried only with --status unknown.
      If a selected task may have taken effect, such as a POST that got 500, the command asks first. Without a \
      terminal, it sends nothing unless you pass --yes.
      Each task is retried once, however often and with whatever filters you repeat the command, unless you pass \
      --again. If nothing is left, the command follows the batch that retried them. To retry tasks that failed there \
      too, run `ignareo retry` with that batch's id. For a queue's batch, what `ignareo queue NAME retry` has taken \
      counts as retried.
      `ignareo errors ID` shows what failed. Ctrl-C leaves the new batch running.
      Exit status: 0 every task is ok now, 1 a task failed again or there was nothing to retry, 2 --yes is needed.
      """,
    flags: ClusterClient.flags + [
      Flag(
        "status", .list("S"), "statuses to retry: error (default), cancelled (also with --code deadline), unknown",
        env: .read),
      Flag("code", .list("C"), "only tasks whose error has this code, such as timeout", env: .read),
      Flag("host", .list("H"), "only tasks that failed at this host, as `ignareo errors ID` names it", env: .read),
      Flag("again", .boolean, "include tasks that were already retried", env: .read), .yes,
      .batchName.described(as: "the new batch's name (default: the old one's)"),
      .detach.described(as: "print the new batch's id and exit"), .secret,
    ] + OutputChoice.flags + [.failIf]
  ) { flags in
    let plan = try RetryPlan(flags)
    plan.conditions.warnings.forEach(Terminal.say)
    let output = try plan.output.path.map { path throws(UsageError) in try OutputFile(path) }
    return try ClusterClient.run(flags) { client in try await plan.run(client, output) }
  }
}

extension AnyFlag {
  static let yes = Flag("yes", .boolean, "also retry tasks that may have taken effect, without asking", env: .ignored)
}

/// The parsed arguments of `ignareo retry`, and the code that runs the command.
struct RetryPlan: Sendable {
  private let id: BatchID
  /// The query that selects the tasks. `new=true` selects only those that have not been retried yet.
  private let query: String
  private let filter: RetryFilter
  private var options = BatchOptions()
  /// Whether to include tasks that were already retried (`--again`).
  private let includesRetried: Bool
  private let consent: RetryConsent
  private let detach: Bool
  let output: OutputChoice
  /// The `--fail-if` conditions, which determine the exit code.
  let conditions: FailConditions

  init(_ flags: ScannedFlags) throws(UsageError) {
    id = try BatchID(flags)
    options.secrets = try flags[.secret]
    includesRetried = flags.has("again")
    detach = flags.has(.detach)
    consent = RetryConsent(flags, for: "task", errorsCommand: "errors \(id)")
    output = try OutputChoice(flags)
    conditions = try flags[.failIf]
    if detach { try flags.refuse(OutputChoice.flags + [.failIf], "cannot be combined with --detach") }
    filter = try RetryFilter(flags, statuses: ["error", "cancelled", "unknown"])
    options.name = flags.text(.batchName)
    query = (["new=\(!includesRetried)"] + filter.parameters).joined(separator: "&")
  }

  func run(_ client: ClusterClient, _ output: OutputFile?) async throws(Failure) -> ExitCode {
    let response: JSONValue
    // Set if an earlier batch has already retried these tasks.
    var earlierRetry: JSONValue?
    do throws(Failure) { response = try await submit(client) } catch {
      guard !includesRetried, error.code == "nothing_to_retry", let found = try await findEarlierRetry(client) else {
        throw error
      }
      response = found
      earlierRetry = found
    }
    guard let batch = BatchStatus(response) else { throw Failure("the coordinator's response is not a batch") }
    if earlierRetry != nil {
      let isCancelled = batch.state == "cancelled"
      Terminal.say(
        "these tasks were already retried as batch \(batch.id): nothing was sent now. "
          + "`ignareo retry \(batch.id)\(isCancelled ? " --status cancelled" : "")` runs what "
          + "\(isCancelled ? "was left" : "failed") there, and --again all of them")
      // `results_to` names a pool (a stored list of task inputs) that receives a batch's results. Warn if the original
      // batch has one and the retry batch does not.
    } else if response["results_to"] == nil,
      let pool = try? await client.fetchJSON("/batches/\(id)")["results_to"]?.string
    {
      Terminal.say(
        "the pool \(pool), which got the first results, is closed and has items left: these results are not put into it"
      )
    }
    if detach {
      let response = client.wantsJSON ? response.line : batch.id + "\n"
      Terminal.write(response, orSay: "batch \(batch.id) was accepted and keeps running")
      return .success
    }
    if earlierRetry == nil { Terminal.say("batch \(batch.id): \(Quantity.counted(batch.total, "task")) once more") }
    output?.begin()
    let start = MonotonicClock.now
    let (finalJSON, finalStatus) = try await FollowedBatch.awaitEnd(client, batch.id, self.output, output)
    let text =
      if client.wantsJSON {
        finalJSON.line
      } else if earlierRetry != nil {
        BatchCommand.text(finalStatus)
      } else {
        SummaryReport(
          finalStatus, try await client.fetchJSON("/batches/\(batch.id)/summary"), field: nil,
          took: MonotonicClock.now - start
        ).text(width: Terminal.outputColumns)
      }
    if output?.isStandardOutput == true { Terminal.say(text) } else { Terminal.write(text) }
    if let failure = output?.failure { throw Failure(failure) }
    return try await conditions.judge(finalStatus, at: client)
  }

  /// Creates the new batch, and returns its status.
  private func submit(_ client: ClusterClient) async throws(Failure) -> JSONValue {
    var preview = client.request("/batches/\(id)/retryable?\(query)")
    // Disable the timeout, because the coordinator has to read every result of the batch.
    preview.timeout = nil
    return try await consent.retry(previewed: client.fetchJSON(preview)) { safety throws(Failure) in
      let headers: HTTPHeaders = ["Idempotency-Key": ClusterClient.newIdempotencyKey()]
      return try await client.fetchJSON(
        client.post("/batches/\(id)/retry?\(query)&\(safety)", options, headers: headers))
    }
  }

  /// Returns the latest batch that has already retried some of the tasks that this command selects, or nil if there is
  /// none.
  private func findEarlierRetry(_ client: ClusterClient) async throws(Failure) -> JSONValue? {
    for _ in 0..<Self.maxPolls {
      let original = try await client.fetchJSON("/batches/\(id)")
      if let batch = await findEarlierRetry(original, client) { return batch }
      if original["retried_as"] == nil { return nil }
      // Another client may have just requested a retry whose batch does not exist yet, so wait and poll again.
      do { try await client.loop.sleep(for: .milliseconds(200)) } catch {
        throw Failure("interrupted", status: .interrupted)
      }
    }
    return nil
  }

  /// How many times to poll for a retry batch that is still being created.
  private static let maxPolls = 25

  /// Returns the latest of the retry batches listed in `original` (the original batch's status) whose filters overlap
  /// with this command's filters.
  private func findEarlierRetry(_ original: JSONValue, _ client: ClusterClient) async -> JSONValue? {
    for retry in (original["retried_as"]?.elements ?? []).reversed().compactMap(\.string) {
      // The retry batch may have been deleted.
      guard let batch = try? await client.fetchJSON("/batches/\(retry)") else { continue }
      func strings(_ name: String) -> [String] { batch[name]?.elements?.compactMap(\.string) ?? [] }
      // An empty filter matches everything, so it overlaps with any other.
      func areDisjoint(_ wanted: Set<String>, _ theirs: [String]) -> Bool {
        !wanted.isEmpty && !theirs.isEmpty && wanted.isDisjoint(with: theirs)
      }
      let isDisjoint = areDisjoint(filter.statuses, strings("retry_status"))
      if !isDisjoint, !areDisjoint(filter.codes, strings("retry_code")),
        !areDisjoint(filter.hosts, strings("retry_host"))
      {
        return batch
      }
    }
    return nil
  }
}
