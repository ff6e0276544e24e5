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
    var links = [Link]()
    var input = Array(field.utf8)[...]
    while !input.isEmpty {
      _ = read(&input) { isSpace($0) || $0 == UInt8(ascii: ",") }
      guard skip("<", in: &input) else {
        _ = value(&input, until: ",")
        continue
      }
      let target = read(&input) { $0 != UInt8(ascii: ">") }
      guard skip(">", in: &input) else { break }
      let parameters = parameters(&input)
      let relations = parameters["rel"]?.lowercased().utf8.split(whereSeparator: isSpace) ?? []
      links.append(Link(target: text(target), relations: relations.map(text), anchor: parameters["anchor"]))
    }
    return links
  }

  /// Parses a link's parameters. If a name repeats, the first value wins.
  private static func parameters(_ input: inout ArraySlice<UInt8>) -> [String: String] {
    var parameters: [String: String] = [:]
    while skip(";", in: &input) {
      _ = read(&input, while: isSpace)
      let name = text(read(&input) { !isSpace($0) && !"=;,".utf8.contains($0) }).lowercased()
      let value = skip("=", in: &input) ? value(&input, until: ";,") : ""
      if parameters[name] == nil { parameters[name] = value }
    }
    return parameters
  }

  /// Reads a quoted string, or the text before the next delimiter.
  private static func value(_ input: inout ArraySlice<UInt8>, until delimiters: String) -> String {
    guard skip("\"", in: &input) else { return text(read(&input) { !delimiters.utf8.contains($0) }) }
    var value: [UInt8] = []
    while let byte = input.popFirst(), byte != UInt8(ascii: "\"") {
      value.append(byte == UInt8(ascii: "\\") ? input.popFirst() ?? byte : byte)
    }
    return text(value)
  }

  /// Skips whitespace, and then the character if it follows.
  private static func skip(_ character: Unicode.Scalar, in input: inout ArraySlice<UInt8>) -> Bool {
    _ = read(&input, while: isSpace)
    guard input.first == UInt8(ascii: character) else { return false }
    input.removeFirst()
    return true
  }

  private static func read(_ input: inout ArraySlice<UInt8>, while matches: (UInt8) -> Bool) -> ArraySlice<UInt8> {
    let prefix = input.prefix(while: matches)
    input = input[prefix.endIndex...]
    return prefix
  }

  private static func isSpace(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x09 }
  private static func text(_ bytes: some Collection<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }
}
