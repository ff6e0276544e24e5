/// The content codings of a response body, from its `Content-Encoding` field (RFC 9110, section 8.4).
package enum ResponseCoding: Sendable, Equatable {
  /// The body is not encoded: the field is missing, is `identity`, or names no known coding. Some servers send unknown
  /// names such as "utf-8", "none" and "binary", which are ignored here as in browsers.
  case identity
  /// The body has only codings that `ContentDecoder` can decompress.
  case compressed(Layers)
  /// `ContentDecoder` cannot decompress the body, for one of two reasons:
  /// - A coding is `br` or `zstd`. The HTTP client can decode these only through libcurl.
  /// - There are more than `Layers.maxCount` codings.
  case unsupported

  /// A stack of content codings, each `gzip` or `deflate`.
  package struct Layers: Sendable, Equatable {
    /// The maximum number of codings, the same as in browsers and libcurl. The limit protects against decompression
    /// bombs, since each layer can expand its input about a thousandfold.
    static let maxCount = 5

    private(set) var count = 0
    /// One bit per coding: 1 for `deflate`, 0 for `gzip`. The lowest bit is for the coding that the server applied
    /// first.
    private var deflateMask: UInt8 = 0

    /// Returns whether the layer at `index` is `deflate`. Layer 0 is the outermost one: the server applied it last, so
    /// it is decompressed first.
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

  /// A coding name in `Content-Encoding`. `.none` stands for `identity` or an unknown name, and `.unsupported` for `br`
  /// or `zstd`.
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
