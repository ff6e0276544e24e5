import HTTP
import Testing

@Suite struct ResponseCodingTests {
  private func coding(_ values: String...) -> ResponseCoding {
    var headers: HTTPHeaders = ["Content-Type": "text/html"]
    for value in values { headers.add("content-Encoding", value) }
    return ResponseCoding(headers)
  }

  private func isPacked(_ coding: ResponseCoding) -> Bool { if case .compressed = coding { true } else { false } }

  @Test("a missing, identity or unknown Content-Encoding means that the body is not encoded")
  func plain() {
    #expect(coding() == .identity)
    for value in [
      "", " ", ",", "identity", "Identity", "utf-8", "UTF-8", "none", "binary", "text", "compress", "gzipped",
    ] {
      #expect(coding(value) == .identity, "\(value)")
    }
  }

  @Test("gzip and deflate are recognized case-insensitively, ignoring whitespace and unknown codings")
  func packed() {
    for value in ["gzip", "x-gzip", "GZIP", " gzip ", "gzip,", "gzip, identity", "utf-8, gzip"] {
      #expect(isPacked(coding(value)) && coding(value) == coding("gzip"), "\(value)")
    }
    #expect(coding("Deflate") == coding("x-deflate") && coding("deflate") != coding("gzip"))
    #expect(coding("gzip, deflate") == coding("gzip", "deflate") && coding("gzip, deflate") != coding("deflate, gzip"))
    #expect(coding("gzip,gzip") != coding("gzip"))
  }

  @Test("br, zstd and more than five codings are left to libcurl")
  func foreign() {
    for value in ["br", "zstd", "BR", "gzip, br", "zstd,gzip", "gzip,gzip,gzip,gzip,gzip,gzip"] {
      #expect(coding(value) == .unsupported, "\(value)")
    }
    #expect(isPacked(coding("gzip,gzip,gzip,gzip,gzip")))
  }
}
