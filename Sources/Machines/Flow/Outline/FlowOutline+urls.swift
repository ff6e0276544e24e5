package import JSON

/// Determines the request URLs of a flow (a task that runs a scripted sequence of HTTP requests) without running it.
extension FlowOutline {
  /// Callers need only the host, so a longer URL may be truncated.
  private static let maxURLBytes = 8_192

  /// The URL of the first request, with the flow's initial variables filled in.
  package var firstURL: String? { requests.lazy.compactMap(url).first }

  /// Returns the URL of an element of `requests`, with the flow's initial variables filled in.
  package func url(of request: JSONValue) -> String? {
    let text = RequestStep.Verb.allCases.lazy.compactMap { request[$0.rawValue]?.string }.first
    return text.map { Self.substituting(variables, in: $0) }
  }

  /// Replaces each `{{name}}` with the variable's text. Placeholders for values that steps produce are left unchanged.
  private static func substituting(_ variables: JSONValue?, in url: String) -> String {
    var url = url
    // A variable may refer to others. The limits stop cycles, and values that double in every iteration.
    for _ in 0..<8 {
      let before = url
      variables?.forEachMember { key, value in
        guard url.utf8.count <= maxURLBytes, let text = value.string else { return }
        url = replacing("{{\(key.string)}}", with: text, in: url)
      }
      if url == before { break }
    }
    return url
  }

  private static func replacing(_ pattern: String, with text: String, in url: String) -> String {
    var result: [UInt8] = []
    let bytes = Array(url.utf8)
    let wanted = Array(pattern.utf8)
    var index = 0
    while index < bytes.count, result.count <= maxURLBytes {
      if bytes[index...].starts(with: wanted) {
        result += text.utf8
        index += wanted.count
      } else {
        result.append(bytes[index])
        index += 1
      }
    }
    return String(decoding: result, as: UTF8.self)
  }
}
