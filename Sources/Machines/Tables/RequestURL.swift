import Fetch
import HTTP
import JSON
import Messages

/// Validates the URL of an `http` task before the task is submitted.
enum RequestURL {
  /// Returns the reason why a node would reject the task's URL; nil if the URL is valid or the task is not `http`.
  static func problem(of task: JSONValue) -> String? {
    guard FetchKind(task: task) == .http, let value = task["args"]?["url"] else { return nil }
    if value.kind == .string, isPlain(value.bytes.dropFirst().dropLast()) { return nil }
    guard let url = value.string.map({ Array($0.utf8) }) else { return "the URL is not a string" }
    guard !Whitespace.isBlank(url[...]) else { return "the URL is empty" }
    // A URL that refers to a secret cannot be checked here, because only the node fills in the secret.
    guard SecretPlaceholder.occurrences(in: url[...]) == 0 else { return nil }
    return invalidReason(url).map { "\(URLLine.quoted(url[...])) is not a valid URL: \($0)" }
  }

  /// Returns the reason why the URL is invalid, or nil if it is acceptable.
  private static func invalidReason(_ url: [UInt8]) -> String? {
    do throws(URLParseError) {
      let parsed = try ParsedURL(request: url)
      // The template `http://{{1}}/` with a cell that already has a scheme gives a URL whose host parses as `http`.
      if ["http", "https"].contains(parsed.host), parsed.pathBytes.starts(with: "//".utf8) {
        return "it has two schemes"
      }
    } catch {
      // An invalid host name is not an input error. Like a host that does not exist, it fails only its own task.
      guard error.isInvalidHost else { return error.text }
    }
    guard let host = URLAuthority(ofURL: Whitespace.trimmed(url[...]))?.host, !host.isEmpty, !URLLine.isHost(host)
    else {
      return nil
    }
    return "its host contains a space or a separator"
  }

  /// Whether the URL is certainly valid, has no credentials, and needs no escaping in JSON. Most URLs are plain, and
  /// this check allocates nothing.
  static func isPlain(_ url: ArraySlice<UInt8>) -> Bool {
    let start = url.has("https://", at: url.startIndex) ? 8 : url.has("http://", at: url.startIndex) ? 7 : 0
    let bytes = url.span
    guard start > 0, bytes.count <= 8_192 else { return false }
    var index = start
    while index < bytes.count, isHostByte(bytes[index]) { index += 1 }
    guard index > start else { return false }
    if index < bytes.count, bytes[index] == UInt8(ascii: ":") {
      var port = 0
      index += 1
      while index < bytes.count, bytes[index] &- 0x30 < 10, port <= 0xffff {
        port = port * 10 + Int(bytes[index] & 15)
        index += 1
      }
      guard (1...0xffff).contains(port) else { return false }
    }
    guard index == bytes.count || bytes[index] == UInt8(ascii: "/") || bytes[index] == UInt8(ascii: "?") else {
      return false
    }
    while index < bytes.count {
      switch bytes[index] {
      case ...0x20, 0x7f..., UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "{"), UInt8(ascii: "$"): return false
      default: index += 1
      }
    }
    return true
  }

  private static func isHostByte(_ byte: UInt8) -> Bool {
    (byte | 0x20) &- 0x61 < 26 || byte &- 0x30 < 10 || byte == UInt8(ascii: ".") || byte == UInt8(ascii: "-")
  }
}
