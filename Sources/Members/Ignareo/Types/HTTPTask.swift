internal import Clockwork
internal import Digests
internal import Flow
internal import Gate
internal import HTTP
internal import JSON
internal import Loop
internal import Messages
internal import Net

/// `http`: one request, and of its answer what `want` names.
enum HTTPTask {
  static let type = TaskType(name: "http", summary: "makes one HTTP request", schema: HTTPArguments.schema) {
    value throws(TaskFailure) in
    let arguments = try HTTPArguments(value)
    var task =
      CrawlTask.prepare(arguments) ?? Download.prepare(arguments) ?? PageFetch.prepare(arguments)
      ?? PreparedTask(
        isRepeatable: arguments.isRepeatable, boundsDepth: true, waitsForPlace: true, authority: arguments.host
      ) {
        try await run(arguments, $0)
      }
    task.observesStartTime = true
    return task
  }

  private static func run(_ arguments: HTTPArguments, _ context: TaskContext) async throws -> JSONValue {
    try await result(of: try await response(arguments, context, body: arguments.bodyUse), arguments, context)
  }

  static func result(
    of response: HTTPClientResponse, _ arguments: HTTPArguments, _ context: TaskContext
  ) async throws -> JSONValue {
    try await withinBudget(response, context) {
      try await value(response, arguments, arguments.extraction?.fields(of: response, context), context)
    }
  }

  /// Makes the task's value within the node's memory budget.
  static func withinBudget(
    _ response: HTTPClientResponse, _ context: TaskContext, value: () async throws -> JSONValue
  ) async throws -> JSONValue {
    guard let share = response.share else { return try await value() }
    try await waitForRoom(share, bytes: response.body.count, context)
    let value = try await value()
    share.hold(value.bytes.count)
    context.run.shared.share = share
    return value
  }

  /// JSON writes a control character with six letters: what is made of a body may be so many times as long.
  private static func waitForRoom(_ share: BodyShare, bytes: Int, _ context: TaskContext) async throws {
    let attempt = context.run.shared
    guard !share.holdIfRoom(7 * bytes) else { return }
    attempt.noteHeld(true)
    defer { attempt.noteHeld(false) }
    repeat { try await context.sleep(Limits.roomLook) } while !share.holdIfRoom(7 * bytes)
  }

  /// - Parameter extracted: an object with further members for the value.
  static func value(
    _ response: HTTPClientResponse, _ arguments: HTTPArguments, _ extracted: JSONValue?, _ context: TaskContext
  ) async throws -> JSONValue {
    if response.body.count > Limits.answerReadAtOnce, let reader = context.runner.reader {
      return try await reader.run(on: context.runner.loop) { valueAtOnce(response, arguments, extracted) }.get()
    }
    if let value = verbatimValue(response, arguments, extracted) { return value }
    let text = arguments.wants.contains(.body) ? try await BodyText.read(response, context) : nil
    let json = arguments.wants.contains(.json) ? try await BodyText.read(response, isJSON: true, context) : nil
    return try value(response, arguments, text: text, json: json, extracted: extracted)
  }

  private static func valueAtOnce(
    _ response: HTTPClientResponse, _ arguments: HTTPArguments, _ extracted: JSONValue?
  ) -> Result<JSONValue, TaskFailure> {
    if let value = verbatimValue(response, arguments, extracted) { return .success(value) }
    let type = response.headers.firstValue("content-type")
    let text = arguments.wants.contains(.body) ? BodyText.read(response.body, type: type) : nil
    let json = arguments.wants.contains(.json) ? BodyText.read(response.body, type: type, isJSON: true) : nil
    return Result { () throws(TaskFailure) in
      try value(response, arguments, text: text, json: json, extracted: extracted)
    }
  }

  /// A response with an expected status.
  ///
  /// - Parameter configure: called with each transfer before it starts.
  static func response(
    _ arguments: HTTPArguments, _ context: TaskContext, body: HTTPClientRequest.BodyUse? = nil,
    configure: (HTTPTransfer) -> Void = { _ in }
  ) async throws -> HTTPClientResponse {
    var request = arguments.request
    if let body { request.bodyUse = body }
    request.isError = { [expected = arguments.expected] in !expected.contains($0) }
    request.isIdempotent = context.run.shared.saysRepeatable
    // What an answer sets that points on is sent where it points: consent and login pages count on that.
    request.cookies = request.cookies ?? CookieJar()
    let attempt = context.run.shared
    if let trace = attempt.trace, !request.headers.contains(TraceParent.field) {
      request.headers.add(TraceParent.field, trace.next(.random(in: 1 ... .max)))
    }
    let pass = attempt.pass
    (request.gate, request.lookupGroup) = (pass, pass?.group ?? 0)
    pass?.obeysRetryAfter = !arguments.expected.contains(429) && !arguments.expected.contains(503)
    let response: HTTPClientResponse
    if let client = arguments.oauth2 {
      response = try await context.runner.tokens.authorize(request, as: client, context) {
        try await send($0, arguments, context, configure)
      }
    } else {
      response = try await send(request, arguments, context, configure)
    }
    guard arguments.expected.contains(response.status) else { throw unexpected(response, arguments) }
    return response
  }

