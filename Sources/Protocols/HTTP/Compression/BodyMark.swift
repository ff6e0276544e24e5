/// What a body is by its first bytes, whatever its `Content-Encoding` says: servers name a coding and send another, or
/// none.
///
/// - `gzip` over a page that is not packed: Go, aiohttp, urllib3 and libcurl refuse it, and so the answer of a POST
///   that took effect is lost. Taken as it is, nothing is.
/// - `gzip` over zlib's format, which libcurl reads, and `deflate` over gzip.
/// - `deflate` without the wrapping of zlib, as old servers send it and all browsers read it. This has no mark of its
///   own: what begins like a text is one, since packed bytes do not look like a text for long.
enum BodyMark: Equatable {
  case packed(Unpacker.Format)
  case plain

  /// That many bytes always tell.
  static let mostBytes = 32

  /// Nil where more bytes are needed, which `isAll` says will not come.
  static func of(_ head: UnsafeRawBufferPointer, isDeflate: Bool, isAll: Bool) -> BodyMark? {
    guard let first = head.first else { return nil }
    let mark = GzipHeader.mark
    if head.prefix(mark.count).elementsEqual(mark.prefix(head.count)) {
      return isAll || head.count >= mark.count ? .packed(.gzip) : nil
    }
    let mayBeZlib = first & 15 == 8 && (head.count < 2 || isZlibHeader(first, head[1]))
    // Of gzip without its mark only what zlib's may be is worth a closer look.
    guard isDeflate || mayBeZlib else { return .plain }
    if isText(head) { return isAll || head.count >= mostBytes ? .plain : nil }
    if mayBeZlib, head.count >= 2 { return .packed(.zlib) }
    return mayBeZlib && !isAll ? nil : isDeflate ? .packed(.bare) : .plain
  }

  /// RFC 1950, section 2.2: the method, the window, and a sum that is a multiple of 31.
  private static func isZlibHeader(_ first: UInt8, _ second: UInt8) -> Bool {
    first & 15 == 8 && first >> 4 <= 7 && (Int(first) << 8 | Int(second)) % 31 == 0
  }

  /// Text in UTF-8, which may be cut anywhere.
  private static func isText(_ head: UnsafeRawBufferPointer) -> Bool {
    for byte in head where byte < 0x20 && !(9...13).contains(byte) || byte == 0x7f { return false }
    var check = UTF8Check()
    return check.take(head.assumingMemoryBound(to: UInt8.self).span)
  }
}
