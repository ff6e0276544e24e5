import Clockwork
import HTTP
import JSON
import Loop
import Net

/// The story of `submit`: the file goes up, the batch is followed, and what it came to is told.
///
/// Guarded by: the loop's thread, on which the command runs.
final class Submit: @unchecked Sendable {
  private let plan: SubmitPlan
  private let client: ClusterClient
  private let input: InputFile
  private let output: OutputFile?

  init(_ plan: SubmitPlan, _ client: ClusterClient, _ input: InputFile, _ output: OutputFile?) {
    (self.plan, self.client, self.input, self.output) = (plan, client, input, output)
  }

  func run() async throws(Failure) -> ExitCode {
    plan.conditions.doubts.forEach(Terminal.say)
    let start = MonotonicClock.now
    let (answer, batch, isNew) = try await accepted()
    output?.begin()
    if !isNew { Terminal.say(Self.isThere(batch)) }
    if plan.detach {
      await MissingTypes.tell(batch.missingTypes, client)
      let answer = plan.wantsJSON ? answer.line : batch.id + "\n"
      Terminal.write(answer, orSay: "batch \(batch.id) was accepted and goes on")
      return .well
    }
    if isNew {
      // In a log, runs must be told apart.
      let time = Terminal.errorIsTerminal ? "" : ", submitted \(WallClock.now.rfc3339)"
      Terminal.say("batch \(batch.id): \(Quantity.counted(batch.total, "task"))\(time)")
    }
    do throws(Failure) {
      let (last, ended) = try await FollowedBatch(client, batch.id).end(plan.output, output)
      try await tell(last, ended, took: isNew ? MonotonicClock.now - start : nil)
      return plan.conditions.judge(ended)
    } catch {
      if Task.isCancelled { throw Failure(Self.goesOn(batch.id, client.sameFlags), status: .interrupted) }
      if error.status == .unreachable {
        throw Failure("\(error)\n\(Self.goesOn(batch.id, client.sameFlags))", status: .unreachable)
      }
      throw error
    }
  }

  private func accepted() async throws(Failure) -> (JSONValue, BatchStatus, isNew: Bool) {
    let upload = Upload(
      client, input, plan.source.order, name: plan.name, idempotencyKey: plan.idempotencyKey, sums: plan.summaryBy,
      to: plan.target)
    let (answer, isNew): Upload.Answer
    do throws(Failure) {
      (answer, isNew) = try await upload.send()
    } catch {
      guard Task.isCancelled else { throw error }
      throw Failure("interrupted before the coordinator had confirmed the batch", status: .interrupted)
    }
    guard let batch = BatchStatus(answer) else {
      throw Failure("\(client.base) answers, but not as a coordinator does: is the URL right?", status: .unreachable)
    }
    return (answer, batch, isNew)
  }

  /// The summary goes to standard output, unless the results are there already.
  /// - Parameter took: nil where the batch had begun before.
  private func tell(_ answer: JSONValue, _ batch: BatchStatus, took: Duration?) async throws(Failure) {
    let by = plan.summaryBy.map { "?by=\(PercentEncoding.encoded($0))" } ?? ""
    // It reads every result, which may be more than a minute's work.
    var request = client.request("/batches/\(batch.id)/summary\(by)")
    request.timeout = nil
    let summary = try await client.ask(request)
    if plan.wantsJSON {
      Terminal.write(SummaryReport.json(answer, summary).line)
    } else {
      let report = SummaryReport(batch, summary, field: plan.summaryBy, took: took)
      let text = report.text(width: Terminal.outputColumns)
      if output?.isStandardOutput == true { Terminal.say(text) } else { Terminal.write(text) }
    }
    if summary["errors"]?["http_status"] != nil {
      let errors = try? await client.ask("/batches/\(batch.id)/errors")
      if let advice = await OverloadAdvice.text(for: batch, errors: errors, client) { Terminal.say(advice) }
    }
    if let next = Self.nextStep(batch, client.sameFlags) { Terminal.say(next) }
    if let failure = output?.failure { throw failure }
    if batch.total == 0, let pools = answer["take"]?.elements?.compactMap(\.string), let first = pools.first {
      Terminal.say(
        "no task was made: \(pools.joined(separator: " or ")) is closed and has no item left. "
          + "`ignareo pool \(first)` tells of one, and `ignareo pool \(first) drop` lets it begin anew")
    }
  }

  /// For a key that was used before.
  static func isThere(_ batch: BatchStatus) -> String {
    let time = batch.createdAt.map { " since \($0)" } ?? ""
    return "this idempotency key was used before: batch \(batch.id) with \(Quantity.counted(batch.total, "task")) is "
      + "there\(time), and nothing was sent twice"
  }

  /// What a person does about tasks that failed; nil where none did.
  /// - Parameter flags: `ClusterClient.sameFlags`.
  static func nextStep(_ batch: BatchStatus, _ flags: String) -> String? {
    if batch.error > 0 {
      return "`ignareo errors \(batch.id)\(flags)` shows what failed, `ignareo retry \(batch.id)\(flags)` runs it again"
    }
    guard batch.unknown > 0 else { return nil }
    return "`ignareo results \(batch.id) --status unknown\(flags)` shows what may have taken effect or not"
  }

  /// What a person needs who has stopped following.
  static func goesOn(_ id: String, _ flags: String) -> String {
    """
    the batch goes on without this command
      follow it:  ignareo results \(id) --follow\(flags)
      look at it: ignareo batch \(id)\(flags)
      cancel it:  ignareo cancel \(id)\(flags)
    """
  }
}
