package import JSON

/// The parsed contents of a `{{…}}` template placeholder: a reference to a variable, or to a value nested in the
/// variable's JSON value.
///
/// The forms are `name`, `name.member`, `name/json/pointer` and `name.member/json/pointer`, where `member` is a key of
/// a JSON object. Functions to apply to the value may follow, as in `name|trim|url`.
package struct Reference: Sendable {
  /// The name of the variable.
  package let name: String
  /// The path inside the variable, as JSON Pointer reference tokens (RFC 6901). `user.tags/0` has the tokens `tags` and
  /// `0`.
  package var tokens: [String]
  /// The functions to apply, from left to right.
  package private(set) var functions: [TextFunction] = []
  /// The source text of the reference without its functions.
  private var path: String

  /// The source text of the reference with its functions, for error messages.
  package var text: String { path + functions.map { "|\($0.rawValue)" }.joined() }

  /// A syntax error in a placeholder.
  package enum ParseError: Error {
    case badName, badMember
    case badPointer(JSONError)
    case unknownFunction(String)
    case tooManyFunctions
  }

  /// Parses the text of a placeholder, without its braces.
  ///
  /// - Parameter extended: Whether to accept functions, as in `name|trim`, and names that start with `$`. Such names
  ///   refer to generated values, such as `$uuid`.
  package init(_ text: String, extended: Bool = false) throws(ParseError) {
    let (path, functions) = extended ? try Self.splitFunctions(text) : (text, [])
    try self.init(path: path, allowsGenerated: extended)
    self.functions = functions
  }

  private init(path text: String, allowsGenerated: Bool) throws(ParseError) {
    let path = text.utf8.prefix { $0 != UInt8(ascii: "/") }
    let parts = path.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
    guard let name = parts.first,
      Self.isName(name.first == UInt8(ascii: "$") && allowsGenerated ? name.dropFirst() : name)
    else { throw .badName }
    guard parts.dropFirst().allSatisfy({ !$0.isEmpty }) else { throw .badMember }
    self.name = String(decoding: name, as: UTF8.self)
    self.path = text
    tokens = parts.dropFirst().map { String(decoding: $0, as: UTF8.self) }
    do throws(JSONError) { tokens += try JSONPointer(text[path.endIndex...]).tokens } catch { throw .badPointer(error) }
  }

  /// Returns a reference to the value at `pointer` inside the value that this reference refers to.
  package func appending(_ pointer: JSONPointer) -> Reference {
    var reference = self
    reference.tokens += pointer.tokens
    // The pointer can be appended verbatim, because a JSON Pointer is either empty or starts with a slash.
    reference.path += pointer.description
    return reference
  }

  /// This reference parsed again, with its functions read as part of the last member name. For example, `row.image|url`
  /// then refers to the member `image|url` of `row`, since a table column can have such a name. Nil if the reference
  /// has no functions or no member name.
  package var asMemberName: Reference? { functions.isEmpty || tokens.isEmpty ? nil : try? Reference(text) }

  /// Returns whether `text` is a valid variable name: an ASCII letter or `_`, followed by ASCII letters, digits, `_`
  /// and `-`.
  package static func isName(_ text: some Collection<UInt8>) -> Bool {
    guard let first = text.first, isLetterOrUnderscore(first) else { return false }
    return text.allSatisfy { isLetterOrUnderscore($0) || $0 &- 0x30 < 10 || $0 == UInt8(ascii: "-") }
  }

  /// Returns whether `byte` is an ASCII letter or `_`. `| 0x20` lowercases a letter, and 0x61 is `a`.
  private static func isLetterOrUnderscore(_ byte: UInt8) -> Bool {
    (byte | 0x20) &- 0x61 < 26 || byte == UInt8(ascii: "_")
  }
}

extension Reference {
  /// Splits the text of a placeholder into its path and its functions. Functions are removed from the end of the text,
  /// one at a time.
  ///
  /// A variable name cannot contain `|`, but a member name can: `row.min|max` refers to the member `min|max`. If the
  /// path has a member name, the word after the last `|` is therefore handled as follows:
  /// - A function name is parsed as a function.
  /// - An obvious misspelling of a function name is an error.
  /// - Any other word is part of the member name.
  private static func splitFunctions(_ text: String) throws(ParseError) -> (path: String, [TextFunction]) {
    var parts = text.split(separator: "|", omittingEmptySubsequences: false)
    guard parts.count > 1 else { return (text, []) }
    let hasMemberName = parts[0].utf8.contains { $0 == UInt8(ascii: ".") || $0 == UInt8(ascii: "/") }
    var functions: [TextFunction] = []
    while parts.count > 1, let word = parts.last.map(trimmed) {
      if let function = TextFunction(rawValue: word) {
        guard functions.count < TextFunction.maxChainLength else { throw .tooManyFunctions }
        functions.insert(function, at: 0)
      } else if hasMemberName, !TextFunction.isNearMiss(by: word) {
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
