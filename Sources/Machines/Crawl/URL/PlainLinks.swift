import Messages

/// A fast path that computes the exact keys (`CrawlURL.exactKey`, a hash of the absolute URL) of simple links such as
/// `next.html#top` and `/docs/`, without resolving them.
struct PlainLinks {
  /// The hash state after the base URL's origin, from which an absolute path continues.
  private let origin: TaskKey.Builder
  /// The hash state for the base URL's directory. Nil if its path has characters that normalization may change.
  private let directory: TaskKey.Builder?

  init(base: CrawlURL) {
    let path = base.path[...(base.path.lastIndex(of: .slash) ?? base.path.startIndex)]
    origin = TaskKey.Builder(base.originBytes)
    directory = path.allSatisfy(CrawlURL.isPlain) ? TaskKey.Builder(base.bytes[..<path.endIndex]) : nil
  }

  /// Nil unless the link is a plain path without empty or dot segments.
  func key(of href: String) -> OnceKey? {
    var href = href
    return href.withUTF8 { bytes in
      guard let first = bytes.first, first != UInt8(ascii: "#"), var key = first == .slash ? origin : directory else {
        return nil
      }
      var beginsSegment = first != .slash
      for byte in bytes {
        if byte == UInt8(ascii: "#") { break }
        guard CrawlURL.isPlain(byte), !(beginsSegment && (byte == .slash || byte == UInt8(ascii: "."))) else {
          return nil
        }
        key.append(byte)
        beginsSegment = byte == .slash
      }
      return OnceKey(hash: key.hash)
    }
  }
}
