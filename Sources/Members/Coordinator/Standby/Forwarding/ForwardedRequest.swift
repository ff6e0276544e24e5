import Clockwork
import HTTP
import Loop
import Messages
import Net

/// One request to add tasks to a queue, which a standby coordinator streams to the active coordinator. The standby
/// relays the response to the client, and never retries the request.
///
/// Guarded by: the loop's thread.
final class ForwardedRequest {
  /// Marks a request that must not be forwarded again.
  static let header = "Ignareo-Forwarded-By"

  private static let requestHeaders = [
    "Authorization", "Cookie", "Idempotency-Key", "Content-Type", "Content-Encoding", TraceParent.field, Secrets.header,
  ]
  private static let responseHeaders = [
    "Content-Type", "Location", "Retry-After", "WWW-Authenticate", "Accept-Encoding",
  ]
  private static let maxResponseBytes = 1 << 20
  /// Roughly how many bytes an upload buffers before reading from the client is paused.
  private static let bufferBytes = 320 << 10

  private let exchange: HTTPExchange
  /// Builds the error response from a cause. Used only if the tasks were certainly not added.
  private let makeRefusal: (String) -> Problem
  /// The length of the request body; nil if it is not known in advance.
  private let length: Int?
  private let upload: HTTPUpload
  /// The outgoing request. Nil once it has ended.
  private var transfer: HTTPTransfer?
  private var receivedBytes = 0
  /// Whether the whole body was passed on. Adding tasks is atomic, so none can have been added before the last byte.
  private var hasWholeBody = false
  /// Why the client's request body could not be passed on.
  private var bodyError: HTTPError?
  private var responseHead: HTTPClientResponse.Head?
  private var responseBody: [UInt8] = []

  init(_ exchange: HTTPExchange, makeRefusal: @escaping (String) -> Problem) {
    self.exchange = exchange
    self.makeRefusal = makeRefusal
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
    request.maxBodyBytes = Self.maxResponseBytes
    // No overall timeout is needed, because both servers abort a request whose body arrives too slowly.
    request.timeout = nil
    request.idleTimeout = .seconds(60)
    transfer = client.start(request) { [self] in
      responseHead = $0
    } onBody: { [self] in
      responseBody += $0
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

  private func finish(_ result: Result<HTTPClientTiming, HTTPClientError>) {
    if let bodyError { return exchange.respond(bodyError) }
    if case .failure(let error) = result {
      // If the tasks may have been added, drop the connection, because any response would claim to know the outcome.
      guard error.isKnownUnprocessed || !hasWholeBody else { return exchange.abort() }
      return refuse(error.message)
    }
    // Released versions of the coordinator respond with a redirect after stepping down.
    guard let responseHead, responseHead.status != 307 else { return refuse("it is no longer active") }
    exchange.respond(
      status: responseHead.status, headers: responseHead.headers.only(Self.responseHeaders), body: responseBody)
  }

  private func refuse(_ cause: String) {
    exchange.closeAfterResponse()
    exchange.respond(makeRefusal(cause))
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
