import HTTP
import Testing

@testable import Ignareo

private func text(_ body: [UInt8], _ type: String?, isJSON: Bool = false) -> String? {
  BodyText.read(body, type: type.map { Array($0.utf8)[...] }, isJSON: isJSON).map {
    String(decoding: $0, as: UTF8.self)
  }
}

@Suite("An answer's body as text")
struct BodyTextTests {
  private static let latin: [UInt8] = Array("caf".utf8) + [0xe9]
  private static let russian: [UInt8] = [0xcf, 0xf0, 0xe8]

  @Test(
    "its charset is what a byte order mark says, else its Content-Type, else the page itself",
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
    "a page names its charset as HTML and XML allow it",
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
    "what looks like a page's charset and is none changes nothing",
    arguments: [
      "<!-- <meta charset=windows-1251> -->é", "<meta name=charset content=windows-1251>é",
      "<a title='<meta charset=windows-1251>'>é", "<meta charset=utf-16>é", "<meta charset=é", "<meta", "<", "<!--é",
      "<é",
      "<meta charset", "<meta charset='", "<meta charset=\"windows-1251é",
    ])
  func noCharset(page: String) { #expect(text(Array(page.utf8), "text/html") == page) }

  @Test("only a page names its own charset")
  func noPage() {
    let quoted = Array("<meta charset=windows-1251>é".utf8)
    #expect(text(quoted, "text/plain") == "<meta charset=windows-1251>é")
    #expect(text(quoted, "application/json") == "<meta charset=windows-1251>é")
  }

  @Test(
    "without a charset it is UTF-8 where most of it is, else a text's bytes are windows-1252",
    arguments: [
      (Array("naïve ".utf8) + [0xc3], "text/plain", "naïve \u{fffd}"), (latin, "text/html", "café"),
      (latin, nil, "café"), ([0x47, 0x72, 0xfc, 0xdf, 0x65], nil, "Grüße"), (latin, "text/csv", "café"),
      (latin, "application/json", "café"), (latin, "image/png", nil),
      (latin, "application/octet-stream", nil), (russian, nil, nil), (russian, "text/plain", "Ïðè"),
      (Array("é".utf8), "application/octet-stream", "é"), ([], "text/html", ""), ([], nil, ""),
    ] as [([UInt8], String?, String?)])
  func unnamed(body: [UInt8], type: String?, expected: String?) { #expect(text(body, type) == expected) }

  @Test("a byte that is wrong is U+FFFD, and the letters around it stay")
  func flaw() {
    #expect(text(Array("a long text ".utf8) + [0xff], "text/html; charset=utf-8") == "a long text \u{fffd}")
    #expect(text(Self.latin, "text/html; charset=utf-8") == "caf\u{fffd}")
  }

  @Test(
    "what is no text is none, whatever it is called",
    arguments: [
      [0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a, 0, 0, 0, 0x0d], [0xff, 0xd8, 0xff, 0xe0, 0, 0x10],
      [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3, 0xcb, 0x48],
    ] as [[UInt8]], ["text/html; charset=utf-8", "text/html; charset=gbk", nil])
  func binary(body: [UInt8], type: String?) { #expect(text(body, type) == nil) }

  @Test(
    "a charset beside a type that is no text's makes no text of other bytes",
    arguments: [
      // MessagePack, pixel data, and the start of a PDF.
      ([0x82, 0xa1, 0x61, 0xcd, 0x20, 0x30, 0xa1, 0x62, 0xa3, 0x61, 0x62, 0x63], "application/msgpack; charset=utf-8"),
      ([0x01, 0xe9, 0xe8, 0x41], "application/octet-stream;charset=ISO-8859-1"),
      (Array("%PDF-1.4 ".utf8) + [0xe2, 0xe3, 0xcf, 0xd3], "application/pdf; charset=utf-8"),
    ] as [([UInt8], String)])
  func forcedCharset(body: [UInt8], type: String) { #expect(text(body, type) == nil) }

  @Test("a type that says nothing leaves a text one, in the charset that stands beside it")
  func unusualType() {
    #expect(text(Self.latin, "application/csv; charset=iso-8859-1") == "café")
    #expect(text([0x41, 0, 0xe9, 0], "application/csv; charset=utf-16") == "Aé")
  }

  @Test("bytes of which most are wrong are no text")
  func mostlyWrong() {
    for type in ["text/html; charset=utf-8", nil] { #expect(text(Array(0x80...0xff), type) == nil) }
  }

  @Test("what is wrong in its charset and right in UTF-8 is UTF-8")
  func wrongName() { #expect(text(Array("日本語の文".utf8), "text/html; charset=euc-jp") == "日本語の文") }

  @Test(
    "JSON is read in each of its forms, and is UTF-8 before its Content-Type is believed",
    arguments: [
      ([0xef, 0xbb, 0xbf, 0x5b, 0x5d], nil, "[]"), ([0x5b, 0, 0x5d, 0], nil, "[]"), ([0, 0x5b, 0, 0x5d], nil, "[]"),
      ([0xff, 0xfe, 0x5b, 0, 0x5d, 0], nil, "[]"), ([0xff, 0xfe, 0, 0, 0x5b, 0, 0, 0, 0x5d, 0, 0, 0], nil, "[]"),
      ([0, 0, 0, 0x5b, 0, 0, 0, 0x5d], nil, "[]"), ([0x5b, 0, 0, 0, 0x5d, 0, 0, 0], nil, "[]"), ([0x31, 0], nil, "1"),
      ([0, 0, 0xfe, 0xff, 0, 0, 0, 0x31], nil, "1"), (Array("\"é\"".utf8), "text/html; charset=iso-8859-1", "\"é\""),
      ([0x22, 0xe9, 0x22], "application/json; charset=iso-8859-1", "\"é\""), ([0x22, 0xe9, 0x22], nil, "\"é\""),
    ] as [([UInt8], String?, String)])
  func json(body: [UInt8], type: String?, expected: String) { #expect(text(body, type, isJSON: true) == expected) }

  @Test("a header's value is UTF-8, or else has a letter for each of its bytes")
  func headers() {
    let bytes: [UInt8] = [0x61, 0xe9, 0x80, 0xc3, 0xa9, 0xef, 0xbf, 0xbd]
    let fields = [0..<3, 3..<5, 5..<8].map { HTTPHeaders.Field(name: 0..<1, value: $0) }
    let headers = HTTPHeaders(bytes: bytes, fields: fields)
    #expect(headers.texts("A") == ["aé\u{80}", "é", "\u{fffd}"])
    #expect(headers.texts.map(\.value) == headers.texts("a"))
  }
}
