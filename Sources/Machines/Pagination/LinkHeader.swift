/// Parses the `Link` header field (RFC 8288, section 3), as leniently as the algorithm in the RFC's appendix B.
package enum LinkHeader {
  package struct Link: Equatable, Sendable {
    /// A URI reference, as written.
    package let target: String
    /// The relation types in `rel`, in lower case.
    package let relations: [String]
    /// The resource that the link belongs to, if it is not the response.
    package let anchor: String?
  }

  /// The target of the response's first link with this relation type.
  package static func target(of relation: String, in field: String) -> String? {
    links(in: field).first { $0.relations.contains(relation) && $0.anchor?.isEmpty != false }?.target
  }

  /// Returns all links in the field, skipping malformed elements.
  package static func links(in field: String) -> [Link] {
    var (links, rest) = ([Link](), Array(field.utf8)[...])
    while !rest.isEmpty {
      _ = read(&rest) { isSpace($0) || $0 == UInt8(ascii: ",") }
      guard skip("<", in: &rest) else {
        _ = value(&rest, until: ",")
        continue
      }
      let target = read(&rest) { $0 != UInt8(ascii: ">") }
      guard skip(">", in: &rest) else { break }
      let parameters = parameters(&rest)
      let relations = parameters["rel"]?.lowercased().utf8.split(whereSeparator: isSpace) ?? []
      links.append(Link(target: text(target), relations: relations.map(text), anchor: parameters["anchor"]))
    }
    return links
  }

  /// Parses a link's parameters. If a name repeats, the first value wins.
  private static func parameters(_ rest: inout ArraySlice<UInt8>) -> [String: String] {
    var parameters: [String: String] = [:]
    while skip(";", in: &rest) {
      _ = read(&rest, while: isSpace)
      let name = text(read(&rest) { !isSpace($0) && !"=;,".utf8.contains($0) }).lowercased()
      let value = skip("=", in: &rest) ? value(&rest, until: ";,") : ""
      if parameters[name] == nil { parameters[name] = value }
    }
    return parameters
  }

  /// Reads a quoted string, or the text before the next delimiter.
  private static func value(_ rest: inout ArraySlice<UInt8>, until delimiters: String) -> String {
    guard skip("\"", in: &rest) else { return text(read(&rest) { !delimiters.utf8.contains($0) }) }
    var value: [UInt8] = []
    while let byte = rest.popFirst(), byte != UInt8(ascii: "\"") {
      value.append(byte == UInt8(ascii: "\\") ? rest.popFirst() ?? byte : byte)
    }
    return text(value)
  }

  /// Skips whitespace, and then the character if it follows.
  private static func skip(_ character: Unicode.Scalar, in rest: inout ArraySlice<UInt8>) -> Bool {
    _ = read(&rest, while: isSpace)
    guard rest.first == UInt8(ascii: character) else { return false }
    rest.removeFirst()
    return true
  }

  private static func read(_ rest: inout ArraySlice<UInt8>, while matches: (UInt8) -> Bool) -> ArraySlice<UInt8> {
    let prefix = rest.prefix(while: matches)
    rest = rest[prefix.endIndex...]
    return prefix
  }

  private static func isSpace(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x09 }
  private static func text(_ bytes: some Collection<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }
}
