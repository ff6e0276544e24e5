import HTTP
import Testing

@Suite("Responses")
struct ResponseParserTests {
  static let table: [(String, [String], [Said])] = [
    (
      "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello", ["GET"],
      [.head("200 OK length(5) keeps:true\nContent-Length: 5"), .body("hello"), .end("")]
    ),
    (
      "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nHTTP/1.1 304\r\nContent-Length: 9\r\n\r\n", ["HEAD", "GET"],
      [
        .head("200 OK none keeps:true\nContent-Length: 5"), .end(""),
        .head("304  none keeps:true\nContent-Length: 9"), .end(""),
      ]
    ),
    (
      "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Hints\r\nLink: x\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n", ["POST"],
      [.informational(100), .informational(103), .head("204 No Content none keeps:true\n"), .end("")]
    ),
    (
      "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\n\r\n", ["GET"],
      [.head("101 Switching Protocols none keeps:true\nUpgrade: websocket"), .end("")]
    ),
    (
      "HTTP/1.1 200 OK\r\n\r\nuntil the end", ["GET"],
      [.head("200 OK untilClose keeps:false\n"), .body("until the end"), .end("")]
    ),
    (
      "HTTP/1.0 200 OK\r\nContent-Length: 1\r\nConnection: keep-alive\r\n\r\nx", ["GET"],
      [.head("200 OK length(1) keeps:true\nContent-Length: 1\nConnection: keep-alive"), .body("x"), .end("")]
    ),
    (
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n"
        + "3\r\nabc\r\n2;x\r\nde\r\n0\r\nT: v\r\n\r\n",
      ["GET"],
      [
        .head("200 OK chunked keeps:false\nTransfer-Encoding: chunked\nConnection: close"), .body("abcde"),
        .end("T: v"),
      ]
    ),
    // Malformed chunk extensions are tolerated in a response, unlike in a request.
    (
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2;\r\nab\r\n1;a=\"b\r\nc\r\n0; \r\n\r\n", ["GET"],
      [.head("200 OK chunked keeps:true\nTransfer-Encoding: chunked"), .body("abc"), .end("")]
    ),
    // Common server errors are tolerated: bare line feeds, folded lines and a repeated `Content-Length` value.
    (
      "HTTP/1.1 200 OK\nA: b\n c\nContent-Length: 2, 2\n\nhi", ["GET"],
      [.head("200 OK length(2) keeps:true\nA: b  c\nContent-Length: 2, 2"), .body("hi"), .end("")]
    ),
    (
      "HTTP/1.1 200\r\nContent-Length: 0\r\n\r\n", ["GET"],
      [.head("200  none keeps:true\nContent-Length: 0"), .end("")]
    ),
    (
      "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n", ["CONNECT"],
      [.head("200 OK none keeps:true\nContent-Length: 9"), .end("")]
    ),
    ("", ["GET"], []),
    // If the framing is ambiguous, the connection is not kept alive.
    (
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: identity\r\n\r\nto the end", ["GET"],
      [.head("200 OK untilClose keeps:false\nTransfer-Encoding: identity"), .body("to the end"), .end("")]
    ),
    (
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: Identity\r\nContent-Length: 2\r\n\r\nhi", ["GET"],
      [.head("200 OK length(2) keeps:false\nTransfer-Encoding: Identity\nContent-Length: 2"), .body("hi"), .end("")]
    ),
    (
      "HTTP/1.1 200 OK\r\nContent-Length: 9\r\nTransfer-Encoding: identity, chunked\r\n\r\n2\r\nhi\r\n0\r\n\r\n",
      ["GET"],
      [
        .head("200 OK chunked keeps:false\nContent-Length: 9\nTransfer-Encoding: identity, chunked"), .body("hi"),
        .end(""),
      ]
    ),
    (
      "HTTP/1.0 200 OK\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n\r\n2  \r\nhi\r\n0\r\n", ["GET"],
      [
        .head("200 OK chunked keeps:false\nConnection: keep-alive\nTransfer-Encoding: chunked"), .body("hi"), .end(""),
      ]
    ),
    (
      "\r\n\nHTTP/1.1\t200  Fine\r\nContent-Length:\r\n\r\nx", ["GET"],
      [.head("200  Fine untilClose keeps:false\nContent-Length: "), .body("x"), .end("")]
    ),
    (
      "ICY 200 OK\r\nicy-name: x\r\n\r\nmusic", ["GET"],
      [.head("200 OK untilClose keeps:false\nicy-name: x"), .body("music"), .end("")]
    ),
    // Lines that are not valid fields are skipped, and whitespace around a field name is trimmed.
    (
      "HTTP/1.1 200 OK\r\n A : b\r\nno field\r\n: c\r\nD(e): f\r\nG: h\u{1}i\r\nContent-Length : 1\r\n\r\nx", ["GET"],
      [.head("200 OK length(1) keeps:false\nA: b\nG: h i\nContent-Length: 1"), .body("x"), .end("")]
    ),
  ]

  @Test("a response is parsed to its end, however the input is split", arguments: table)
  func read(_ text: String, _ methods: [String], _ expected: [Said]) {
    #expect(readResponses(text, methods: methods) == expected)
    #expect(readResponses(text, .single, methods: methods) == expected)
    #expect(readResponses(text, .sizes([5, 2]), methods: methods) == expected)
  }

  @Test(
    "a malformed or truncated response fails with 502",
    arguments: [
      "SSH-2.0-OpenSSH\r\n", "HTTP/1.1\r\n\r\n", "HTTP/1.1 20\r\n\r\n", "HTTP/1.1 2000 OK\r\n\r\n",
      "HTTP/1.1 099 X\r\n\r\n",
      "HTTP/1.1200 OK\r\n\r\n", "HTTP/2.0 200 OK\r\n\r\n", "HTTP/1.1 200 O\0K\r\n\r\n",
      "HTTP/1.1 200 OK\r\nA: \0b\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhell",
      "HTTP/1.1 200 OK\r\nContent-Length: 5\r\nContent-Length: 6\r\n\r\nhello!",
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked, chunked\r\n\r\n0\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Le",
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n",
      "HTTP/1.1 200 OK\r\nContent-Length: x\r\n\r\n",
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhel",
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n", String(repeating: "\r\n", count: 20),
      "HTTP/1.1 100 Continue\r\n\r\nHTTP", "H",
    ])
  func refused(_ text: String) {
    #expect(readResponses(text).last == .failed(502))
    #expect(readResponses(text, .single).last == .failed(502))
  }

  @Test("line folding (obs-fold) in a field value is replaced with spaces")
  func folding() {
    let said = readResponses("HTTP/1.1 204 X\r\nA: b \r\n\t c\r\n   d\r\n\r\n")
    #expect(said.first == .head("204 X none keeps:true\nA: b     c     d"))
  }

  @Test("a folded line that is blank or follows an empty value leaves no leading or trailing whitespace")
  func emptyFolding() {
    let text = "HTTP/1.1 204 X\r\nA:\r\n b\tc\r\n \r\nB: \r\n\t\r\n \r\nC: d\r\n \r\n e\r\n\r\n"
    #expect(readResponses(text).first == .head("204 X none keeps:true\nA: b\tc\nB: \nC: d      e"))
  }
}
