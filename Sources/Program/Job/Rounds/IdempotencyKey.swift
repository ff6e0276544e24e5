import Clockwork
import Fetch
import JSON

/// The idempotency key for one row of a job. It is derived from a seed, and formatted as a version 4 UUID because some
/// API providers accept nothing else.
struct IdempotencyKey {
  let text: String

  init(seed: String) {
    // Set the UUID's version (4) and variant (binary 10) bits.
    let high = Digest("high " + seed).bits & ~0xf000 | 0x4000
    let low = Digest(String(seed.reversed())).bits >> 2 | 1 << 63
    let hex = String(high, radix: 16) + String(low, radix: 16)
    var digits = Array(String(repeating: "0", count: 32 - hex.count) + hex)
    for index in [20, 16, 12, 8] { digits.insert("-", at: index) }
    text = String(digits)
  }

  /// Returns the task with this key in `header`, marked as repeatable.
  ///
  /// - Parameter expires: whether to give the task a deadline within the key's lifetime. Without one, a cluster would
  ///   retry after an outage of any length.
  func added(to original: JSONValue, header: String, expires: Bool) -> JSONValue {
    guard FetchKind(task: original) == .http, let args = original["args"] else { return original }
    // Remove the header first, so that it is appended last. Among header names that differ only in case, the last one
    // wins.
    let headers = (args["headers"] ?? .null).setting(header, to: nil).setting(header, to: .string(text))
    let task = original.setting("args", to: args.setting("headers", to: headers)).setting("repeatable", to: .bool(true))
    guard expires else { return task }
    let window = JobDescription.idempotencyWindow.inSeconds
    return task.setting("deadline_s", to: .double(min(window, task["deadline_s"]?.double ?? window)))
  }
}
