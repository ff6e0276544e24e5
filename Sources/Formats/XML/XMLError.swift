/// Why a document cannot be read.
package struct XMLError: Error, Equatable, Sendable {
  package let message: String

  static func malformed(_ cause: String) -> XMLError { XMLError(message: "the XML is not valid: \(cause)") }

  /// A name inside a message, which it must not fill.
  static func quoted(_ text: ArraySlice<UInt8>) -> String {
    "'\(String(decoding: text.prefix(80), as: UTF8.self))\(text.count > 80 ? "…" : "")'"
  }
}
