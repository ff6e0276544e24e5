internal import Fetch
internal import Gate
internal import HTTP
internal import JSON
internal import Loop
internal import Net

/// An HTTP client with its own cookies and default options. Create one with `TaskContext.session(_:)`.
///
/// ```swift
/// let shop = context.session(Session.Options(baseURL: "https://shop.example/api"))
/// try await shop.post("/login", body: .form([("user", "ann"), ("password", "secret")])).checked()
/// let items = try await shop.get("/items", query: [("page", "2")]).checked().json()
/// context.log(items.text)
/// ```
///
/// Sessions are cheap, because all sessions on an event loop share its keep-alive connections. You can use a session
/// from any task or actor, and its requests run on the event loop of the task that created it.
///
/// A session counts toward the attempt that created it: that attempt's limit for each host applies to its requests, and
/// its writes are side effects of that attempt. It still works after the attempt has ended, so tasks can share a
/// login. A write that starts after that is an effect of no attempt.
///
/// A failed request throws a `TaskFailure` with the code `dns`, `connect`, `tls`, `lost`, `timeout`, `tooLarge`,
/// `badArguments`, `httpStatus` (a redirect could not be followed) or `rejected` (the node's SSRF protection blocks the
/// destination). Cancelling the calling task aborts the request, which then throws `CancellationError`. An error
/// status, such as 404, does not throw unless you call `Response.checked()`.
public final class Session: Sendable {
  /// The body of a request.
  public enum Body: Sendable {
    /// No body.
    case none
    /// Raw bytes. The session does not add a `Content-Type` header.
    case bytes([UInt8])
    /// Text, encoded as UTF-8. The session does not add a `Content-Type` header.
    case text(String)
    /// Form fields, percent-encoded in the given order. `Content-Type` defaults to `application/x-www-form-urlencoded`.
    case form([(name: String, value: String)])
  }

  let jar = LockedCookieJar()
  /// The state of the attempt that created this session, which the attempt shares with its child tasks.
  private let shared: TaskRun.Shared
  private let currentOptions: Lock<Options>

  init(_ shared: TaskRun.Shared, _ options: Options) {
    self.shared = shared
    currentOptions = Lock(options)
  }

  /// The object that runs the tasks of this session's event loop and owns the loop's HTTP client.
  private var runner: LoopRunner { shared.runner }

  /// The defaults for this session's requests.
  ///
  /// A change applies to subsequent requests. For example, you can add an `Authorization` header after logging in.
  /// Changing one option reads and then writes all of them, so of two simultaneous changes, one may be lost.
  public var options: Options {
    get { currentOptions.withLock { $0 } }
    set { currentOptions.withLock { $0 = newValue } }
  }

  /// Sends a request and returns the complete response, whatever its status.
  ///
  /// - Parameters:
  ///   - method: The HTTP method, such as `"GET"`.
  ///   - url: An absolute URL, or a path that is appended to `Options.baseURL`.
  ///   - query: Query parameters, which are percent-encoded and appended to any query that the URL already has.
  ///   - headers: Additional headers. Each replaces the session's header of the same name. `Content-Length`,
  ///     `Transfer-Encoding` and `Connection` are managed by the HTTP client, and setting them is an error (except for
  ///     `Connection: keep-alive`, which is ignored).
  ///   - body: The request body. Defaults to no body.
  ///   - timeout: The timeout for the whole request, including redirects. If `nil`, `Options.timeout` applies.
  ///   - followsRedirects: Whether to follow redirects. If `nil`, `Options.followsRedirects` applies.
  /// - Throws: A `TaskFailure` with one of the codes listed under `Session` if the request fails, or
  ///   `CancellationError` if the calling task is cancelled.
  public func request(
    _ method: String, _ url: String, query: [(name: String, value: String)] = [], headers: [String: String] = [:],
    body: Body = .none, timeout: Duration? = nil, followsRedirects: Bool? = nil
  ) async throws -> Response {
    try await send(method, url, query, headers, EncodedBody(body), timeout, followsRedirects)
  }

  /// Sends a request with a JSON body, and returns the complete response, whatever its status.
  ///
  /// The body is `json` encoded as JSON, and `Content-Type` defaults to `application/json`. A `URL` is a string, a
  /// `Decimal` is a number, and `Data` is an array of bytes. In all other respects, this method behaves like
  /// `request(_:_:query:headers:body:timeout:followsRedirects:)`.
  ///
  /// - Throws: A `TaskFailure` if the request fails, or with the code `internal` if JSON cannot represent the value.
  ///   `CancellationError` if the calling task is cancelled.
  public func request(
    _ method: String, _ url: String, query: [(name: String, value: String)] = [], headers: [String: String] = [:],
    json: some Encodable & Sendable, timeout: Duration? = nil, followsRedirects: Bool? = nil
  ) async throws -> Response {
    try await send(method, url, query, headers, EncodedBody(json: json), timeout, followsRedirects)
  }

