/// How an answer's body is packed, as its `Content-Encoding` has it (RFC 9110, section 8.4).
package enum AnswerCoding: Sendable, Equatable {
  /// The body is as it is: no coding, `identity`, or a word that is none. Servers send "utf-8", "none", "binary" and
  /// the like; browsers show such a page, and so must this.
  case plain
  /// What `ContentDecoder` unpacks.
  case packed(Layers)
  /// `br` or `zstd` is among the codings, or there are too many: libcurl knows the one and refuses the other.
  case foreign

  /// Codings one over the other, each `gzip` or `deflate`.
  package struct Layers: Sendable, Equatable {
    /// As many as browsers and libcurl take: each may make a thousand bytes of one.
    static let most = 5

    private(set) var count = 0
    /// A bit for each, the first applied lowest.
    private var deflates: UInt8 = 0

    /// The outermost, which is unpacked first, is number 0.
    func isDeflate(_ number: Int) -> Bool { deflates >> UInt8(count - 1 - number) & 1 == 1 }

    mutating func add(isDeflate: Bool) {
      deflates |= (isDeflate ? 1 : 0) << UInt8(count)
      count += 1
    }
  }

  package init(_ headers: HTTPHeaders) {
    var layers = Layers()
    let bytes = headers.bytes.span
    for field in headers.fields where bytes.equals("content-encoding", in: field.name) {
      var members = ListMembers(field.value)
      while let member = members.next(in: bytes) {
        let name = Name(bytes, member)
        if name == .none { continue }
        guard name != .foreign, layers.count < Layers.most else {
          self = .foreign
          return
        }
        layers.add(isDeflate: name == .deflate)
      }
    }
    self = layers.count == 0 ? .plain : .packed(layers)
  }

  private enum Name {
    case none, gzip, deflate, foreign

    init(_ bytes: Span<UInt8>, _ name: Range<Int>) {
      if bytes.equals("gzip", in: name) || bytes.equals("x-gzip", in: name) {
        self = .gzip
      } else if bytes.equals("deflate", in: name) || bytes.equals("x-deflate", in: name) {
        self = .deflate
      } else {
        self = bytes.equals("br", in: name) || bytes.equals("zstd", in: name) ? .foreign : .none
      }
    }
  }
}
