internal import Messages
internal import Net

/// The key, limit and priority in a task's line.
struct TaskPolicy: Sendable {
  /// The custom key, or else the first host; nil if the task has neither.
  let key: TaskKey?
  /// The host of its first request, if that is known.
  let host: TaskKey?
  /// Whether the line has a `key`. Only such tasks obey each other's `Retry-After`.
  let isKeyed: Bool
  let hasCustomKey: Bool
  let limit: TaskLimit
  let priority: Int8

  init(key: String?, host: TaskKey?, limit: TaskLimit?, priority: Int8) {
    let custom = key.flatMap { $0 == "@host" ? nil : TaskKey($0.utf8) }
    (self.key, self.host, isKeyed, hasCustomKey) = (custom ?? host, host, key != nil, custom != nil)
    (self.limit, self.priority) = (limit ?? TaskLimit(), priority)
  }
}

extension TaskKey {
  /// The key of the host in a normalized `host:port`, as `RequestGate` names it.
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
