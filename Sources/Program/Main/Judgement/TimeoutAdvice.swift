import JSON

/// Suggests raising `--timeout` when attempts time out. If a single node is the likelier cause, it gives advice about
/// that node instead.
enum TimeoutAdvice {
  /// - Parameter errors: the response to `GET /batches/{id}/errors`.
  static func text(errors: JSONValue?) -> String? {
    // `groups` has the final failures, and `failing` the failed attempts that are being retried.
    let causes = FailureCause.all(in: errors?["groups"]) + FailureCause.all(in: errors?["failing"])
    // A longer attempt timeout does not help if the task's overall deadline expired or the host accepted no connection.
    let cause = causes.first {
      $0.code == "timeout" && $0.message.contains("timeout_s") && !$0.message.contains("no connection was made")
    }
    if let advice = cause?.nodeAdvice(retrying: nil) { return advice }
    return cause.map { "\($0.text): if responses take that long, raise --timeout SECONDS (timeout_s in a task)" }
  }
}
