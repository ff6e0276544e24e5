package import JSON

/// A JSON value with `{{…}}` placeholders that are substituted when it is rendered.
package indirect enum Template: Sendable {
  /// A value that contains no placeholders.
  case constant(JSONValue)
  /// A string that consists of a single placeholder. It renders as the referenced value and keeps that value's JSON
  /// type.
  case singlePlaceholder(Reference)
  /// A string that is rendered by concatenating literal text and the values of placeholders.
  case text([Piece])
  case array([Template])
  case object([(name: String, value: Template)])

  package enum Piece: Sendable {
    case literal(String)
    case reference(Reference)
  }

  package var isConstant: Bool { if case .constant = self { true } else { false } }

  package func forEachReference(_ body: (Reference) -> Void) {
    switch self {
    case .constant: break
    case .singlePlaceholder(let reference): body(reference)
    case .text(let pieces): for case .reference(let reference) in pieces { body(reference) }
    case .array(let elements): for element in elements { element.forEachReference(body) }
    case .object(let members): for member in members { member.value.forEachReference(body) }
    }
  }

  /// Splits `text` into literals and placeholders. `\{{` is the escape for a literal `{{`.
  ///
  /// - Parameter extended: Whether to accept functions, as in `{{name|trim}}`, and generated values such as
  ///   `{{$uuid}}`.
  /// - Throws: The error that `makeError` creates from a description of the syntax error. The description is a sentence
  ///   without its subject, such as "has a {{ that is never closed".
  package static func pieces<Failure: Error>(
    of text: String, extended: Bool = false, _ makeError: (String) -> Failure
  ) throws(Failure) -> [Piece] {
    let bytes = Array(text.utf8)
    var pieces: [Piece] = []
    var literal: [UInt8] = []
    var rest = bytes[...]
    while let opening = indexOfPair(openBrace, in: rest) {
      if opening > rest.startIndex, bytes[opening - 1] == UInt8(ascii: "\\") {
        literal += rest[..<(opening - 1)] + [openBrace, openBrace]
        rest = rest[(opening + 2)...]
        continue
      }
      // If more than two opening braces are adjacent, the last two open the placeholder and the others are literal
      // text. `{{{name}}}` is thus `{`, the placeholder `{{name}}`, and `}`.
      var start = opening + 2
      while start < rest.endIndex, rest[start] == openBrace { start += 1 }
      literal += rest[..<(start - 2)]
      guard let closing = indexOfPair(closeBrace, in: rest[start...]) else {
        throw makeError("has a {{ that is never closed; write literal braces as \\{{")
      }
      let inside = String(decoding: trimmed(rest[start..<closing]), as: UTF8.self)
      let reference: Reference
      do throws(Reference.ParseError) { reference = try Reference(inside, extended: extended) } catch {
        throw makeError(errorMessage(error, about: "{{\(inside)}}"))
      }
      if !literal.isEmpty { pieces.append(.literal(String(decoding: literal, as: UTF8.self))) }
      pieces.append(.reference(reference))
      literal.removeAll()
      rest = rest[(closing + 2)...]
    }
    literal += rest
    if !literal.isEmpty || pieces.isEmpty { pieces.append(.literal(String(decoding: literal, as: UTF8.self))) }
    return pieces
  }

  private static let openBrace = UInt8(ascii: "{")
  private static let closeBrace = UInt8(ascii: "}")

  /// Returns the index of the first two consecutive occurrences of `byte`.
  private static func indexOfPair(_ byte: UInt8, in bytes: ArraySlice<UInt8>) -> Int? {
    guard bytes.count > 1 else { return nil }
    return (bytes.startIndex..<bytes.endIndex - 1).first { bytes[$0] == byte && bytes[$0 + 1] == byte }
  }

  /// Describes a syntax error in the placeholder `text`. The result is a sentence without a subject, such as "has
  /// '{{a.}}', in which …". The caller prepends the subject.
  package static func errorMessage(_ problem: Reference.ParseError, about text: String) -> String {
    switch problem {
    case .badName: "has '\(text)', which is not a valid variable name: a letter or _, then letters, digits, _ and -"
    case .badMember: "has '\(text)', in which a name is missing before or after a dot"
    case .badPointer(let error): "has '\(text)': \(error.message)"
    case .unknownFunction(let name):
      "has '\(text)', but there is no function '\(name)': did you mean \(TextFunction.nearest(to: name))? Functions: "
        + TextFunction.allCases.map(\.rawValue).joined(separator: ", ")
    case .tooManyFunctions: "has '\(text)': a placeholder has at most \(TextFunction.maxChainLength) functions"
    }
  }

  private static func trimmed(_ bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    var bytes = bytes.drop { $0 == 0x20 }
    while bytes.last == 0x20 { bytes.removeLast() }
    return bytes
  }
}
