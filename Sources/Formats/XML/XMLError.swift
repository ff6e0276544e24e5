/// An error for an XML document that is malformed, unsupported or too large.
package struct XMLError: Error, Equatable, Sendable {
  package let message: String

  static func malformed(_ reason: String) -> XMLError { XMLError(message: "the XML is not valid: \(reason)") }

  /// Returns `text` in single quotes, for an error message. Text longer than 80 bytes is cut there and followed by `…`.
  static func quoted(_ text: ArraySlice<UInt8>) -> String {
    "'\(String(decoding: text.prefix(80), as: UTF8.self))\(text.count > 80 ? "…" : "")'"
  }
}
