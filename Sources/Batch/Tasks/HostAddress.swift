import JSON
package import Messages

/// The host and port of a task's first request.
package struct HostAddress: Hashable, Sendable {
  /// The host's one identity: the key that `"@host"` and a changed limit give it.
  package let key: TaskKey
  /// Nodes limit their connections for each port separately.
  package let port: UInt16

  package init(key: TaskKey, port: UInt16) { (self.key, self.port) = (key, port) }

  /// Nil for a task that is not `http` or `flow`, or whose host is not known yet.
  init?(type: String, args: JSONValue?) {
    switch type {
    case "http":
      guard let url = args?["url"], url.kind == .string else { return nil }
      // Decoding the string would cost more than everything else that is read from a task.
      guard let address = Self.parse(url.bytes.dropFirst().dropLast()) ?? url.string.flatMap(Self.decode) else {
        return nil
      }
      self = address
    case "flow":
      guard let address = FirstURL.url(ofFlow: args).flatMap(Self.decode) else { return nil }
      self = address
    default: return nil
    }
  }

  private static func decode(_ url: String) -> HostAddress? {
    guard let host = FirstURL.host(ofURL: url), let scheme = url.split(separator: ":").first else { return nil }
    let authority = url.utf8.dropFirst(scheme.utf8.count + 3).prefix { !"/?#".utf8.contains($0) }
    let digits = authority.reversed().prefix { (0x30...0x39).contains($0) }.reversed()
    let hasPort = authority.dropLast(digits.count).last == UInt8(ascii: ":")
    return HostAddress(
      key: TaskKey(host.utf8), port: port(hasPort ? Array(digits)[...] : [], schemeEnd: scheme.utf8.last))
  }

  private static func port(_ digits: ArraySlice<UInt8>, schemeEnd: UInt8?) -> UInt16 {
    guard digits.isEmpty else { return digits.reduce(0) { $0 &* 10 &+ UInt16($1 & 15) } }
    return schemeEnd.map { $0 | 0x20 } == UInt8(ascii: "s") ? 443 : 80
  }

  /// Nil unless the scheme and authority are plain ASCII, without escapes, brackets or credentials.
  private static func parse(_ url: ArraySlice<UInt8>) -> HostAddress? {
    guard let colon = url.firstIndex(of: UInt8(ascii: ":")), colon > url.startIndex,
      url[colon...].starts(with: "://".utf8)
    else { return nil }
    var (end, portColon) = (colon + 3, Int?.none)
    scan: while end < url.endIndex {
      switch url[end] {
      case UInt8(ascii: "/"), UInt8(ascii: "?"), UInt8(ascii: "#"): break scan
      case UInt8(ascii: ":"): portColon = portColon ?? end
      case UInt8(ascii: "@"), UInt8(ascii: "\\"), UInt8(ascii: "["), UInt8(ascii: "{"), 0x80...: return nil
      default: break
      }
      end += 1
    }
    let host = url[(colon + 3)..<(portColon ?? end)]
    guard !host.isEmpty else { return nil }
    return HostAddress(
      key: TaskKey(host.lazy.map { (0x41...0x5a).contains($0) ? $0 | 0x20 : $0 }),
      port: port(portColon.map { url[($0 + 1)..<end] } ?? [], schemeEnd: url[colon - 1]))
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
