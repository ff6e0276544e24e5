package import JSON

/// A JSON pointer into a page of a paginated API. It extends RFC 6901 in two ways: `/` is the whole page, and the index
/// `-1` is an array's last element.
package struct PagePointer: Equatable, Sendable, CustomStringConvertible {
  /// The limits on the depth and the number of members that `outline` returns.
  private static let maxOutlineDepth = 3
  private static let maxOutlineMembers = 200

  package let tokens: [String]

  package init(_ text: some StringProtocol) throws(PagingError) {
    guard let pointer = try? JSONPointer(text == "/" ? "" : String(text)) else {
      // Suggest the pointer that corresponds to a path such as `$.data.items`.
      let guess = "/" + text.split { $0 == "." || $0 == "$" || $0 == "/" }.joined(separator: "/")
      throw PagingError(
        "'\(text)' is not a JSON pointer, such as \((try? JSONPointer(guess)) == nil ? "/data" : guess)")
    }
    tokens = pointer.tokens
  }

  private init(tokens: [String]) { self.tokens = tokens }

  package var description: String { tokens.isEmpty ? "/" : JSONPointer(tokens: tokens).description }

  var isInsideArray: Bool { tokens.contains { Int($0) != nil } }

  package func value(in page: JSONValue) -> JSONValue? {
    var value: JSONValue? = page
    for token in tokens {
      guard let parent = value else { break }
      value = parent.at(JSONPointer(tokens: [token]))
      if token == "-1" { parent.forEachElement { value = $0 } }
    }
    return value
  }

  /// Returns the page itself and the members of its nested objects, a few levels deep. Does not descend into arrays.
  package static func outline(of page: JSONValue) -> [(pointer: PagePointer, value: JSONValue)] {
    var entries = [(pointer: PagePointer(tokens: []), value: page)]
    var index = 0
    while index < entries.count {
      let (pointer, value) = entries[index]
      index += 1
      guard pointer.tokens.count < maxOutlineDepth else { continue }
      value.forEachMember { key, member in
        // Arrays get twice the limit, because they may hold the rows.
        guard entries.count < maxOutlineMembers || member.kind == .array && entries.count < 2 * maxOutlineMembers else {
          return
        }
        entries.append((PagePointer(tokens: pointer.tokens + [key.string]), member))
      }
    }
    return entries
  }
}
