import JSON

/// Suggests `--timeout` when attempts run out of time, unless one node is the likelier cause.
enum TimeoutAdvice {
  /// - Parameter errors: the response to `GET /batches/{id}/errors`.
  static func text(errors: JSONValue?) -> String? {
    let causes = FailureCause.all(in: errors?["groups"]) + FailureCause.all(in: errors?["failing"])
    // More time helps neither against a deadline nor against a host that accepts no connection.
    let cause = causes.first {
      $0.code == "timeout" && $0.message.contains("timeout_s") && !$0.message.contains("no connection was made")
    }
    if let advice = cause?.nodeAdvice(retrying: nil) { return advice }
    return cause.map { "\($0.text): if responses take that long, raise --timeout SECONDS (timeout_s in a task)" }
  }
}