  @inline(__always)
  private func send(
    _ method: String, _ url: String, _ query: [(name: String, value: String)], _ headers: [String: String],
    _ content: EncodedBody?, _ timeout: Duration?, _ followsRedirects: Bool?
  ) async throws -> Response {
    guard runner.loop.isPinned() else {
      return try await sendThroughBridge(method, url, query, headers, content, timeout, followsRedirects)
    }
    let transfer = try makeTransfer(method, url, query, headers, content, timeout, followsRedirects)
    await runner.client.run(transfer)
    return try takeResponse(transfer, method)
  }

  @inline(never)
  private func sendThroughBridge(
    _ method: String, _ url: String, _ query: [(name: String, value: String)], _ headers: [String: String],
    _ content: EncodedBody?, _ timeout: Duration?, _ followsRedirects: Bool?
  ) async throws -> Response {
    // The loop notes a write too, but the attempt may end before the request arrives there.
    let isWrite = !HTTPMethod.isSafe(method)
    if isWrite { shared.noteEffect() }
    defer { if isWrite { shared.retractEffect() } }
    return try await runner.bridge.run { [self] in
      try await send(method, url, query, headers, content, timeout, followsRedirects)
    }
  }

  // Builds the transfer (the HTTP client's object for one request and its redirects). This method and `takeResponse`
  // must not be inlined, because their locals would enlarge the async frame of every task that waits for a response.
  @inline(never)
  private func makeTransfer(
    _ method: String, _ url: String, _ query: [(name: String, value: String)], _ headers: [String: String],
    _ content: EncodedBody?, _ timeout: Duration?, _ followsRedirects: Bool?
  ) throws(TaskFailure) -> HTTPTransfer {
    let options = options
    // The throwing calls come first, so that the request can be moved into the transfer instead of copied.
    let absoluteURL = try options.url(url, query)
    let fields = try options.fields(headers)
    var request = HTTPClientRequest(absoluteURL, method: method)
    request.headers = fields
    options.apply(to: &request)
    if let timeout { request.timeout = timeout }
    if let followsRedirects { request.followsRedirects = followsRedirects }
    if let content {
      request.body = .bytes(content.bytes)
      if let type = content.mediaType, !request.headers.contains("content-type") {
        request.headers.add("content-type", type)
      }
    }
    request.cookies = jar
    if !HTTPMethod.isSafe(method) { shared.noteEffect() }
    runner.sessionRequestWillStart()
    return Transport.transfer(for: request, in: shared)
  }

  /// Returns the response of a finished transfer or throws its error, and settles the request's side effect.
  @inline(never)
  private func takeResponse(_ transfer: HTTPTransfer, _ method: String) throws -> Response {
    runner.sessionRequestDidEnd()
    do throws(HTTPClientError) {
      var clientResponse = try transfer.takeResponse()
      // Releases the body from the node's memory budget, because user code decides how long to keep a response.
      clientResponse.reservation = nil
      let response = Response(clientResponse)
      // After a redirect, an earlier request in the chain may have been executed, whatever the final status is.
      if !RetryAdvice.mayHaveExecuted(status: response.status), !response.wasRedirected { retractEffect(of: method) }
      return response
    } catch {
      if error.isKnownUnprocessed { retractEffect(of: method) }
      guard let failure = TaskFailure(error) else { throw CancellationError() }
      throw failure
    }
  }

  /// Undoes the side effect that `makeTransfer` noted for a write, because the server certainly has not executed it.
  private func retractEffect(of method: String) { if !HTTPMethod.isSafe(method) { shared.retractEffect() } }
}

/// The encoded bytes of a request body, and the default `Content-Type` if the kind of body implies one.
private struct EncodedBody {
  let bytes: [UInt8]
  var mediaType: String?

  init?(_ body: Session.Body) {
    switch body {
    case .none: return nil
    case .bytes(let bytes): self.bytes = bytes
    case .text(let text): bytes = Array(text.utf8)
    case .form(let pairs):
      bytes = FormBody.bytes(pairs)
      mediaType = "application/x-www-form-urlencoded"
    }
  }

  init(json: some Encodable & Sendable) throws {
    bytes = Array(try CodableArguments.encode(json, custom: FoundationType.requestEncodings).bytes)
    mediaType = "application/json"
  }
}
