/// The content codings of a response body, from its `Content-Encoding` field (RFC 9110, section 8.4).
package enum ResponseCoding: Sendable, Equatable {
  /// The body is not encoded: the field is missing, is `identity`, or names no known coding. Servers send values such
  /// as "utf-8", "none" and "binary"; browsers ignore them, and so does this client.
  case identity
  /// The body has only codings that `ContentDecoder` can decompress.
  case compressed(Layers)
  /// The body is not for `ContentDecoder`: either a coding is `br` or `zstd`, which the HTTP client can decode only
  /// through libcurl, or there are more than `Layers.maxCount` codings, which libcurl rejects too.
  case unsupported

  /// A stack of content codings, each `gzip` or `deflate`.
  package struct Layers: Sendable, Equatable {
    /// The maximum number of codings, the same as in browsers and libcurl. Each layer can expand its input about a
    /// thousandfold.
    static let maxCount = 5

    private(set) var count = 0
    /// One bit per coding, set for `deflate`. The lowest bit is the coding that was applied first.
    private var deflateMask: UInt8 = 0

    /// Returns whether a layer is `deflate`. Layer 0 is the outermost one, which is decompressed first.
    func isDeflate(_ index: Int) -> Bool { deflateMask >> UInt8(count - 1 - index) & 1 == 1 }

    mutating func add(isDeflate: Bool) {
      deflateMask |= (isDeflate ? 1 : 0) << UInt8(count)
      count += 1
    }
  }

  package init(_ headers: HTTPHeaders) {
    var layers = Layers()
    let bytes = headers.bytes.span
    for field in headers.fields where bytes.equals("content-encoding", in: field.name) {
      var members = ListMemberIterator(field.value)
      while let member = members.next(in: bytes) {
        let name = Name(bytes, member)
        if name == .none { continue }
        guard name != .unsupported, layers.count < Layers.maxCount else {
          self = .unsupported
          return
        }
        layers.add(isDeflate: name == .deflate)
      }
    }
    self = layers.count == 0 ? .identity : .compressed(layers)
  }

  /// A coding name in `Content-Encoding`. `none` is `identity` or an unknown name, both of which are ignored.
  private enum Name {
    case none, gzip, deflate, unsupported

    init(_ bytes: Span<UInt8>, _ name: Range<Int>) {
      if bytes.equals("gzip", in: name) || bytes.equals("x-gzip", in: name) {
        self = .gzip
      } else if bytes.equals("deflate", in: name) || bytes.equals("x-deflate", in: name) {
        self = .deflate
      } else {
        self = bytes.equals("br", in: name) || bytes.equals("zstd", in: name) ? .unsupported : .none
      }
    }
  }
}
