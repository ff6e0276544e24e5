/// A syntax error in a JSON text or JSON Pointer, with its byte offset.
package struct JSONError: Error, Equatable, Sendable {
  package enum Code: String, Sendable {
    case expectedValue, expectedKey, expectedColon, expectedCommaOrBrace, expectedCommaOrBracket, expectedDigit
    case leadingZero, badLiteral, badEscape, loneSurrogate, controlCharacter, badUTF8, utf16
    case tooDeep, trailingBytes, unexpectedEnd
    case badPointer
  }

  package let code: Code
  /// The byte offset of the error in the parsed input. For `badPointer`, that input is the text of the pointer.
  package let offset: Int

  package init(_ code: Code, at offset: Int) {
    self.code = code
    self.offset = offset
  }

  /// Returns the line and column of the error in `bytes`, the input that was parsed.
  package func position(in bytes: [UInt8]) -> JSONPosition { JSONPosition(offset: offset, in: bytes) }

  /// The error message without the offset.
  package var message: String {
    switch code {
    case .expectedValue: "expected a value: an object, an array, a string, a number, true, false or null"
    case .expectedKey: "expected a member's name in double quotes"
    case .expectedColon: "expected ':' after a member's name"
    case .expectedCommaOrBrace: "expected ',' or '}' after a member"
    case .expectedCommaOrBracket: "expected ',' or ']' after an element"
    case .expectedDigit: "expected a digit in a number"
    case .leadingZero: "a number must not have a leading zero"
    case .badLiteral: "expected true, false or null"
    case .badEscape: "unknown escape in a string; a backslash itself is written \\\\"
    case .loneSurrogate: "unpaired surrogate in a string; both \\u escapes are needed"
    case .controlCharacter: "a control character in a string must be written as an escape, such as \\n"
    case .badUTF8: "the text is not UTF-8"
    case .utf16: "the text is UTF-16, as some programs on Windows save it; save it as UTF-8"
    case .tooDeep: "arrays and objects are nested too deeply"
    case .trailingBytes: "unexpected data after the value"
    case .unexpectedEnd: "the text ends in the middle of a value"
    case .badPointer: "a JSON pointer must be empty or start with '/', and '~' must be followed by 0 or 1"
    }
  }
}

extension JSONError: CustomStringConvertible {
  package var description: String { "\(message) (at byte \(offset))" }
}

/// A line and column in a text. Both start at 1, as in editors, and columns are counted in bytes.
package struct JSONPosition: Equatable, Sendable, CustomStringConvertible {
  package let line: Int
  package let column: Int

  /// Computes the position of the byte at `offset`.
  ///
  /// `bytes` is an array rather than a generic collection for speed. A caller in another module would get unspecialized
  /// generic code, which is about 100 times slower. That matters because a document can be as large as 64 MiB.
  package init(offset: Int, in bytes: [UInt8]) {
    var line = 1
    var start = 0
    for index in 0..<min(offset, bytes.count) where bytes[index] == 0x0a {
      line += 1
      start = index + 1
    }
    self.line = line
    column = min(offset, bytes.count) - start + 1
  }

  package var description: String { "line \(line), column \(column)" }
}
