internal import Crawl
internal import HTTP
internal import Loop
internal import Messages
internal import Net

/// Middleware that responds to the requests of a link check from a directory, without a socket. Requests to other
/// origins pass through.
struct DirectoryLayer: FetchLayer {
  let directory: SiteDirectory
  let context: TaskContext
  let next: any FetchLayer

  func send(_ request: inout HTTPClientRequest, into sink: any BodySink) async throws -> HTTPClientResponse {
    guard let url = ParsedURL(request.url), url.origin == SitePreview.directoryOrigin else {
      return try await next.send(&request, into: sink)
    }
    // An attempt normally begins when its first request is sent.
    context.run.shared.begin()
    // The site may link to private addresses, as a preview on loopback may.
    request.addressLog?.recordLocalResponse()
    let (found, size) = try await reading(url) { [directory] in try directory.response(to: url) }
    var response = HTTPClientResponse(.init(status: 200, url: request.url, httpVersion: "1.1", headers: HTTPHeaders()))
    switch found {
    case .outside: throw LinkObstacle(cause: "a symbolic link leads out of the directory")
    case .notFound: response.head.status = 404
    case .redirect(let location):
      response.head.status = 301
      response.head.headers.add("Location", location)
    case .sitemap(let text):
      response.body = Array(text.utf8)
      response.bodyBytes = response.body.count
    case .file(let path, let type, let address):
      response.head.url = address
      response.head.headers.add("Content-Type", type)
      response.head.headers.add("Content-Length", String(size))
      response.bodyBytes = size
      let count = try bytesToRead(of: response, for: (sink as? any ReplaySink)?.use(of: response.head), request)
      guard count > 0 else { break }
      response.reservation = try await context.reserveBody(count)
      response.body = try await reading(url) { [directory] in try directory.read(count, of: path) }
    }
    return response
  }

  private func bytesToRead(
    of response: HTTPClientResponse, for use: HTTPClientRequest.BodyUse?, _ request: HTTPClientRequest
  ) throws(TaskFailure) -> Int {
    guard use == .kept || use == .truncated else { return 0 }
    let limit = request.maxBodyBytes ?? CrawlLimits.pageBytes
    guard use == .truncated || response.bodyBytes <= limit else {
      throw TaskFailure(.tooLarge, "\(response.url) is larger than \(limit) bytes; raise max_body_bytes")
    }
    return min(response.bodyBytes, limit)
  }

  /// Runs blocking work off the event loop. An error fails the task, so that an unreadable page cannot pass the check.
  private func reading<Value: Sendable>(_ url: ParsedURL, _ work: @escaping @Sendable () throws -> Value) async throws
    -> Value
  {
    // The background thread also parses pages, and the wait for it says nothing about this file.
    context.run.shared.setTimeoutPaused(true)
    defer { context.run.shared.setTimeoutPaused(false) }
    do { return try await context.offLoop(work) } catch {
      guard let cause = (error as? FileError)?.reason ?? (error as? ReadableStore.Unreadable)?.cause else {
        throw error
      }
      throw TaskFailure(.rejected, "the file for \(url.path) cannot be read: \(cause)", isRetryable: false)
    }
  }
}
