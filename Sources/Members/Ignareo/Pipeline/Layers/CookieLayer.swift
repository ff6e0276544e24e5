internal import Clockwork
internal import Fetch
internal import HTTP
internal import Messages
internal import Net

/// Gives a request the cookies of its flow, crawl or listing. On a node whose jar lacks those of the start URLs, one
/// task requests these again while the others wait.
struct CookieLayer: FetchLayer {
  /// How a shared jar gets the cookies of the start URLs.
  struct Refill: Sendable {
    let jar: SharedCookieJar
    /// The start URLs that set cookies, in the order in which they are requested.
    var urls: [String] = []
    /// Start URLs that had not responded when this task was sent. Only a request that seems to lack a cookie waits
    /// for them, and is then repeated.
    var pendingURLs: [String] = []
    /// Set if the request is for a start URL itself.
    var ownURL: String?
  }

  private static let firstPause = Duration.milliseconds(2)
  private static let longestPause = Duration.milliseconds(250)

  let cookies: any CookieSource
  let refill: Refill?
  let context: TaskContext
  let next: any FetchLayer

  func send(_ request: inout HTTPClientRequest, into sink: any BodySink) async throws -> HTTPClientResponse {
    request.cookies = cookies
    guard let refill else { return try await next.send(&request, into: sink) }
    let jar = refill.jar
    for url in refill.urls where url != refill.ownURL { try await fill(jar, from: url, like: request) }
    if let url = refill.ownURL, jar.claim(url) == .granted {
      var isFilled = false
      defer { jar.release(url, isFilled: isFilled) }
      let response = try await next.send(&request, into: sink)
      isFilled = !Self.isTransient(response.status)
      return response
    }
    let pending = refill.pendingURLs.filter { !jar.isFilled(from: $0) }
    let response = try await next.send(&request, into: sink)
    guard !pending.isEmpty, Self.mayLackCookie(response) else { return response }
    for url in pending { try await fill(jar, from: url, like: request) }
    return jar.hasReceived ? try await next.send(&request, into: sink) : response
  }

  private static func mayLackCookie(_ response: HTTPClientResponse) -> Bool {
    guard response.status / 100 == 3, let source = ParsedURL(response.url) else {
      return response.status == 401 || response.status == 403
    }
    return response.headers["location"].flatMap { ParsedURL($0, base: source) }?.hasSameOrigin(as: source) == true
  }

  /// Polls, because the claim's holder may be on another loop, and a sleep ends when this task is cancelled. The
  /// holder's timeout bounds the wait, which does not count toward this attempt's.
  ///
  /// - Returns: false once the jar has the URL's cookies.
  private func claim(_ url: String, in jar: SharedCookieJar) async throws -> Bool {
    var pause = Self.firstPause
    while true {
      let claim = jar.claim(url)
      guard claim == .taken else { return claim == .granted }
      context.run.shared.noteHeld(true)
      defer { context.run.shared.noteHeld(false) }
      context.run.shared.pass?.noteHold(.backoff)
      try await context.sleep(pause)
      pause = min(pause * 2, Self.longestPause)
    }
  }

  /// A failure costs an attempt. The last attempt continues without the cookies, since the page may not need them.
  private func fill(_ jar: SharedCookieJar, from url: String, like model: HTTPClientRequest) async throws {
    guard try await claim(url, in: jar) else { return }
    var (request, isFilled) = (model.sideRequest(for: url), false)
    request.cookies = jar
    defer { jar.release(url, isFilled: isFilled) }
    let cause: String
    do {
      let status = try await next.send(&request, into: BufferSink(reading: .headsOnly)).status
      isFilled = !Self.isTransient(status)
      if isFilled { return }
      cause = "status \(status)"
    } catch let error as HTTPClientError where context.cancellation == nil {
      cause = TaskFailure(error)?.message ?? "no response"
    }
    let message = "this node could not get the cookies of \(URLTarget.forPeople(url)): \(cause)"
    guard context.run.shared.attemptsLeft == 0 else { throw TaskFailure(.lost, message, mayHaveTakenEffect: false) }
    isFilled = true
    context.run.shared.warn(.missingCookies, "\(message); pages that need them may be missing")
  }

  private static func isTransient(_ status: Int) -> Bool { status >= 500 || status == 429 }
}
