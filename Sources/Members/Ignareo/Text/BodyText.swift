internal import Charsets
internal import Glibc
internal import JSON

/// The result of charset detection for a response body: whether the body is text, at which offset the text starts, and
/// in which charset.
///
/// The charset comes from the first of these sources that names one:
/// 1. a byte order mark,
/// 2. the `Content-Type` header,
/// 3. the document itself, if it is HTML or XML or has no declared type.
///
/// Without a declared charset, a body that is entirely or mostly valid UTF-8 is read as UTF-8. Other text is read as
/// windows-1252, as in browsers. That charset maps each byte to a distinct character, so a wrong guess loses no data.
/// For JSON, detected UTF-8, UTF-16 or UTF-32 takes precedence over `Content-Type`, as the JSON standard requires.
///
/// Unless it is accepted as valid UTF-8, a body is treated as binary in these cases:
/// - It contains a NUL character, or more than a third of it is invalid in its charset.
/// - It has no declared charset, and has a non-text media type or starts with data that contains control characters.
/// - It has neither a charset nor a media type, and more than half of its first bytes are not ASCII.
/// - It has a non-text media type, and either is declared as UTF-8, or is declared in another ASCII-compatible charset
///   and contains control characters.
enum BodyText {
  /// Valid UTF-8 that starts at the given offset, after any byte order mark.
  case plain(from: Int)
  /// Text that starts at the given offset and must be decoded from the given charset.
  case coded(Charset, from: Int)
  /// The body is not text.
  case none

  /// Detects the charset of a body.
  ///
  /// - Parameters:
  ///   - type: the value of `Content-Type`.
  ///   - isJSON: whether the caller expects JSON, regardless of `type`.
  ///   - validated: non-nil if the body is already known to be valid UTF-8.
  static func of(
    _ body: [UInt8], type: ArraySlice<UInt8>?, isJSON: Bool = false, validated: JSONWriter.Repertoire? = nil
  ) -> BodyText {
    // Lazy, because most responses declare UTF-8 and never need `kind`.
    lazy var kind = isJSON ? .json : Kind(type)
    let wideEncoding = body.prefix(4).contains(0) && kind == .json ? wideJSONEncoding(body) : nil
    if let (charset, length) = wideEncoding ?? byteOrderMark(body) {
      return charset == .utf8 && isUTF8(body, from: length) ? .plain(from: length) : .coded(charset, from: length)
    }
    let headerCharset = type.flatMap { CharsetName.value(of: "charset", in: $0) }.flatMap { Charset(label: $0) }
    if headerCharset == nil || headerCharset == .utf8 || kind == .json {
      if let repertoire = validated ?? JSONWriter.Repertoire(of: body.span) {
        // The body is valid UTF-8. It is read as such, unless the header names no charset and the document itself
        // declares another. If the body is all ASCII, the search for a declaration is skipped, because the result would
        // be the same text. The exception is ISO-2022-JP, which encodes Japanese as ASCII bytes after an ESC byte.
        guard headerCharset == nil, repertoire != .ascii || hasEscape(body), kind.mayDeclareCharset else {
          return .plain(from: 0)
        }
        let inDocument = PageCharset.find(in: body, .first) ?? .utf8
        return inDocument == .utf8 ? .plain(from: 0) : .coded(inDocument, from: 0)
      }
    }
    // Some servers declare a charset even for binary content. A body with a non-text media type counts as binary if it
    // is declared as UTF-8 (the check above found it invalid), or if it has control characters in an ASCII-compatible
    // charset.
    if kind == .other, headerCharset == .utf8 || headerCharset?.isASCIICompatible == true && hasControls(body) {
      return .none
    }
    let inDocument = headerCharset == nil && kind.mayDeclareCharset ? charsetInDocument(body) : nil
    return (headerCharset ?? inDocument ?? guess(body, kind)).map { .coded($0, from: 0) } ?? .none
  }

  private static func hasEscape(_ body: [UInt8]) -> Bool {
    body.withUnsafeBytes { $0.baseAddress.map { start in memchr(start, 0x1b, body.count) != nil } ?? false }
  }

  private static func isUTF8(_ body: [UInt8], from start: Int) -> Bool {
    JSONWriter.Repertoire(of: body.span.extracting(start...)) != nil
  }

  private static func charsetInDocument(_ body: [UInt8]) -> Charset? {
    PageCharset.find(in: body, .first) ?? PageCharset.find(in: body, .long)
  }

