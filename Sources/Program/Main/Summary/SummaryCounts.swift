import JSON

/// The counts of `GET /batches/{id}/summary`, ready to be shown:
/// `{"by":"value.status","counts":{"200":12},"errors":{"timeout":{"count":3,"example":{a result}}}}`.
struct SummaryCounts {
  /// The errors or warnings that have the same code.
  struct Group {
    let code: String
    let count: Int
    /// The task and the message of one such error.
    let example: String
  }

  /// Each value of the `--summary-by` field, with its count.
  private(set) var values: [(String, Int)] = []
  private(set) var errors: [Group] = []

  /// The number of possibly transient errors in tasks that are safe to resend.
  private(set) var worthRetrying = 0
  /// The number of errors in tasks that had attempts left, but were not retried because they may have been executed.
  private(set) var notRepeatable = 0

  init(_ summary: JSONValue) {
    summary["counts"]?.forEachMember { text, count in
      if let count = count.int { values.append((text.string, count)) }
    }
    summary["errors"]?.forEachMember { code, entry in
      guard let count = entry["count"]?.int else { return }
      // Split only `http_status` errors by status. Other errors, such as an oversized page, have a status that is not
      // their cause.
      let statuses = code == "http_status" ? entry["statuses"]?.members ?? [] : []
      var remaining = count
      for (status, entry) in statuses.map({ ($0.key.string, $0.value) }) {
        let count = entry["count"]?.int ?? 0
        errors.append(Group(code: "\(code.string) \(status)", count: count, example: Self.example(entry["example"])))
        remaining -= count
      }
      if remaining > 0 {
        errors.append(Group(code: code.string, count: remaining, example: Self.example(entry["example"])))
      }
      worthRetrying += entry["worth_retrying"]?.int ?? 0
      notRepeatable += entry["not_repeatable"]?.int ?? 0
    }
    // Most frequent first, then by code.
    errors.sort { ($1.count, $0.code) < ($0.count, $1.code) }
  }

  private static func example(_ value: JSONValue?) -> String {
    guard let value else { return "" }
    let taskLabel = value["id"]?.string ?? value["index"]?.int.map { "task \($0)" }
    let message = value["error"]?["message"]?.string ?? value["message"]?.string ?? ""
    return taskLabel.map { "\($0): \(message)" } ?? message
  }
}
