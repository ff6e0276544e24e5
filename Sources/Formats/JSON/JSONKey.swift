/// The name of an object member, held as the raw bytes between its quotes. It can be compared without creating a
/// `String`.
///
///     value.forEachMember { key, value in
///       switch key {
///       case "task": task = value
///       default: break
///       }
///     }
@usableFromInline package struct JSONKey: Sendable {
  /// The bytes between the quotes, with escape sequences not yet decoded.
  package let raw: ArraySlice<UInt8>
  /// The length of the unescaped name in UTF-8 bytes. `==` compares lengths first, inline, so a `switch` over a key
  /// rejects most of its cases without a function call.
  @usableFromInline package let count: Int

  @inline(__always)
  init(raw: ArraySlice<UInt8>, hasEscape: Bool) {
    count = hasEscape ? Self.unescaped(raw.span).count : raw.count
    self.raw = raw
  }

  /// Whether `raw` contains an escape sequence. An escape is always longer than the character it encodes, so `count`
  /// differs from `raw.count` exactly when there is one.
  package var hasEscape: Bool { count != raw.count }

  package var string: String { Self.string(raw.span, hasEscape: hasEscape) }

  static func string(_ raw: Span<UInt8>, hasEscape: Bool) -> String {
    if hasEscape { return String(decoding: unescaped(raw), as: UTF8.self) }
    return raw.withUnsafeBufferPointer { String(decoding: $0, as: UTF8.self) }
  }

  /// The name for use in error messages. A name can be megabytes long, so one that exceeds `maxDisplayBytes` is cut to
  /// at most that length and followed by `…`. Escape sequences in a cut name are not decoded.
  package var truncated: String {
    guard raw.count > Self.maxDisplayBytes else { return string }
    var end = raw.startIndex + Self.maxDisplayBytes
    // Back up over UTF-8 continuation bytes, so that no character is split.
    while raw[end] & 0xc0 == 0x80 { end -= 1 }
    return String(decoding: raw[..<end], as: UTF8.self) + "…"
  }

  private static let maxDisplayBytes = 200

  @inlinable @inline(__always)
  package static func == (key: JSONKey, text: StaticString) -> Bool {
    key.count == text.utf8CodeUnitCount && key.equals(text.bytes)
  }

  package static func == (left: JSONKey, right: JSONKey) -> Bool {
    guard left.count == right.count else { return false }
    return right.hasEscape ? left == right.string : right.raw.withUnsafeBufferPointer(left.equals)
  }

  @_disfavoredOverload
  package static func == (key: JSONKey, text: String) -> Bool {
    guard key.count == text.utf8.count else { return false }
    var text = text
    return text.withUTF8 { key.equals($0) }
  }

  @inlinable @inline(__always)
  package static func ~= (pattern: StaticString, key: JSONKey) -> Bool { key == pattern }

  @usableFromInline
  func equals(_ text: UnsafeBufferPointer<UInt8>) -> Bool { Self.matches(raw.span, hasEscape: hasEscape, text) }

  /// Returns whether `raw`, the contents of a JSON string, equals `text` after unescaping. `text` is plain UTF-8.
  @inline(__always)
  static func matches(_ raw: Span<UInt8>, hasEscape: Bool, _ text: UnsafeBufferPointer<UInt8>) -> Bool {
    if hasEscape { return escaped(raw, equals: text) }
    guard raw.count == text.count else { return false }
    for offset in raw.indices where raw[offset] != text[offset] { return false }
    return true
  }

  @inline(never)
  private static func escaped(_ raw: Span<UInt8>, equals text: UnsafeBufferPointer<UInt8>) -> Bool {
    raw.count > text.count && unescaped(raw).elementsEqual(text)
  }

  /// Decodes the escape sequences in the contents of a validated JSON string and returns the result as UTF-8.
  static func unescaped(_ span: Span<UInt8>) -> [UInt8] {
    [UInt8](unsafeUninitializedCapacity: span.count) { buffer, count in
      var offset = 0
      while offset < span.count {
        let byte = span[offset]
        guard byte == ASCII.backslash else {
          buffer[count] = byte
          count += 1
          offset += 1
          continue
        }
        let scalar: UInt32
        (scalar, offset) = unescape(span, at: offset)
        // An escape is never shorter than the UTF-8 of the character it encodes, so the buffer cannot overflow.
        for unit in UTF8.encode(Unicode.Scalar(scalar) ?? "\u{fffd}")! {
          buffer[count] = unit
          count += 1
        }
      }
    }
  }

  /// Decodes the escape sequence at `start`, combining a surrogate pair into one code point. Returns the code point and
  /// the offset after the escape or pair.
  private static func unescape(_ span: Span<UInt8>, at start: Int) -> (scalar: UInt32, next: Int) {
    switch span[start + 1] {
    case UInt8(ascii: "b"): return (0x08, start + 2)
    case UInt8(ascii: "f"): return (0x0c, start + 2)
    case UInt8(ascii: "n"): return (0x0a, start + 2)
    case UInt8(ascii: "r"): return (0x0d, start + 2)
    case UInt8(ascii: "t"): return (0x09, start + 2)
    case UInt8(ascii: "u"):
      let high = (try? Grammar.codeUnit(span, from: start)) ?? 0xfffd
      guard high & 0xfc00 == 0xd800 else { return (high, start + 6) }
      let low = (try? Grammar.codeUnit(span, from: start + 6)) ?? 0xdc00
      return (0x10000 + (high & 0x3ff) << 10 + (low & 0x3ff), start + 12)
    case let other: return (UInt32(other), start + 2)
    }
  }
}

extension StaticString {
  /// The UTF-8 bytes of the literal, which live as long as the process.
  @inlinable @inline(__always)
  var bytes: UnsafeBufferPointer<UInt8> { UnsafeBufferPointer(start: utf8Start, count: utf8CodeUnitCount) }
}

extension Span<UInt8> {
  @inline(__always)
  func contains(_ byte: UInt8) -> Bool {
    for offset in indices where self[offset] == byte { return true }
    return false
  }
}
