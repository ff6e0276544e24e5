/// The XML body of an S3 response. Only single text elements are needed, so this is a search and not a full parser.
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

  /// S3 may report an error with status 200. The message and other elements can echo credentials, so only the code is
  /// exposed.
  var errorCode: String? {
    guard bytes.firstRange(of: Array("<Error".utf8)) != nil else { return nil }
    return String((self["Code"] ?? "").prefix { $0.isASCII && ($0.isLetter || $0.isNumber) }.prefix(64))
  }

  static func escaped(_ text: String) -> String { entities.reversed().reduce(text) { $0.replacing($1.1, with: $1.0) } }
}
