package import JSON

extension FlowOutline {
  /// Only the host is wanted, so a longer URL may be cut.
  private static let longestURL = 8_192

  /// With its variables filled in, as far as they are known.
  package var firstURL: String? {
    for request in requests {
      for verb in RequestStep.Verb.allCases {
        if let url = request[verb.rawValue]?.string { return Self.substituting(variables, in: url) }
      }
    }
    return nil
  }

  /// The texts in a flow's variables and steps that begin like a URL, once the variables are filled in.
  package static func writtenURLs(in arguments: JSONValue, limit: Int) -> [String] {
    let variables = arguments["vars"]
    var (urls, pending, templatesLeft) = ([String](), [variables, arguments["steps"]].compactMap(\.self), 100)
    while urls.count < limit, let value = pending.popLast() {
      value.forEachMember { pending.append($1) }
      value.forEachElement { pending.append($0) }
      guard let text = value.string, text.prefix(4).lowercased() == "http" else { continue }
      let isTemplate = text.split(separator: "/").prefix(2).contains { $0.contains("{") } && templatesLeft > 0
      if isTemplate { templatesLeft -= 1 }
      urls.append(isTemplate ? substituting(variables, in: text) : text)
    }
    return urls
  }

  /// `{{name}}` becomes the variable's text; what a later step would give is not known yet.
  private static func substituting(_ variables: JSONValue?, in url: String) -> String {
    var url = url
    // A variable may refer to others. The bounds stop cycles, and values that double in every round.
    for _ in 0..<8 {
      let before = url
      variables?.forEachMember { key, value in
        guard url.utf8.count <= longestURL, let text = value.string else { return }
        url = replacing("{{\(key.string)}}", with: text, in: url)
      }
      if url == before { break }
    }
    return url
  }

  private static func replacing(_ pattern: String, with text: String, in url: String) -> String {
    var result: [UInt8] = []
    let (bytes, wanted) = (Array(url.utf8), Array(pattern.utf8))
    var place = 0
    while place < bytes.count, result.count <= longestURL {
      if bytes[place...].starts(with: wanted) {
        result += text.utf8
        place += wanted.count
      } else {
        result.append(bytes[place])
        place += 1
      }
    }
    return String(decoding: result, as: UTF8.self)
  }
}
