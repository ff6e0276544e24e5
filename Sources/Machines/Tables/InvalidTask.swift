import Batch
import JSON
import Messages

/// The task that replaces an invalid line under `--skip-invalid`, so that the line has an `error` result.
enum InvalidTask {
  static func make(_ message: String, id: JSONValue?, meta: JSONValue?) -> JSONValue {
    // The line may be invalid because it is too long, and its replacement must not be.
    let id = id.flatMap { $0.kind == .string && $0.bytes.count <= TaskLimits.maxBytes / 8 ? $0 : nil }
    let meta = meta.flatMap { $0.bytes.count <= TaskLimits.maxBytes / 2 ? $0 : nil }
    // `SecretPlaceholder.escaped` keeps text that is copied from the line from being read as a secret reference.
    return .object { task in
      task.member("task", "fail")
      task.member("id", ifPresent: id.map(SecretPlaceholder.escaped))
      task.object("args") { args in
        args.member("code", "bad_arguments")
        args.member("message", SecretPlaceholder.escaped(String(message.prefix(1_024))))
      }
      task.member("attempts", 1)
      // The task needs its own rate limit key, because a batch-wide key of "@host" would reject a task that has no URL.
      task.member("key", "invalid")
      task.member("meta", ifPresent: meta.map(SecretPlaceholder.escaped))
    }
  }
}