  /// The category of a body's declared media type.
  private enum Kind {
    /// `page` is HTML or XML, `unknown` means that no type is declared, and `other` is any non-text type.
    case json, page, text, unknown, other

    init(_ type: ArraySlice<UInt8>?) {
      let name = (type ?? []).prefix { $0 != UInt8(ascii: ";") && $0 != UInt8(ascii: ",") }
      func mentions(_ word: StaticString) -> Bool { CharsetName.find(word, in: name) != nil }
      if name.allSatisfy({ $0 == 0x20 }) {
        self = .unknown
      } else if mentions("json") {
        self = .json
      } else if mentions("html") || mentions("xml") {
        self = .page
      } else {
        self = mentions("text/") || mentions("script") || mentions("urlencoded") ? .text : .other
      }
    }

    var mayDeclareCharset: Bool { self == .page || self == .unknown }
  }

  // MARK: Detection from the first bytes

  /// The charset that a byte order mark names, and the mark's length.
  private static func byteOrderMark(_ body: [UInt8]) -> (charset: Charset, length: Int)? {
    guard body.count >= 2, body[0] >= 0xef else { return nil }
    return switch (body[0], body[1]) {
    case (0xef, 0xbb) where body.count > 2 && body[2] == 0xbf: (.utf8, 3)
    case (0xff, 0xfe): (.utf16(isBigEndian: false), 2)
    case (0xfe, 0xff): (.utf16(isBigEndian: true), 2)
    default: nil
    }
  }

  /// Detects UTF-16 and UTF-32 in JSON, and returns the charset and the length of any byte order mark. JSON begins with
  /// ASCII characters, so the pattern of zero bytes shows the encoding (RFC 4627, section 3).
  private static func wideJSONEncoding(_ body: [UInt8]) -> (charset: Charset, length: Int)? {
    // Pad with nonzero bytes, because the body may be shorter than four bytes.
    let head = Array(body.prefix(4)) + [1, 1]
    return switch (head[0], head[1], head[2], head[3]) {
    case (0xff, 0xfe, 0, 0): (.utf32(isBigEndian: false), 4)
    case (0, 0, 0xfe, 0xff): (.utf32(isBigEndian: true), 4)
    case (0, 0, 0, _): (.utf32(isBigEndian: true), 0)
    case (_, 0, 0, 0): (.utf32(isBigEndian: false), 0)
    case (0, _, _, _): (.utf16(isBigEndian: true), 0)
    case (_, 0, _, _): (.utf16(isBigEndian: false), 0)
    default: nil
    }
  }

  // MARK: Guessing an undeclared charset

  /// The number of leading bytes inspected to distinguish text from binary data, as in the MIME Sniffing standard.
  private static let sampleBytes = 1_445

  /// Chooses UTF-8 or windows-1252 for a body that declares no charset. Returns nil if the body looks binary.
  private static func guess(_ body: [UInt8], _ kind: Kind) -> Charset? {
    if kind == .other { return nil }
    let head = body.prefix(sampleBytes)
    if hasControls(body) { return nil }
    // The threshold is as high as one half because short texts can have many non-ASCII characters, as in `Grüße`.
    if kind == .unknown, head.count(where: { $0 >= 0x80 }) * 2 > head.count { return nil }
    return isMostlyUTF8(body) ? .utf8 : .windows1252
  }

  /// Whether the first bytes contain a control character other than whitespace or ESC.
  private static func hasControls(_ body: [UInt8]) -> Bool {
    body.prefix(sampleBytes).contains { $0 < 0x20 && !(0x09...0x0d).contains($0) && $0 != 0x1b }
  }

  /// Whether the body is probably truncated or corrupt UTF-8, meaning that it has at least as many valid non-ASCII
  /// characters as invalid sequences. Text in other charsets rarely contains a valid multi-byte UTF-8 sequence.
  private static func isMostlyUTF8(_ body: [UInt8]) -> Bool {
    let start = body.firstIndex { $0 >= 0x80 } ?? 0
    let nonASCII = String(decoding: body[start...].prefix(64 << 10), as: UTF8.self).unicodeScalars.lazy
      .filter { !$0.isASCII }
    let invalidCount = nonASCII.count { $0 == "\u{fffd}" }
    return nonASCII.count { $0 != "\u{fffd}" } >= invalidCount
  }
}