  private static func send(
    _ request: HTTPClientRequest, _ arguments: HTTPArguments, _ context: TaskContext,
    _ configure: (HTTPTransfer) -> Void
  ) async throws -> HTTPClientResponse {
    let (attempt, pass) = (context.run.shared, context.run.shared.pass)
    var request = request
    request.notBefore = attempt.startTime
    var transfer: HTTPTransfer
    repeat {
      while attempt.whenBegun != nil, let pause = pass?.remainingPause {
        pass?.noteHold(.backoff)
        try await context.sleep(pause)
      }
      pass?.isWithdrawn = false
      transfer = context.runner.client.transfer(for: request, observer: attempt)
      configure(transfer)
      await context.runner.client.run(transfer)
    } while pass?.isWithdrawn == true && context.cancellation == nil
    if let late = transfer.lateness {
      attempt.startTime = nil
      attempt.remarks.recordLateness(late)
    }
    do { return try transfer.takeResponse() } catch { throw failure(error, arguments, context) }
  }

  /// What the attempt's end cut off failed at this host, and the submitter wants to know which.
  private static func failure(
    _ error: HTTPClientError, _ arguments: HTTPArguments, _ context: TaskContext
  ) -> any Error {
    if let failure = TaskFailure(error) { return told(failure, arguments, wayOut(of: error)) }
    guard context.cancellation == .timeout else { return CancellationError() }
    let host = error.host.isEmpty ? arguments.host : error.host
    let what =
      error.surelyNoEffect
      ? "no request had been sent to \(host) when the attempt's timeout_s expired: no connection was made"
      : "\(host) had not sent a complete response when the attempt's timeout_s expired"
    return told(TaskFailure(.timeout, what, mayHaveTakenEffect: !error.surelyNoEffect), arguments)
  }

  /// With what was asked for, and the way out.
  private static func told(
    _ failure: TaskFailure, _ arguments: HTTPArguments, _ wayOut: String? = nil
  ) -> TaskFailure {
    var failure = failure
    failure.message += "\(wayOut.map { "; \($0)" } ?? "") (\(request(arguments)))"
    return failure
  }

  private static func wayOut(of error: HTTPClientError) -> String? {
    switch error.code {
    case .tls where error.certificate == .servers: "to trust it, pass its CA as ca, or set verify_tls to false"
    case .tls where error.certificate == .own: "set client_cert"
    case .tooLarge: "raise max_body_bytes"
    case .tooManyRedirects: "raise max_redirects"
    case .badURL where !error.surelyNoEffect: "with follow_redirects false, the redirect response is the result"
    default: nil
    }
  }

  private static func request(_ arguments: HTTPArguments) -> String {
    "\(arguments.request.method) \(URLTarget.forPeople(arguments.request.url))"
  }

  private static func unexpected(_ response: HTTPClientResponse, _ arguments: HTTPArguments) -> TaskFailure {
    let (asked, answered) = (URLTarget.forPeople(arguments.request.url), URLTarget.forPeople(response.url))
    let place = asked == answered ? "" : ", redirected to \(answered)"
    let isProxy = response.status == 407 && arguments.request.proxy != nil
    let host = isProxy ? "the proxy" : (try? WebURL(response.url))?.authority ?? arguments.host
    let advice = RetryAdvice(
      status: response.status, headers: response.headers, body: response.body, now: WallClock.now)
    let text = BodyText.read(response.body, type: response.headers.firstValue("content-type")) ?? []
    let words = PageText.beginning(of: text)
    var failure = TaskFailure(
      .httpStatus,
      "\(host) responded \(response.status) to \(request(arguments))\(place)"
        + "\(words.isEmpty ? "" : ": '\(words)'"); expected \(arguments.expected.text)"
        + missingPassword(response, arguments),
      isRetryable: advice.isRetryable, mayHaveTakenEffect: advice.mayHaveExecuted || response.wasRedirected)
    failure.answer = TaskFailure.Answer(url: response.url, status: response.status)
    (failure.retryAfter, failure.isAccessDenied) = (advice.delay, advice.isAccessDenied)
    if !text.isEmpty { failure.responseText = String(decoding: text, as: UTF8.self) }
    return failure
  }

