internal import Messages
internal import Net

/// The rate-limit key, limit and priority that a task was submitted with. Tasks with the same key share a limit.
struct TaskPolicy: Sendable {
  /// The custom key if there is one, or else `host`. Nil if the task has neither.
  let key: TaskKey?
  /// The host of the task's first request, if known.
  let host: TaskKey?
  /// Whether the task has a `key` field. Only such tasks pause when another task with the same key receives
  /// `Retry-After`.
  let isKeyed: Bool
  /// Whether the `key` field is a custom string, rather than `@host`, which means the task's host.
  let hasCustomKey: Bool
  let limit: TaskLimit
  let priority: Int8

  init(key: String?, host: TaskKey?, limit: TaskLimit?, priority: Int8) {
    let custom = key.flatMap { $0 == "@host" ? nil : TaskKey($0.utf8) }
    self.key = custom ?? host
    self.host = host
    isKeyed = key != nil
    hasCustomKey = custom != nil
    self.limit = limit ?? TaskLimit()
    self.priority = priority
  }
}

extension TaskKey {
  /// Creates the key for the host of a normalized `host:port`. It equals the key for the host name that the HTTP client
  /// passes to `RequestGate`.
  init(authority: String) {
    var authority = authority
    self = authority.withUTF8 { bytes in
      let host = bytes[..<(bytes.lastIndex(of: UInt8(ascii: ":")) ?? bytes.endIndex)]
      return TaskKey(hostBytes: host.first == UInt8(ascii: "[") ? host.dropFirst().dropLast() : host)
    }
  }

  /// The key of a host as a user wrote it, for example in Unicode or in brackets.
  init?(writtenHost host: String) {
    guard let url = try? WebURL("http://\(host)/") else { return nil }
    self.init(authority: url.authority)
  }
}
