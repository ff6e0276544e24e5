import JSON
package import Messages

/// The host and port of a task's first request.
package struct HostAddress: Hashable, Sendable {
  /// The hash of the host name. The same key is used for `"key":"@host"` and for limits that are changed by host name.
  package let key: TaskKey
  /// Nodes limit their connections to a host separately for each port.
  package let port: UInt16

  package init(key: TaskKey, port: UInt16) {
    self.key = key
    self.port = port
  }

  /// Returns nil if the URL's host is not known yet.
  init?(url: JSONValue) {
    // Try the raw bytes first, because decoding the string would cost more than reading all the task's other fields.
    guard url.kind == .string,
      let address = Self.parse(url.bytes.dropFirst().dropLast()) ?? url.string.flatMap(Self.decode)
    else { return nil }
    self = address
  }

  private static func decode(_ url: String) -> HostAddress? {
    URLDestination(url).map { HostAddress(key: TaskKey($0.name.utf8), port: $0.port) }
  }

  /// Parses the raw contents of a JSON string. Returns nil if the host is not ASCII, or if the URL's authority contains
  /// a JSON escape.
  private static func parse(_ url: ArraySlice<UInt8>) -> HostAddress? {
    guard let destination = URLDestination(url), url[destination.endIndex...].first != UInt8(ascii: "\\"),
      destination.host.allSatisfy({ $0 < 0x80 })
    else { return nil }
    return HostAddress(
      // Hash the host name in lower case.
      key: TaskKey(destination.host.lazy.map { (0x41...0x5a).contains($0) ? $0 | 0x20 : $0 }), port: destination.port)
  }
}

/// The key that a task declares, and the host that it sends requests to. Tasks with the same key share a rate limit and
/// a preferred node. With `"key":"@host"`, the key and the host are the same.
package struct TaskTarget: Equatable, Sendable {
  package static let none = TaskTarget(key: nil, host: nil)

  // Zero means "none". Optionals would double the size of a value that is stored for every host of a batch.
  private let keyHash: UInt64
  private let hostHash: UInt64

  package init(key: TaskKey?, host: TaskKey?) {
    keyHash = key?.hash ?? 0
    hostHash = host?.hash ?? 0
  }

  package var key: TaskKey? { keyHash == 0 ? nil : TaskKey(hash: keyHash) }
  package var host: TaskKey? { hostHash == 0 ? nil : TaskKey(hash: hostHash) }
  var hasCustomKey: Bool { keyHash != 0 && keyHash != hostHash }
  /// The key by which the task is rate-limited, routed and listed: its declared key, or else its host.
  package var effectiveKey: TaskKey? { key ?? host }
}
