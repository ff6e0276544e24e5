import Clockwork
import HTTP
import Loop
import Messages
import Net

/// One write, which a standby coordinator streams to the active coordinator. The standby streams the response to the
/// client, and never retries the request.
///
/// Guarded by: the loop's thread.
final class ForwardedRequest {
  /// Marks a request that must not be forwarded again.
  static let header = "Ignareo-Forwarded-By"

  private static let requestHeaders =
    ["Authorization", "Cookie", "Idempotency-Key", "Content-Type", "Content-Encoding", TraceParent.field]
    + BatchOptions.all.compactMap(\.header)
  private static let responseHeaders = [
    "Content-Type", "Location", "Retry-After", "WWW-Authenticate", "Accept-Encoding", "Cache-Control",
  ]
  /// How long the active coordinator may be silent before its response begins.
  private static let idleTimeout = Duration.seconds(60)
  /// Roughly how many bytes an upload buffers before reading from the client is paused.
  private static let bufferBytes = 320 << 10

  private let exchange: HTTPExchange
  /// Responds with an error that has this cause. Called only if the request has certainly had no effect.
  private let refuse: (String) -> Void
  /// The length of the request body; nil if it is not known in advance.
  private let length: Int?
  private let upload: HTTPUpload
  /// The outgoing request. Nil once it has ended.
  private var transfer: HTTPTransfer?
  private var receivedBytes = 0
  /// Whether the whole body was passed on. No write takes effect before its last byte.
  private var hasWholeBody = false
  /// Why the client's request body could not be passed on.
  private var bodyError: HTTPError?
  private var hasResponse = false

  init(_ exchange: HTTPExchange, refuse: @escaping (String) -> Void) {
    self.exchange = exchange
    self.refuse = refuse
    length =
      switch exchange.request.framing {
      case .none: 0
      case .length(let count): count
      case .chunked, .untilClose: nil
      }
    upload = HTTPUpload(byteCount: length)
  }

  func start(_ base: HTTPClientRequest, from standby: String, with client: HTTPClient, onEnd: @escaping () -> Void) {
    var request = base
    request.headers = exchange.request.headers.only(Self.requestHeaders)
    request.headers.add(Self.header, standby)
    request.body = .upload(upload)
    // No overall timeout is needed, because both servers abort a request whose body arrives too slowly.
    request.timeout = nil
    request.idleTimeout = Self.idleTimeout
    transfer = client.start(request) { [self] in
      relay($0)
    } onBody: { [self] in
      relay(body: $0)
    } onEnd: { [self] result in
      transfer = nil
      upload.onDrain = nil
      onEnd()
      finish(result)
    }
    upload.onDrain = { [exchange] in exchange.resumeBody() }
    exchange.onAbort { [weak self] in self?.cancel() }
    exchange.readBody { [weak self] in self?.forwardBodyEvent($0) }
  }

  func cancel() { transfer?.cancel() }

  private func forwardBodyEvent(_ event: HTTPExchange.BodyEvent) {
    guard transfer != nil else { return }
    switch event {
    case .chunk(let bytes):
      receivedBytes += bytes.count
      do throws(HTTPError) { try exchange.setBufferedBytes(min(receivedBytes, Self.bufferBytes)) } catch {
        return fail(error)
      }
      hasWholeBody = receivedBytes == length
      upload.write(bytes)
      if upload.isCongested { exchange.pauseBody() }
    case .end:
      hasWholeBody = true
      upload.finish()
    case .failed(let error): fail(error)
    }
  }

  private func fail(_ error: HTTPError) {
    bodyError = error
    cancel()
  }

  private func relay(_ head: HTTPClientResponse.Head) {
    hasResponse = true
    // A followed batch is silent until its next result. If the active coordinator freezes meanwhile, it loses its
    // lease, and `Forwarder` cancels the request. TCP keepalive detects a host that has vanished.
    transfer?.endIdleTimeout()
    let headers = head.headers.only(Self.responseHeaders)
    if let length = head.status == 204 ? 0 : head.headers["Content-Length"].flatMap({ Int($0) }) {
      exchange.startResponse(status: head.status, headers: headers, length: length)
    } else {
      exchange.startStream(status: head.status, headers: headers)
    }
  }

  private func relay(body: [UInt8]) {
    exchange.write(body)
    guard exchange.isCongested else { return }
    transfer?.pause()
    exchange.onDrain { [weak self] in self?.transfer?.resume() }
  }

  private func finish(_ result: Result<HTTPClientTiming, HTTPClientError>) {
    guard case .failure(let error) = result else { return exchange.finish() }
    guard !hasResponse else { return exchange.abort() }
    if let bodyError { return exchange.respond(bodyError) }
    // If the write may have taken effect, drop the connection, because any response would claim to know the outcome.
    if error.isKnownUnprocessed || !hasWholeBody { refuse(error.message) } else { exchange.abort() }
  }
}

extension HTTPHeaders {
  /// Returns only the named headers. Values are copied byte for byte, because they may not be valid UTF-8.
  fileprivate func only(_ names: [String]) -> HTTPHeaders {
    let wanted = names.map { $0.lowercased() }
    var headers = HTTPHeaders()
    forEach { name, value in
      let name = String(decoding: name, as: UTF8.self)
      if wanted.contains(name.lowercased()) { headers.add(name, bytes: value) }
    }
    return headers
  }
}
