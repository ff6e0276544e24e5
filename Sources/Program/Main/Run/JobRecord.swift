import JSON

/// What `OUTPUT.ignareo/job.json` says of a job. Each run of its tasks, the first or a `--retry-failed`, is a round.
struct JobRecord: Equatable, Sendable {
  static let format = 1

  /// `JobTasks.identity`.
  var input: String
  var isRepeatable: Bool
  /// As `--coordinator` takes it; nil for an embedded run.
  var coordinator: String?
  /// From 0.
  var round = 0
  /// RFC 3339.
  var startedAt: String
  /// Chosen before the batch is submitted, so that a run that is killed meanwhile does not submit it twice.
  var idempotencyKey: String
  var batch: String?
  /// As JSON.
  var limit: String
  /// How many tasks of all rounds did not succeed; nil until the round has finished.
  var failed: Int?
  /// `EarlierResults.succeeded`, while some tasks have failed.
  var succeeded: String?
  /// Set once results have added tasks: the round whose journal has them. Later rounds use that journal too.
  var grownInRound: Int?
  /// The batch whose failed tasks this round reruns, in a job that has grown.
  var retryOf: String?

  /// What a command does about an earlier run.
  enum Step: Equatable {
    case start, resume, retryFailed
    /// It has finished, and repeating it could repeat effects, or there is nothing to retry.
    case sendNothing
    case refuse(String)
  }

  private var place: String { coordinator.map { "with --coordinator \($0)" } ?? "without --coordinator" }

  func next(input: String, isRepeatable: Bool, coordinator: String?, retriesFailed: Bool) -> Step {
    guard let failed else {
      guard input == self.input else {
        return .refuse(
          "the tasks differ from those of the run that started at \(startedAt) and has not finished. "
            + "Resume it with the same input and flags, or discard it with --fresh")
      }
      guard CoordinatorGroup.overlap(coordinator, self.coordinator) else {
        return .refuse("an unfinished run was started \(place). Resume it that way, or discard it with --fresh")
      }
      return .resume
    }
    if retriesFailed, failed > 0 {
      guard grownInRound != nil else { return .retryFailed }
      guard input == self.input else {
        return .refuse(
          "results have added tasks to this job, so --retry-failed needs the same input and flags; --fresh starts over")
      }
      guard CoordinatorGroup.overlap(coordinator, self.coordinator) else {
        return .refuse("the job ran \(place), which is where its tasks are. Retry it that way, or use --fresh")
      }
      return .retryFailed
    }
    if input == self.input { return self.isRepeatable && !retriesFailed ? .start : .sendNothing }
    if !retriesFailed, self.isRepeatable || isRepeatable { return .start }
    return .refuse(
      "the tasks differ from those of the job that started at \(startedAt), whose requests may be among them. "
        + "--fresh sends all of them; --retry-failed sends corrected rows; new rows go into a job with another --output"
    )
  }
}

extension JobRecord {
  /// Nil unless it has this format.
  init?(_ json: JSONValue) {
    guard json["format"]?.int == Self.format, let input = json["input"]?.string, let round = json["round"]?.int,
      let startedAt = json["started_at"]?.string, let key = json["idempotency_key"]?.string
    else { return nil }
    self.init(
      input: input, isRepeatable: json["repeatable"]?.bool ?? false, coordinator: json["coordinator"]?.string,
      round: round, startedAt: startedAt, idempotencyKey: key, batch: json["batch"]?.string,
      limit: json["limit"]?.text ?? "null", failed: json["failed"]?.int, succeeded: json["succeeded"]?.string,
      grownInRound: json["grown_in_round"]?.int, retryOf: json["retry_of"]?.string)
  }

  var json: JSONValue {
    .object {
      $0.member("format", Self.format)
      $0.member("input", input)
      $0.member("repeatable", isRepeatable)
      $0.member("coordinator", ifPresent: coordinator)
      $0.member("round", round)
      $0.member("started_at", startedAt)
      $0.member("idempotency_key", idempotencyKey)
      $0.member("batch", ifPresent: batch)
      $0.member("limit", raw: Array(limit.utf8)[...])
      if let failed { $0.member("failed", failed) }
      $0.member("succeeded", ifPresent: succeeded)
      $0.member("grown_in_round", ifPresent: grownInRound)
      $0.member("retry_of", ifPresent: retryOf)
    }
  }
}
