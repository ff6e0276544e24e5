/// The actual format of a response body, sniffed from its first bytes. Some servers declare one coding in
/// `Content-Encoding` and send another or none. These mismatches are tolerated:
///
/// - `gzip` is declared but the body is not compressed. The body is passed through. (Go, aiohttp, urllib3 and libcurl
///   fail such a request, so their callers lose the response, even to a POST that has already taken effect.)
/// - `gzip` is declared but the body is in zlib format (libcurl accepts this too), or `deflate` is declared but the
///   body is gzip.
/// - `deflate` is declared but the body is raw DEFLATE, without the zlib wrapper. Old servers send this, and all
///   browsers accept it.
/// - `deflate` is declared but the body is uncompressed text. Raw DEFLATE has no magic number, so a heuristic separates
///   this case from the previous one: the body counts as uncompressed if its first `maxBytes` bytes are text.
///   Compressed data is very unlikely to look like text.
enum SniffedFormat: Equatable {
  case compressed(Decompressor.Format)
  case uncompressed

  /// The number of leading bytes that is always enough to determine the format.
  static let maxBytes = 32

  /// Returns the format of a body that starts with `head`, or nil if more bytes are needed.
  ///
  /// - Parameters:
  ///   - isDeflate: whether the declared coding is `deflate` rather than `gzip`.
  ///   - isComplete: whether `head` is the entire body.
  static func detect(_ head: UnsafeRawBufferPointer, isDeflate: Bool, isComplete: Bool) -> SniffedFormat? {
    guard let first = head.first else { return nil }
    let magic = GzipHeader.magic
    if head.prefix(magic.count).elementsEqual(magic.prefix(head.count)) {
      return isComplete || head.count >= magic.count ? .compressed(.gzip) : nil
    }
    // The low four bits of a zlib stream's first byte are the compression method, 8.
    let mayBeZlib = first & 15 == 8 && (head.count < 2 || isZlibHeader(first, head[1]))
    // A body that is declared as gzip but lacks the magic number is either zlib or uncompressed.
    guard isDeflate || mayBeZlib else { return .uncompressed }
    if isText(head) { return isComplete || head.count >= maxBytes ? .uncompressed : nil }
    if mayBeZlib, head.count >= 2 { return .compressed(.zlib) }
    return mayBeZlib && !isComplete ? nil : isDeflate ? .compressed(.raw) : .uncompressed
  }

  /// Returns whether the two bytes are a valid zlib header (RFC 1950, section 2.2). The method must be 8 (deflate), the
  /// window must be at most 32 KiB, and the bytes, read as a big-endian 16-bit number, must be a multiple of 31.
  private static func isZlibHeader(_ first: UInt8, _ second: UInt8) -> Bool {
    first & 15 == 8 && first >> 4 <= 7 && (Int(first) << 8 | Int(second)) % 31 == 0
  }

  /// Returns whether `head` is UTF-8 without ASCII control characters other than whitespace. A truncated character at
  /// the end of `head` is accepted.
  private static func isText(_ head: UnsafeRawBufferPointer) -> Bool {
    for byte in head where byte < 0x20 && !(9...13).contains(byte) || byte == 0x7f { return false }
    var validator = UTF8Validator()
    return validator.validate(head.assumingMemoryBound(to: UInt8.self).span)
  }
}
