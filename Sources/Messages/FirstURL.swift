package import JSON

/// The host that a task turns to first: what `"key":"@host"` stands for.
package enum FirstURL {
  /// Only the host is wanted, so a longer URL may be cut.
  private static let longestURL = 8_192

  package static func host(type: String, args: JSONValue?) -> String? {
    guard let args else { return nil }
    if type == "flow" { return url(ofFlow: args).flatMap(host(ofURL:)) }
    return args["url"]?.string.flatMap(host(ofURL:))
  }

  /// With its variables filled in, as far as they are known.
  package static func url(ofFlow args: JSONValue?) -> String? {
    args.flatMap { args in FlowOutline.steps(of: args).flatMap { firstURL(of: $0, args) } }
  }

  private static func firstURL(of steps: [JSONValue], _ args: JSONValue) -> String? {
    for step in steps {
      for verb in ["get", "head", "post", "put", "patch", "delete"] {
        if let url = (step[verb] ?? step["poll"]?[verb])?.string { return substituting(args["vars"], in: url) }
      }
    }
    return nil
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

  package static func host(ofURL url: String) -> String? { URLDestination(url)?.name }
}
