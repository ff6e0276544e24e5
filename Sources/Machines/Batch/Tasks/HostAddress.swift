import JSON
package import Messages

/// The host and port of a task's first request.
package struct HostAddress: Hashable, Sendable {
  /// The host's one identity: the key that `"@host"` and a changed limit give it.
  package let key: TaskKey
  /// Nodes limit their connections for each port separately.
  package let port: UInt16

  package init(key: TaskKey, port: UInt16) { (self.key, self.port) = (key, port) }

  /// Nil if the URL's host is not known yet.
  init?(url: JSONValue) {
    // Decoding the string would cost more than everything else that is read from a task.
    guard url.kind == .string,
      let address = Self.parse(url.bytes.dropFirst().dropLast()) ?? url.string.flatMap(Self.decode)
    else { return nil }
    self = address
  }

  private static func decode(_ url: String) -> HostAddress? {
    URLDestination(url).map { HostAddress(key: TaskKey($0.name.utf8), port: $0.port) }
  }

  /// Reads the text of a JSON string. Nil unless the host is ASCII and no escape interrupts the authority.
  private static func parse(_ url: ArraySlice<UInt8>) -> HostAddress? {
    guard let destination = URLDestination(url), url[destination.endIndex...].first != UInt8(ascii: "\\"),
      destination.host.allSatisfy({ $0 < 0x80 })
    else { return nil }
    return HostAddress(
      key: TaskKey(destination.host.lazy.map { (0x41...0x5a).contains($0) ? $0 | 0x20 : $0 }), port: destination.port)
  }
}

/// The key that a task declares, and the host that it requests. Under `"key":"@host"` they are the same.
package struct TaskTarget: Equatable, Sendable {
  package static let none = TaskTarget(key: nil, host: nil)

  // Zero means "none". Optionals would double the size of a value that is stored for every host of a batch.
  private let keyHash: UInt64
  private let hostHash: UInt64

  package init(key: TaskKey?, host: TaskKey?) { (keyHash, hostHash) = (key?.hash ?? 0, host?.hash ?? 0) }

  package var key: TaskKey? { keyHash == 0 ? nil : TaskKey(hash: keyHash) }
  package var host: TaskKey? { hostHash == 0 ? nil : TaskKey(hash: hostHash) }
  var hasCustomKey: Bool { keyHash != 0 && keyHash != hostHash }
  /// What the task is limited, routed and listed by.
  package var subject: TaskKey? { key ?? host }
}
