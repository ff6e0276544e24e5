import HTTP
import Testing

@testable import Ignareo

private func text(_ body: [UInt8], _ type: String?, isJSON: Bool = false) -> String? {
  BodyText.read(body, type: type.map { Array($0.utf8)[...] }, isJSON: isJSON).map {
    String(decoding: $0, as: UTF8.self)
  }
}

@Suite("Decoding a response body as text")
struct BodyTextTests {
  private static let latin: [UInt8] = Array("caf".utf8) + [0xe9]
  private static let russian: [UInt8] = [0xcf, 0xf0, 0xe8]

  @Test(
    "the charset comes from the byte order mark, then from Content-Type, then from the page itself",
    arguments: [
      ([0xef, 0xbb, 0xbf] + Array("Ä".utf8), "text/html; charset=windows-1251", "Ä"),
      ([0xff, 0xfe, 0xc4, 0], "text/html; charset=utf-8", "Ä"), ([0xfe, 0xff, 0, 0xc4], nil, "Ä"),
      (latin, "text/html; charset=iso-8859-1", "café"), (latin, "text/html;Charset='latin1'", "café"),
      (russian, #"text/plain; format=flowed; charset = "windows-1251""#, "При"),
      (Array("<meta charset=koi8-r>".utf8) + russian, "text/html; charset=windows-1251", "<meta charset=koi8-r>При"),
      (Array("<meta charset=windows-1251>".utf8) + russian, "text/html", "<meta charset=windows-1251>При"),
      (Array("<meta charset=windows-1251>".utf8) + russian, nil, "<meta charset=windows-1251>При"),
      // Malformed values that real servers send: a repeated charset after a comma, an empty name, and unknown names.
      (Array("é".utf8), "text/xml; charset=utf-8,charset=utf-8", "é"), (Array("é".utf8), "text/html; charset=", "é"),
      (Array("é".utf8), "text/html; charset=utf8mb4", "é"), (latin, "text/html; charset=none", "café"),
      // The charset that the page declares applies if Content-Type names no known charset.
      (Array("<meta charset=cp1251>".utf8) + russian, "text/html; charset=x", "<meta charset=cp1251>При"),
    ] as [([UInt8], String?, String)])
  func order(body: [UInt8], type: String?, expected: String) { #expect(text(body, type) == expected) }

  @Test(
    "a page can declare its charset in any form that HTML or XML allows",
    arguments: [
      "<META HTTP-EQUIV='Content-Type' CONTENT='text/html; charset=windows-1251'>",
      "<meta content=\"text/html;charset=windows-1251\" http-equiv=\"content-type\" />",
      "<!doctype html><html lang='a>b'><head><title>x</title><meta name=a content=b><meta/charset = \"windows-1251\">",
      "<!-- <meta charset=utf-8> --><meta charset=windows-1251>", "<?xml version='1.0' encoding='windows-1251'?>",
      "<script>if (a < b) {}</script><meta charset='windows-1251'>",
      // Nonstandard forms that browsers tolerate.
      "<meta httpequiv=\"ContentType\" content=\"text/html; charset=windows-1251\">",
      "<!--" + String(repeating: " ", count: 3_000) + "--><meta charset=windows-1251>",
    ])
  func pages(begin: String) { #expect(text(Array(begin.utf8) + Self.russian, "text/html") == begin + "При") }

  @Test(
    "markup that only resembles a charset declaration is ignored",
    arguments: [
      "<!-- <meta charset=windows-1251> -->é", "<meta name=charset content=windows-1251>é",
      "<a title='<meta charset=windows-1251>'>é", "<meta charset=utf-16>é", "<meta charset=é", "<meta", "<", "<!--é",
      "<é",
      "<meta charset", "<meta charset='", "<meta charset=\"windows-1251é",
    ])
  func noCharset(page: String) { #expect(text(Array(page.utf8), "text/html") == page) }

  @Test("a meta charset tag is ignored in plain text and JSON")
  func noPage() {
    let quoted = Array("<meta charset=windows-1251>é".utf8)
    #expect(text(quoted, "text/plain") == "<meta charset=windows-1251>é")
    #expect(text(quoted, "application/json") == "<meta charset=windows-1251>é")
  }

  @Test(
    "text without a charset is decoded as UTF-8 if it is mostly valid UTF-8, and otherwise as windows-1252",
    arguments: [
      (Array("naïve ".utf8) + [0xc3], "text/plain", "naïve \u{fffd}"), (latin, "text/html", "café"),
      (latin, nil, "café"), ([0x47, 0x72, 0xfc, 0xdf, 0x65], nil, "Grüße"), (latin, "text/csv", "café"),
      (latin, "application/json", "café"), (latin, "image/png", nil),
      (latin, "application/octet-stream", nil), (russian, nil, nil), (russian, "text/plain", "Ïðè"),
      (Array("é".utf8), "application/octet-stream", "é"), ([], "text/html", ""), ([], nil, ""),
    ] as [([UInt8], String?, String?)])
  func unnamed(body: [UInt8], type: String?, expected: String?) { #expect(text(body, type) == expected) }

  @Test("an invalid byte becomes U+FFFD, and the surrounding characters are preserved")
  func flaw() {
    #expect(text(Array("a long text ".utf8) + [0xff], "text/html; charset=utf-8") == "a long text \u{fffd}")
    #expect(text(Self.latin, "text/html; charset=utf-8") == "caf\u{fffd}")
  }

  @Test(
    "binary data is not decoded as text, regardless of its Content-Type",
    arguments: [
      [0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a, 0, 0, 0, 0x0d], [0xff, 0xd8, 0xff, 0xe0, 0, 0x10],
      [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3, 0xcb, 0x48],
    ] as [[UInt8]], ["text/html; charset=utf-8", "text/html; charset=gbk", nil])
  func binary(body: [UInt8], type: String?) { #expect(text(body, type) == nil) }

  @Test(
    "a charset parameter on a binary media type does not turn binary data into text",
    arguments: [
      // MessagePack, pixel data, and the start of a PDF.
      ([0x82, 0xa1, 0x61, 0xcd, 0x20, 0x30, 0xa1, 0x62, 0xa3, 0x61, 0x62, 0x63], "application/msgpack; charset=utf-8"),
      ([0x01, 0xe9, 0xe8, 0x41], "application/octet-stream;charset=ISO-8859-1"),
      (Array("%PDF-1.4 ".utf8) + [0xe2, 0xe3, 0xcf, 0xd3], "application/pdf; charset=utf-8"),
    ] as [([UInt8], String)])
  func forcedCharset(body: [UInt8], type: String) { #expect(text(body, type) == nil) }

  @Test("text with an unrecognized media type is decoded with the charset parameter")
  func unusualType() {
    #expect(text(Self.latin, "application/csv; charset=iso-8859-1") == "café")
    #expect(text([0x41, 0, 0xe9, 0], "application/csv; charset=utf-16") == "Aé")
  }

  @Test("a body of mostly invalid bytes is not decoded as text")
  func mostlyWrong() {
    for type in ["text/html; charset=utf-8", nil] { #expect(text(Array(0x80...0xff), type) == nil) }
  }

  @Test("a body that is invalid in its declared charset but valid UTF-8 is decoded as UTF-8")
  func wrongName() { #expect(text(Array("日本語の文".utf8), "text/html; charset=euc-jp") == "日本語の文") }

  @Test(
    "JSON is detected as UTF-8, UTF-16 or UTF-32, and valid UTF-8 overrides the charset in Content-Type",
    arguments: [
      ([0xef, 0xbb, 0xbf, 0x5b, 0x5d], nil, "[]"), ([0x5b, 0, 0x5d, 0], nil, "[]"), ([0, 0x5b, 0, 0x5d], nil, "[]"),
      ([0xff, 0xfe, 0x5b, 0, 0x5d, 0], nil, "[]"), ([0xff, 0xfe, 0, 0, 0x5b, 0, 0, 0, 0x5d, 0, 0, 0], nil, "[]"),
      ([0, 0, 0, 0x5b, 0, 0, 0, 0x5d], nil, "[]"), ([0x5b, 0, 0, 0, 0x5d, 0, 0, 0], nil, "[]"), ([0x31, 0], nil, "1"),
      ([0, 0, 0xfe, 0xff, 0, 0, 0, 0x31], nil, "1"), (Array("\"é\"".utf8), "text/html; charset=iso-8859-1", "\"é\""),
      ([0x22, 0xe9, 0x22], "application/json; charset=iso-8859-1", "\"é\""), ([0x22, 0xe9, 0x22], nil, "\"é\""),
    ] as [([UInt8], String?, String)])
  func json(body: [UInt8], type: String?, expected: String) { #expect(text(body, type, isJSON: true) == expected) }

  @Test("a header value is decoded as UTF-8 if it is valid, and otherwise as one character per byte")
  func headers() {
    let bytes: [UInt8] = [0x61, 0xe9, 0x80, 0xc3, 0xa9, 0xef, 0xbf, 0xbd]
    let fields = [0..<3, 3..<5, 5..<8].map { HTTPHeaders.Field(name: 0..<1, value: $0) }
    let headers = HTTPHeaders(bytes: bytes, fields: fields)
    #expect(headers.texts("A") == ["aé\u{80}", "é", "\u{fffd}"])
    #expect(headers.texts.map(\.value) == headers.texts("a"))
  }
}
