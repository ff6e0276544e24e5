import HTTP

/// Fuzzes the HTTP request parser. The events must not depend on how the input is chunked, and parsed requests must
/// survive a round trip through serialization.
func fuzzHTTPRequests(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  var tight = HTTPLimits()
  tight.maxStartLineBytes = 40
  tight.maxHeaderBlockBytes = 100
  tight.maxHeaderFields = 4
  tight.maxChunkLineBytes = 8
  tight.maxTrailerBlockBytes = 20
  tight.maxTrailerFields = 2
  tight.maxBodyBytes = 16
  tight.maxEmptyLines = 2
  for limits in [HTTPLimits.standard, tight] {
    let whole = parseEvents(bytes, .whole, limits)
    require(parseEvents(bytes, .single, limits) == whole, "single bytes say something else")
    require(parseEvents(bytes, .uneven, limits) == whole, "uneven pieces say something else")
  }
  let whole = parseEvents(bytes, .whole, .standard)
  for case .head(let head) in whole { check(head) }
  let (events, text) = rewritten(whole)
  require(parseEvents(text, .whole, .standard) == events, "what was written reads otherwise")
  return 0
}

private enum ParseEvent: Equatable {
  case head(HTTPRequestHead)
  case body([UInt8])
  case end(HTTPHeaders)
  case failed(HTTPError)

  static func == (left: ParseEvent, right: ParseEvent) -> Bool {
    switch (left, right) {
    case (.head(let left), .head(let right)): same(left, right)
    case (.body(let left), .body(let right)): left == right
    case (.end(let left), .end(let right)): left == right
    case (.failed(let left), .failed(let right)): left == right
    default: false
    }
  }
}

private func same(_ left: HTTPRequestHead, _ right: HTTPRequestHead) -> Bool {
  left.method == right.method && left.target == right.target && left.path == right.path && left.query == right.query
    && left.version == right.version && left.framing == right.framing && left.keepsAlive == right.keepsAlive
    && left.expectsContinue == right.expectsContinue && left.authority == right.authority
    && unframed(left.headers) == unframed(right.headers)
}

private func unframed(_ headers: HTTPHeaders) -> HTTPHeaders {
  var headers = headers
  headers.remove("Content-Length")
  headers.remove("Transfer-Encoding")
  return headers
}

private func parseEvents(_ bytes: [UInt8], _ chunking: Chunking, _ limits: HTTPLimits) -> [ParseEvent] {
  var parser = HTTPRequestParser(limits: limits)
  var all: [ParseEvent] = []
  for piece in chunking.chunks(bytes) {
    var offset = 0
    var before = 0
    do {
      while let event = try parser.next(in: piece.span, at: &offset) {
        require(before <= offset && offset <= piece.count, "the place left the input")
        switch event {
        case .head(let head): all.append(.head(head))
        case .end(let trailers): all.append(.end(unframed(trailers)))
        case .body(let range):
          require(before <= range.lowerBound && range.upperBound == offset && !range.isEmpty, "a body's odd range")
          if case .body(let part) = all.last {
            all[all.count - 1] = .body(part + piece[range])
          } else {
            all.append(.body(Array(piece[range])))
          }
        }
        before = offset
      }
    } catch {
      require(repeatedError(by: &parser) == error, "an error is not thrown again")
      return all + [.failed(error)]
    }
    require(offset == piece.count, "input is left behind")
  }
  return all
}

/// Serializes the leading complete HTTP/1.1 requests, and returns the bytes with the events that parsing them must
/// yield.
private func rewritten(_ all: [ParseEvent]) -> (events: [ParseEvent], bytes: [UInt8]) {
  var events: [ParseEvent] = []
  var bytes: [UInt8] = []
  var rest = all[...]
  while case .head(let head)? = rest.popFirst(), head.version == .http11 {
    var body: [UInt8] = []
    if case .body(let part)? = rest.first { body = part }
    if !body.isEmpty { rest.removeFirst() }
    guard case .end(let trailers)? = rest.popFirst() else { break }
    bytes += "\(head.method) \(head.target) HTTP/1.1\r\n".utf8
    head.headers.forEach { name, value in bytes += Array(name) + ": ".utf8 + Array(value) + "\r\n".utf8 }
    bytes += "\r\n".utf8
    if head.framing == .chunked {
      HTTPWire.appendChunk(body.prefix(3), to: &bytes)
      HTTPWire.appendChunk(body.dropFirst(3), to: &bytes)
      HTTPWire.appendLastChunk(trailers: trailers, to: &bytes)
    } else {
      bytes += body
    }
    events.append(.head(head))
    if !body.isEmpty { events.append(.body(body)) }
    events.append(.end(trailers))
  }
  return (events, bytes)
}

/// Checks the invariants of every request head that the parser accepts.
private func check(_ head: HTTPRequestHead) {
  let lengths = head.headers.values("Content-Length")
  require(lengths.count <= 1, "two lengths passed")
  require(lengths.isEmpty || !head.headers.contains("Transfer-Encoding"), "a length beside a coding passed")
  require(head.framing != .untilClose, "a request that never ends")
  require(head.version == .http10 || head.headers.values("Host").count == 1, "not one Host")
  require(head.path.isEmpty || head.path.hasPrefix("/"), "a path without its slash")
  head.headers.forEach { name, value in
    require(!value.contains { $0 < 0x20 && $0 != 0x09 || $0 == 0x7f }, "a control character in a field")
    require(name.allSatisfy { $0 > 0x20 && $0 < 0x7f }, "a name that is no token")
  }
  _ = (head.pathSegments, head.headers.contentType, head.headers.description)
  let query = head.query
  require(Query(Array(query.encoded.utf8)) == Query(items: query.items), "a query reads otherwise once written")
  if let text = head.authority, let authority = Authority(text) {
    require(Authority(authority.description) == authority, "an authority reads otherwise once written")
  }
  if let media = head.headers.contentType {
    require(MediaType(media.description) == media, "a media type reads otherwise once written")
    _ = head.headers.accept.best(of: [media, .json])
  }
  if let responseHeaders = try? WebSocketHandshake.accept(head) {
    require(responseHeaders["Sec-WebSocket-Accept"]?.utf8.count == 28, "an accept key of another length")
    require(head.methodIs("GET") && head.framing == .none, "a WebSocket from a request with a body")
  }
}

/// Returns the error that a failed parser throws when it receives more input.
private func repeatedError(by parser: inout HTTPRequestParser) -> HTTPError? {
  let more: [UInt8] = [0x41]
  var offset = 0
  do {
    _ = try parser.next(in: more.span, at: &offset)
    return nil
  } catch { return error }
}

extension HTTPWire {
  static func appendChunk(_ chunk: some Collection<UInt8>, to bytes: inout [UInt8]) {
    guard !chunk.isEmpty else { return }
    appendChunkHead(length: chunk.count, to: &bytes)
    bytes += chunk
    bytes += chunkEnd
  }
}
