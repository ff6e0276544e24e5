import JSON

/// Suggests `--limit auto` when tasks without a limit get many 429 or 5xx responses.
struct OverloadAdvice {
  private static let minResponses = 5
  private static let minPercentage = 2

  let text: String
  /// The index of one affected task, which is fetched to find out whether the tasks have their own limit.
  private let example: Int

  /// Returns nil if 429 and 5xx responses are rare, or if a limit was set while the batch ran.
  ///
  /// - Parameter errors: the response to `GET /batches/{id}/errors`.
  init?(_ batch: BatchStatus, errors: JSONValue) {
    // `groups` has the final failures, and `failing` the failed attempts that are being retried.
    let causes = (FailureCause.all(in: errors["groups"]) + FailureCause.all(in: errors["failing"])).filter(\.isOverload)
    let count = causes.reduce(0) { $0 + $1.count }
    guard batch.limits.isEmpty, count >= Self.minResponses, count * 100 >= batch.done * Self.minPercentage,
      let example = causes.first?.examples.first
    else { return nil }
    self.example = example
    text =
      "\(Quantity.count(count)) responses were 429 or 5xx, and no limit is set: the site may be overloaded. "
      + "Use `--limit auto` to adapt to its capacity."
  }

  /// Returns the advice, or nil if it does not apply or the example task cannot be fetched.
  static func text(for batch: BatchStatus, errors: JSONValue?, _ client: ClusterClient) async -> String? {
    guard let errors, let advice = OverloadAdvice(batch, errors: errors),
      let task = try? await client.fetchJSON("/batches/\(batch.id)/tasks/\(advice.example)")["task"]
    else { return nil }
    // A task with its own `limit` is already throttled, so the advice would be wrong.
    return task["limit"]?.kind == .object ? nil : advice.text
  }
}
