import HTTP
import Pagination

/// Fuzzes the HTTP response parser. The events must not depend on how the input is chunked. Parsed responses, and the
/// links of a `Link` header, must survive a round trip through serialization.
func fuzzHTTPResponses(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  for method in ["GET", "HEAD", "CONNECT"] {
    let whole = parseEvents(bytes, .whole, method)
    require(parseEvents(bytes, .uneven, method) == whole, "uneven pieces say something else")
    guard method != "CONNECT" else { continue }
    if method == "GET" { require(parseEvents(bytes, .single, method) == whole, "single bytes say something else") }
    let (events, text) = rewritten(whole)
    require(parseEvents(text, .whole, method) == events, "what was written reads otherwise")
  }
  checkLinks(in: String(decoding: bytes, as: UTF8.self))
  return 0
}

private func checkLinks(in field: String) {
  func quoted(_ text: String) -> [UInt8] {
    [0x22] + text.utf8.flatMap { $0 == 0x22 || $0 == 0x5c ? [0x5c, $0] : [$0] } + [0x22]
  }
  let links = LinkHeader.links(in: field)
  var written: [UInt8] = []
  for link in links {
    written += Array("<\(link.target)>; rel=".utf8) + quoted(link.relations.joined(separator: " "))
    if let anchor = link.anchor { written += Array("; anchor=".utf8) + quoted(anchor) }
    written += ", ".utf8
  }
  require(LinkHeader.links(in: String(decoding: written, as: UTF8.self)) == links, "written links read otherwise")
}

private enum ParseEvent: Equatable {
  case head(HTTPResponseHead, isFinal: Bool)
  case body([UInt8])
  case end(HTTPHeaders)
  case failed(HTTPError)

  static func == (left: ParseEvent, right: ParseEvent) -> Bool {
    switch (left, right) {
    case (.head(let left, let isFinal), .head(let right, let isAlsoFinal)):
      left.status == right.status && left.framing == right.framing && left.keepsAlive == right.keepsAlive
        && left.version == right.version && isFinal == isAlsoFinal
        && withoutFramingHeaders(left.headers) == withoutFramingHeaders(right.headers)
    case (.body(let left), .body(let right)): left == right
    case (.end(let left), .end(let right)): left == right
    case (.failed(let left), .failed(let right)): left == right
    default: false
    }
  }
}

/// Removes the framing and connection headers, which the serializer sets itself.
private func withoutFramingHeaders(_ headers: HTTPHeaders) -> HTTPHeaders {
  var headers = headers
  for name in ["Content-Length", "Transfer-Encoding", "Connection"] { headers.remove(name) }
  return headers
}

private func parseEvents(_ bytes: [UInt8], _ chunking: Chunking, _ method: String) -> [ParseEvent] {
  var parser = HTTPResponseParser()
  parser.requestMethod = method
  var all: [ParseEvent] = []
  do {
    for piece in chunking.chunks(bytes) {
      var offset = 0
      while true {
        let before = offset
        guard let event = try parser.next(in: piece.span, at: &offset) else { break }
        require(before <= offset && offset <= piece.count, "the place left the input")
        append(event, piece, &all)
      }
      require(offset == piece.count, "input is left behind")
    }
    if let event = try parser.endOfInput() { append(event, [], &all) }
  } catch {
    require(error.status == 502, "a response's error has another status")
    return all + [.failed(error)]
  }
  return all
}

private func append(_ event: HTTPResponseParser.Event, _ piece: [UInt8], _ all: inout [ParseEvent]) {
  switch event {
  case .informational(let head): all.append(.head(head, isFinal: false))
  case .head(let head): all.append(.head(head, isFinal: true))
  case .end(let trailers): all.append(.end(withoutFramingHeaders(trailers)))
  case .body(let range):
    if case .body(let part) = all.last {
      all[all.count - 1] = .body(part + piece[range])
    } else {
      all.append(.body(Array(piece[range])))
    }
  }
}

/// Whether the connection closes because of an irregularity in the response, which the serializer would not reproduce.
private func closesIrregularly(_ head: HTTPResponseHead) -> Bool {
  let words = (head.headers["connection"] ?? "").lowercased().split { $0 == "," || $0 == " " || $0 == "\t" }
  return !head.keepsAlive && head.framing != .untilClose && words != ["close"]
}

/// Serializes the leading complete HTTP/1.1 responses, and returns the bytes with the events that parsing them must
/// yield.
private func rewritten(_ all: [ParseEvent]) -> (events: [ParseEvent], bytes: [UInt8]) {
  var events: [ParseEvent] = []
  var bytes: [UInt8] = []
  var rest = all[...]
  while case .head(let head, let isFinal)? = rest.popFirst(), head.version == .http11, !closesIrregularly(head) {
    var message: [ParseEvent] = [.head(head, isFinal: isFinal)]
    var text: [UInt8] = []
    HTTPWire.appendResponseHead(
      status: head.status, headers: head.headers, framing: head.framing, keepsAlive: head.keepsAlive, to: &text)
    if isFinal {
      var body: [UInt8] = []
      if case .body(let part)? = rest.first { body = part }
      if !body.isEmpty { message.append(rest.removeFirst()) }
      guard case .end(let trailers)? = rest.popFirst() else { break }
      if head.framing == .chunked {
        HTTPWire.appendChunk(body, to: &text)
        HTTPWire.appendLastChunk(trailers: trailers, to: &text)
      } else {
        text += body
      }
      message.append(.end(trailers))
    }
    events += message
    bytes += text
  }
  return (events, bytes)
}
