internal import Charsets
internal import Glibc
internal import JSON

/// What an answer's body is as text: which bytes of it, and in which charset.
///
/// The charset is the first that is named by
/// 1. a byte order mark,
/// 2. the `Content-Type`,
/// 3. the page itself, where it is HTML or XML, or nobody says what it is.
///
/// Where none is, it is UTF-8, if that is what the bytes are, all or most of them. Else a text is read as windows-1252,
/// as browsers do: each of its bytes is another letter, so that nothing is lost where it was meant otherwise. JSON is
/// UTF-8 (or in units of two and four bytes) before the `Content-Type` is believed, as its standard has it.
///
/// No text is what has a zero byte where letters have one byte, what has no meaning for a third of its length in the
/// charset that it is said to be in, and, where no charset is named, what is neither UTF-8 nor called a text, or called
/// nothing and more than half of it no ASCII. Where a type is no text's, a charset beside it makes it one only if the
/// bytes are without flaw and without control characters.
enum BodyText {
  /// UTF-8 behind its byte order mark.
  case plain(from: Int)
  case coded(Charset, from: Int)
  case none

  /// - Parameters:
  ///   - type: the value of `Content-Type`.
  ///   - isJSON: it is wanted as JSON, whatever its type says.
  ///   - validated: set if the body is already known to be UTF-8.
  static func of(
    _ body: [UInt8], type: ArraySlice<UInt8>?, isJSON: Bool = false, validated: JSONWriter.Repertoire? = nil
  ) -> BodyText {
    // Most answers name UTF-8, and need nothing of this.
    lazy var kind = isJSON ? .json : Kind(type)
    let units = body.prefix(4).contains(0) && kind == .json ? units(body) : nil
    if let (charset, length) = units ?? mark(body) {
      return charset == .utf8 && isUTF8(body, from: length) ? .plain(from: length) : .coded(charset, from: length)
    }
    let named = type.flatMap { CharsetName.value(of: "charset", in: $0) }.flatMap { Charset(label: $0) }
    if named == nil || named == .utf8 || kind == .json {
      if let repertoire = validated ?? JSONWriter.Repertoire(of: body.span) {
        // A page that is all ASCII reads alike in every charset, but for one that works by escapes.
        guard named == nil, repertoire != .ascii || hasEscape(body), kind.mayNameCharset else { return .plain(from: 0) }
        let own = PageCharset.find(in: body, .first) ?? .utf8
        return own == .utf8 ? .plain(from: 0) : .coded(own, from: 0)
      }
    }
    // Some servers name a charset for whatever they send.
    if kind == .other, named == .utf8 || named?.isASCIICompatible == true && hasControls(body) { return .none }
    let own = named == nil && kind.mayNameCharset ? ownCharset(body) : nil
    return (named ?? own ?? guess(body, kind)).map { .coded($0, from: 0) } ?? .none
  }

  private static func hasEscape(_ body: [UInt8]) -> Bool {
    body.withUnsafeBytes { $0.baseAddress.map { start in memchr(start, 0x1b, body.count) != nil } ?? false }
  }

  private static func isUTF8(_ body: [UInt8], from start: Int) -> Bool {
    JSONWriter.Repertoire(of: body.span.extracting(start...)) != nil
  }

  private static func ownCharset(_ body: [UInt8]) -> Charset? {
    PageCharset.find(in: body, .first) ?? PageCharset.find(in: body, .long)
  }

  /// What a body is said to be.
  private enum Kind {
    case json, page, text, unknown, other

    init(_ type: ArraySlice<UInt8>?) {
      let name = (type ?? []).prefix { $0 != UInt8(ascii: ";") && $0 != UInt8(ascii: ",") }
      func says(_ word: StaticString) -> Bool { CharsetName.find(word, in: name) != nil }
      if name.allSatisfy({ $0 == 0x20 }) {
        self = .unknown
      } else if says("json") {
        self = .json
      } else if says("html") || says("xml") {
        self = .page
      } else {
        self = says("text/") || says("script") || says("urlencoded") ? .text : .other
      }
    }

    var mayNameCharset: Bool { self == .page || self == .unknown }
  }

  // MARK: The first bytes

  /// The charset that a byte order mark names, and the mark's length.
  private static func mark(_ body: [UInt8]) -> (charset: Charset, length: Int)? {
    guard body.count >= 2, body[0] >= 0xef else { return nil }
    return switch (body[0], body[1]) {
    case (0xef, 0xbb) where body.count > 2 && body[2] == 0xbf: (.utf8, 3)
    case (0xff, 0xfe): (.utf16(isBigEndian: false), 2)
    case (0xfe, 0xff): (.utf16(isBigEndian: true), 2)
    default: nil
    }
  }

  /// JSON begins with ASCII: where the zeros are tells how many bytes a unit has (RFC 4627, section 3).
  private static func units(_ body: [UInt8]) -> (charset: Charset, length: Int)? {
    let begin = Array(body.prefix(4)) + [1, 1]
    return switch (begin[0], begin[1], begin[2], begin[3]) {
    case (0xff, 0xfe, 0, 0): (.utf32(isBigEndian: false), 4)
    case (0, 0, 0xfe, 0xff): (.utf32(isBigEndian: true), 4)
    case (0, 0, 0, _): (.utf32(isBigEndian: true), 0)
    case (_, 0, 0, 0): (.utf32(isBigEndian: false), 0)
    case (0, _, _, _): (.utf16(isBigEndian: true), 0)
    case (_, 0, _, _): (.utf16(isBigEndian: false), 0)
    default: nil
    }
  }

  // MARK: Where nobody names a charset

  /// The first bytes tell, as they do for browsers that ask whether it is a text at all (MIME Sniffing standard).
  private static let sample = 1_445

  private static func guess(_ body: [UInt8], _ kind: Kind) -> Charset? {
    if kind == .other { return nil }
    let begin = body.prefix(sample)
    if hasControls(body) { return nil }
    // Of short ones, `Grüße` has two letters of five that are no ASCII.
    if kind == .unknown, begin.count(where: { $0 >= 0x80 }) * 2 > begin.count { return nil }
    return isMostlyUTF8(body) ? .utf8 : .windows1252
  }

  private static func hasControls(_ body: [UInt8]) -> Bool {
    body.prefix(sample).contains { $0 < 0x20 && !(0x09...0x0d).contains($0) && $0 != 0x1b }
  }

  /// Cut or damaged UTF-8 has more letters than flaws; in other charsets hardly a pair of bytes looks like one.
  private static func isMostlyUTF8(_ body: [UInt8]) -> Bool {
    let start = body.firstIndex { $0 >= 0x80 } ?? 0
    let letters = String(decoding: body[start...].prefix(64 << 10), as: UTF8.self).unicodeScalars.lazy
      .filter { !$0.isASCII }
    let flaws = letters.count { $0 == "\u{fffd}" }
    return letters.count { $0 != "\u{fffd}" } >= flaws
  }
}
