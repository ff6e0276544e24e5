/// The XML body of an S3 response. Callers need only the text of single elements, so this type searches the bytes
/// instead of parsing them.
struct S3Document {
  private static let entities = [("&quot;", "\""), ("&apos;", "'"), ("&lt;", "<"), ("&gt;", ">"), ("&amp;", "&")]

  private let bytes: [UInt8]

  init(_ bytes: [UInt8]) { self.bytes = bytes }

  /// The text of the first element with this name.
  subscript(name: String) -> String? {
    guard let start = bytes.firstRange(of: Array("<\(name)>".utf8))?.upperBound,
      let end = bytes[start...].firstRange(of: Array("</\(name)>".utf8))?.lowerBound
    else { return nil }
    return Self.entities.reduce(String(decoding: bytes[start..<end], as: UTF8.self)) { $0.replacing($1.0, with: $1.1) }
  }

  /// The S3 error code, or nil if the body is not an error document. S3 may report an error even with status 200. Only
  /// the code is exposed, because the message and other elements can echo credentials.
  var errorCode: String? {
    guard bytes.firstRange(of: Array("<Error".utf8)) != nil else { return nil }
    return String((self["Code"] ?? "").prefix { $0.isASCII && ($0.isLetter || $0.isNumber) }.prefix(64))
  }

  static func escaped(_ text: String) -> String { entities.reversed().reduce(text) { $0.replacing($1.1, with: $1.0) } }
}