  private static func missingPassword(_ response: HTTPClientResponse, _ arguments: HTTPArguments) -> String {
    let request = arguments.request
    guard response.status == 401, request.digest == nil, arguments.oauth2 == nil,
      !request.headers.contains("authorization")
    else { return "" }
    let schemes = AskedScheme.all(in: response.headers).map(\.name).filter { Authorization.schemes.contains($0) }
    return schemes.isEmpty
      ? "" : "; the server requires authentication; set auth.\(schemes.joined(separator: " or auth."))"
  }

  /// What `want` names.
  ///
  /// - Parameters:
  ///   - text: the body in UTF-8; nil where it is no text.
  ///   - json: the body in UTF-8, where it is wanted as JSON.
  ///   - extracted: an object with the fields of `extract`.
  static func value(
    _ response: HTTPClientResponse, _ arguments: HTTPArguments, text: [UInt8]? = nil, json: [UInt8]? = nil,
    extracted: JSONValue? = nil
  ) throws(TaskFailure) -> JSONValue {
    let document = arguments.wants.contains(.json) ? try self.json(json ?? response.body, response, arguments) : nil
    return value(response, arguments, document: document, extracted: extracted) { value in
      guard let text else { return value.member("body_base64", Base64.encode(response.body)) }
      value.key("body")
      if value.string(validating: text) == nil { value.string(String(decoding: text, as: UTF8.self)) }
    }
  }

  /// Most bodies are UTF-8: one pass validates and escapes them. Nil for a body that must be decoded or parsed.
  private static func verbatimValue(_ response: HTTPClientResponse, _ arguments: HTTPArguments, _ extracted: JSONValue?)
    -> JSONValue?
  {
    guard arguments.wants.contains(.body), !arguments.wants.contains(.json) else { return nil }
    var repertoire: JSONWriter.Repertoire?
    let value = value(response, arguments, document: nil, extracted: extracted) {
      $0.key("body")
      repertoire = $0.string(validating: response.body)
    }
    let type = response.headers.firstValue("content-type")
    guard let repertoire, case .plain(from: 0) = BodyText.of(response.body, type: type, validated: repertoire) else {
      return nil
    }
    return value
  }

  private static func value(
    _ response: HTTPClientResponse, _ arguments: HTTPArguments, document: JSONValue?, extracted: JSONValue?,
    body: (inout JSONWriter) -> Void
  ) -> JSONValue {
    .object { value in
      if arguments.wants.contains(.status) { value.member("status", response.status) }
      value.member("url", response.url)
      value.member("http_version", response.httpVersion)
      extracted?.forEachMember { value.member($0.string, $1) }
      if arguments.wants.contains(.headers) { write(response.headers, into: &value) }
      if arguments.wants.contains(.body) { body(&value) }
      if let document { value.member("json", document) }
      if arguments.wants.contains(.bytes) { value.member("bytes", response.bodyBytes) }
      if arguments.wants.contains(.timing) { write(response.timing, into: &value) }
    }
  }

  static func json(
    _ text: [UInt8], _ response: HTTPClientResponse, _ arguments: HTTPArguments
  ) throws(TaskFailure) -> JSONValue {
    do { return try JSONValue.parse(text, depthLimit: Limits.valueDepth - 1) } catch {
      if error.code == .tooDeep { throw .tooDeep("the response body from \(arguments.host)") }
      let kind = AnswerKind(status: response.status, contentType: response.headers["content-type"])
      throw TaskFailure(
        .assertion, "\(arguments.host) responded to \(request(arguments)) with \(kind.insteadOfJSON(text, error))")
    }
  }

  /// Names in lower case; a field that came several times keeps all its values, joined as RFC 9110, section 5.3, says,
  /// but for `set-cookie`, whose values are a list because they may hold commas.
  private static func write(_ headers: HTTPHeaders, into value: inout JSONWriter) {
    value.object("headers") { object in
      var written: Set<String> = []
      for field in headers.all {
        let name = field.name.lowercased()
        guard written.insert(name).inserted else { continue }
        let values = headers.texts(name)
        if name == "set-cookie" {
          object.member(name, values)
        } else {
          object.member(name, values.joined(separator: ", "))
        }
      }
    }
  }

  private static func write(_ timing: HTTPClientTiming, into value: inout JSONWriter) {
    value.object("timing_ms") {
      $0.member("dns", timing.dns.inMilliseconds)
      $0.member("connect", timing.connect.inMilliseconds)
      $0.member("tls", timing.tls.inMilliseconds)
      $0.member("first_byte", timing.firstByte.inMilliseconds)
      $0.member("total", timing.total.inMilliseconds)
    }
  }
}
