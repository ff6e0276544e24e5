import Clockwork
import JSON
import Job
import Loop
import Messages

/// Implements `ignareo submit`: uploads the input, follows the batch until it ends, and prints a summary.
///
/// Guarded by: the loop's thread, on which the command runs.
final class Submit: @unchecked Sendable {
  private let plan: SubmitPlan
  private let client: ClusterClient
  private let input: InputFile
  private let output: OutputFile?
  private let preflight: Preflight

  init(_ plan: SubmitPlan, _ client: ClusterClient, _ input: InputFile, _ output: OutputFile?) {
    self.plan = plan
    self.client = client
    self.input = input
    self.output = output
    preflight = Preflight(plan, isForCluster: true)
  }

  func run() async throws(Failure) -> ExitCode {
    plan.conditions.warnings.forEach(Terminal.say)
    if let note = plan.request.startNote { Terminal.say(note) }
    let start = MonotonicClock.now
    let (response, isNew) = try await uploadInput()
    if let schedule = plan.schedule { return schedule.report((response, isNew), client) }
    guard let batch = BatchStatus(response) else { throw client.notACoordinator }
    output?.begin()
    if !isNew { Terminal.say(Self.existingBatchMessage(batch)) }
    if let count = response["duplicates"]?.int { Terminal.say(Self.message(duplicates: count)) }
    if plan.detach {
      await MissingTypes.report(batch.missingTypes, client)
      let response = plan.wantsJSON ? response.line : batch.id + "\n"
      Terminal.write(response, orSay: "batch \(batch.id) was accepted and continues")
      return .success
    }
    if isNew {
      // In a log, a timestamp distinguishes one run from another.
      let time = Terminal.errorIsTerminal ? "" : ", submitted \(WallClock.now.rfc3339)"
      Terminal.say("batch \(batch.id): \(Quantity.counted(batch.total, "task"))\(time)")
    }
    do throws(Failure) {
      let (last, ended) = try await FollowedBatch.awaitEnd(client, batch.id, plan.output, output)
      return try await report(last, ended, took: isNew ? MonotonicClock.now - start : nil)
    } catch {
      if Task.isCancelled {
        throw Failure(Self.stillRunningMessage(batch.id, client.connectionFlags), status: .interrupted)
      }
      if error.status == .unreachable {
        throw Failure("\(error)\n\(Self.stillRunningMessage(batch.id, client.connectionFlags))", status: .unreachable)
      }
      guard error.code == ProgressFollower.stoppedCode else { throw error }
      let secrets = plan.secrets.names.map { " --secret \($0)" }.joined()
      throw Failure(
        "\(error)\nThe batch is paused. Fix the cause, then: "
          + "ignareo resume \(batch.id)\(secrets)\(client.connectionFlags)"
      )
    }
  }

  private func uploadInput() async throws(Failure) -> Upload.Response {
    do throws(Failure) {
      return try await Upload(client, plan.submission(preflight)).send(input)
    } catch {
      guard Task.isCancelled else { throw error }
      throw Failure("interrupted before the coordinator had confirmed the batch", status: .interrupted)
    }
  }

  /// - Parameter took: the elapsed time, or nil if the batch was created before this command started.
  private func report(_ response: JSONValue, _ batch: BatchStatus, took: Duration?) async throws(Failure) -> ExitCode {
    var batch = batch
    batch.outputWarnings.add(preflight.warnings)
    let report = try await BatchConclusion(
      printing: response, batch, took: took, plan, client, hasResultsOnStandardOutput: output?.isStandardOutput == true)
    let secrets = plan.secrets.names.map { " --secret \($0)" }.joined()
    let mayRetry = report.counts.worthRetrying > 0 && report.counts.notRepeatable == 0
    if let next = Self.nextStep(batch, client.connectionFlags, retryFlags: mayRetry ? secrets : nil) {
      Terminal.say(next)
    }
    if let failure = output?.failure { throw Failure(failure) }
    // `take` lists the pools (named collections of values) from which the batch builds its tasks.
    if batch.total == 0, let pools = response["take"]?.elements?.compactMap(\.string), let first = pools.first {
      Terminal.say(
        "no task was created: \(pools.joined(separator: " or ")) is closed and has no item left. "
          + "`ignareo pool \(first)` shows its state, and `ignareo pool \(first) drop` resets it")
    }
    return plan.conditions.judge(report.batch)
  }

  /// The message about duplicate tasks. A once key is a task's deduplication key within its batch.
  static func message(duplicates count: Int) -> String {
    "dropped \(Quantity.counted(count, "task")) whose once key the batch already has"
  }

  /// The message for an idempotency key that was used before.
  static func existingBatchMessage(_ batch: BatchStatus) -> String {
    let time = batch.createdAt.map { " (created \($0))" } ?? ""
    return "this idempotency key was used before: batch \(batch.id) with \(Quantity.counted(batch.total, "task")) "
      + "exists\(time), and nothing was sent twice"
  }

  /// Suggests the command to run for failed or unknown tasks. Returns nil if there are none.
  ///
  /// - Parameters:
  ///   - flags: the flags that select the same cluster (`ClusterClient.connectionFlags`).
  ///   - retryFlags: the additional flags that a retry needs. Nil if a retry would not help, or would repeat a side
  ///     effect.
  static func nextStep(_ batch: BatchStatus, _ flags: String, retryFlags: String? = "") -> String? {
    if batch.error > 0 {
      let retry = retryFlags.map { ", `ignareo retry \(batch.id)\($0)\(flags)` runs it again" } ?? ""
      return "`ignareo errors \(batch.id)\(flags)` shows what failed\(retry)"
    }
    guard batch.unknown > 0 else { return nil }
    return "`ignareo results \(batch.id) --status unknown\(flags)` shows what may or may not have taken effect"
  }

  /// The message for a user who has stopped following a batch that is still running.
  static func stillRunningMessage(_ id: String, _ flags: String) -> String {
    """
    the batch continues without this command
      follow it:  ignareo results \(id) --follow\(flags)
      inspect it: ignareo batch \(id)\(flags)
      cancel it:  ignareo cancel \(id)\(flags)
    """
  }
}
