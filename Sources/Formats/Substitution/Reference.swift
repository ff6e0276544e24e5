package import JSON

/// A variable, or a part of one: `name`, `name.member`, `name/json/pointer`, `name.member/json/pointer`. Behind it may
/// stand what is done to its value: `name|trim|url`.
package struct Reference: Sendable {
  package let name: String
  /// Where it leads inside the variable.
  package var tokens: [String]
  /// From left to right.
  package private(set) var functions: [TextFunction] = []
  /// As it was written, without functions.
  private var path: String

  /// As it was written, for messages.
  package var text: String { path + functions.map { "|\($0.rawValue)" }.joined() }

  package enum Problem: Error {
    case badName, badMember
    case badPointer(JSONError)
    case unknownFunction(String)
    case manyFunctions
  }

  /// - Parameter extended: reads functions too, and names with a `$` before them, which stand for what nobody sets.
  package init(_ text: String, extended: Bool = false) throws(Problem) {
    let (path, functions) = extended ? try Self.cut(text) : (text, [])
    try self.init(path: path, mayBeDrawn: extended)
    self.functions = functions
  }

  private init(path text: String, mayBeDrawn: Bool) throws(Problem) {
    let path = text.utf8.prefix { $0 != UInt8(ascii: "/") }
    let parts = path.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
    guard let name = parts.first, Self.isName(name.first == UInt8(ascii: "$") && mayBeDrawn ? name.dropFirst() : name)
    else { throw .badName }
    guard parts.dropFirst().allSatisfy({ !$0.isEmpty }) else { throw .badMember }
    (self.name, self.path) = (String(decoding: name, as: UTF8.self), text)
    tokens = parts.dropFirst().map { String(decoding: $0, as: UTF8.self) }
    do throws(JSONError) { tokens += try JSONPointer(text[path.endIndex...]).tokens } catch { throw .badPointer(error) }
  }

  package func appending(_ pointer: JSONPointer) -> Reference {
    var reference = self
    reference.tokens += pointer.tokens
    // A second pointer joins the first one as it stands; both begin with a slash or are empty.
    reference.path += pointer.description
    return reference
  }

  /// The same place with its functions' names as part of the last name: a column may be called `image|url`.
  package var asOneName: Reference? { functions.isEmpty || tokens.isEmpty ? nil : try? Reference(text) }

  /// A letter or `_`, then letters, digits, `_` and `-`, all of ASCII.
  package static func isName(_ text: some Collection<UInt8>) -> Bool {
    guard let first = text.first, isLetter(first) else { return false }
    return text.allSatisfy { isLetter($0) || $0 &- 0x30 < 10 || $0 == UInt8(ascii: "-") }
  }

  private static func isLetter(_ byte: UInt8) -> Bool { (byte | 0x20) &- 0x61 < 26 || byte == UInt8(ascii: "_") }
}

extension Reference {
  /// Parts a place from its functions.
  ///
  /// A variable's own name has no `|`, but a member's may: `row.min|max` is a column. There, only what is a function's
  /// name counts as one, and what was clearly meant to be one is refused.
  private static func cut(_ text: String) throws(Problem) -> (path: String, [TextFunction]) {
    var parts = text.split(separator: "|", omittingEmptySubsequences: false)
    guard parts.count > 1 else { return (text, []) }
    let mayBeName = parts[0].utf8.contains { $0 == UInt8(ascii: ".") || $0 == UInt8(ascii: "/") }
    var functions: [TextFunction] = []
    while parts.count > 1, let word = parts.last.map(trimmed) {
      if let function = TextFunction(rawValue: word) {
        guard functions.count < TextFunction.most else { throw .manyFunctions }
        functions.insert(function, at: 0)
      } else if mayBeName, !TextFunction.isMeant(by: word) {
        break
      } else {
        throw .unknownFunction(word)
      }
      parts.removeLast()
    }
    let path = parts.joined(separator: "|")
    return (functions.isEmpty ? path : trimmed(path[...]), functions)
  }

  private static func trimmed(_ text: Substring) -> String {
    var text = text.drop { $0 == " " }
    while text.last == " " { text.removeLast() }
    return String(text)
  }
}
