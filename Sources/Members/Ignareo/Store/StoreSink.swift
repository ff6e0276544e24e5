internal import Fetch
internal import HTTP
internal import JSON
internal import Loop
internal import Messages
internal import Net

/// Streams a body into a store, next to what a `BufferSink` keeps of it. When a connection breaks, it asks for the rest
/// with `Range`.
///
/// Guarded by: the loop's thread.
final class StoreSink: BodySink {
  /// What a file's name and owner depend on, besides its request.
  struct Placement {
    var layout = SavePath.Layout.flat
    /// As in `FileOwner`.
    var session: String?
  }

  /// What was decided at the head of the latest response.
  private enum Verdict {
    /// No response with an expected status has arrived.
    case pending
    case saving
    /// The status is expected, but the body is not the file.
    case skipped
    /// The request must start over, as when a range does not continue the bytes received so far.
    case mismatched
    case failed(TaskFailure)
  }

  private var request: FetchRequest
  private let maxBytes: Int?
  private let isMirror: Bool
  private let destination: any Destination
  private let buffer: BufferSink
  private let fetcher: Fetcher
  private let pump: BodyPump
  private var version = RemoteVersion(validator: nil, length: nil)
  /// How many bytes of `version` have been received.
  private var offset = 0
  private var verdict = Verdict.pending
  private var hasSaved = false
  /// Whether the latest request asks for the rest of the file.
  private var isResuming = false

  init(_ request: FetchRequest, _ save: SaveArgument, _ placement: Placement, _ buffer: BufferSink, _ fetcher: Fetcher)
    throws(TaskFailure)
  {
    let context = fetcher.context
    guard let store = context.runner.stores[save.store] else {
      throw TaskFailure(
        .badArguments, "/save/store: this node has no store '\(save.store)'; start it with --store \(save.store)=DIR",
        pointer: "/save/store")
    }
    let owner = FileOwner(request, masks: context.run.shared.masks, session: placement.session)
    let path: SavePath
    do { path = try SavePath(save.path, url: request.url, owner: owner.id, layout: placement.layout) } catch {
      throw TaskFailure(.badArguments, "/save/path \(error.reason)", pointer: "/save/path")
    }
    (self.request, self.buffer, self.fetcher) = (request, buffer, fetcher)
    (maxBytes, isMirror) = (save.maxBytes, placement.layout != .flat)
    destination = store.destination(for: SaveTarget(path: path, owner: owner), context)
    pump = BodyPump(to: destination, on: context.runner.loop)
    self.request.idleTimeout = StoreLimits.idleTimeout
  }

  private var context: TaskContext { fetcher.context }
  /// If the task asks for a range itself, that range is the file.
  private var mayUseRanges: Bool { request.method == "GET" && !request.headers.contains("range") }
  private var mayResend: Bool { context.run.shared.saysRepeatable != false }
  private var canResume: Bool { offset > 0 && version.validator != nil }

  /// Receives the whole body. Call `finish` or `abandon` next.
  func fetch() async throws -> HTTPClientResponse {
    if mayUseRanges, let partial = try await destination.recover(isRetry: context.attempt > 1) {
      (version, offset) = partial
    }
    var (furthest, stalls) = (offset, 0)
    while true {
      let failure: TaskFailure
      switch try await send() {
      case .success(var response):
        if mayUseRanges, response.status == 206 { response.head.status = 200 }
        return response
      case .failure(let error): failure = error
      }
      if case .mismatched = verdict {
        offset = 0
        continue
      }
      (furthest, stalls) = offset > furthest ? (offset, 0) : (furthest, stalls + 1)
      guard stalls <= StoreLimits.stalledResumes, shouldResume(after: failure) else { throw failure }
      guard stalls > 0 else { continue }
      try await context.sleep(StoreLimits.resumeBackoff.pause(afterFailures: stalls, using: &context.runner.generator))
    }
  }

  /// - Returns: an object with the file's members of the value.
  func finish(publishes: Bool) async throws -> JSONValue {
    guard publishes, case .saving = verdict else {
      await abandon(keepingPartial: false)
      return .object { $0.member("path", JSONValue.null) }
    }
    let file = try await pump.publish()
    return .object {
      $0.member("path", file.path)
      $0.member("bytes", file.bytes)
      $0.member("sha256", file.sha256)
    }
  }

  func abandon(keepingPartial: Bool) async { await destination.abandon(keepingPartial: keepingPartial) }

  private func shouldResume(after failure: TaskFailure) -> Bool {
    guard hasSaved, canResume, mayResend, context.cancellation == nil else { return false }
    // With `timeout_s` among the arguments, a timeout may be that limit and not a stall.
    return failure.code == .lost || failure.code == .connect
      || (failure.code == .timeout && request.timeout == nil)
  }

  /// - Throws: what no further request can fix.
  private func send() async throws -> Result<HTTPClientResponse, TaskFailure> {
    var request = request
    isResuming = canResume
    if isResuming, let validator = version.validator {
      request.headers.add("Range", "bytes=\(offset)-")
      request.headers.add("If-Range", validator)
    }
    verdict = .pending
    pump.detach()
    let outcome: Result<HTTPClientResponse, any Error>
    do {
      outcome = .success(try await fetcher.response(to: request, into: self))
    } catch { outcome = .failure(error) }
    try await pump.settle()
    if case .failed(let failure) = verdict { throw failure }
    switch outcome {
    case .success(let response):
      guard case .saving = verdict, offset < version.length ?? 0 else { return .success(response) }
      return .failure(TaskFailure(.lost, "\(request.host) sent only \(offset) of \(version.length ?? 0) bytes"))
    case .failure(let failure as TaskFailure):
      if isResuming, let status = failure.answer?.status, Self.rejectsRange(status) { verdict = .mismatched }
      return .failure(failure)
    case .failure(let error):
      if pump.didDisconnect { return .failure(TaskFailure(.lost, "the store was too slow to keep the connection")) }
      guard case .mismatched = verdict else { throw error }
      return .failure(TaskFailure(.lost, "\(request.host) sent a range of a different file"))
    }
  }

  private static func rejectsRange(_ status: Int) -> Bool { status == 412 || status == 416 }

  // MARK: Receiving

  func route(_ head: HTTPClientResponse.Head, of transfer: HTTPTransfer) -> BodyRoute {
    var route = BodyRoute(buffer.use(of: head))
    let (isRead, coding) = (route.use != .dropped, AnswerCoding(head.headers))
    // Some servers compress whatever the request accepts, and others label an archive's own compression so.
    let isArchive = [".gz", ".tgz", ".svgz", ".br", ".zst"].contains(where: URLTarget.forPeople(head.url).hasSuffix)
    route.decompresses = coding != .plain && (isRead || isMirror && !isArchive)
    if route.decompresses, coding == .foreign, !request.headers.acceptCompression, mayUseRanges, mayResend {
      // Only libcurl decompresses these, and it must know beforehand.
      request.headers.remove("accept-encoding")
      verdict = .mismatched
    } else {
      verdict = judge(head, isRead: isRead, isDecompressed: route.decompresses || request.headers.acceptCompression)
    }
    if case .saving = verdict, let failure = excess(version.length ?? 0) { verdict = .failed(failure) }
    switch verdict {
    case .saving:
      hasSaved = true
      pump.attach(transfer, isResumable: version.validator != nil && mayResend)
      // The transfer owns this closure, so a strong reference would be a cycle.
      route.tee = { [weak transfer] in self.receive($0, from: transfer) }
      if coding != .plain, !route.decompresses, !isArchive {
        let cause = "\(URLTarget.forPeople(head.url)) came with Content-Encoding although none was requested"
        context.run.shared.warn(.savedCompressed, "\(cause), so its file is compressed")
      }
    case .mismatched, .failed: transfer.cancel()
    case .pending, .skipped: break
    }
    return route
  }

  /// A body that is read must arrive in one response, and ranges of a compressed one do not count the file's bytes.
  private func judge(_ head: HTTPClientResponse.Head, isRead: Bool, isDecompressed: Bool) -> Verdict {
    guard head.status / 100 == 2 else { return isResuming && Self.rejectsRange(head.status) ? .mismatched : .skipped }
    if let verdict = verdict(onSubstitute: head) { return verdict }
    let isPartial = head.status == 206 && mayUseRanges
    // In a crawl, a body without a type is searched on the chance that it is a page.
    let needsWholeBody = isDecompressed || isRead && !(isMirror && head.mediaType == nil)
    if isPartial, isResuming {
      guard version.isContinued(by: head.headers, at: offset), !needsWholeBody else {
        return .mismatched
      }
      version = RemoteVersion(validator: version.validator, length: ContentRange(head.headers)?.total)
      return .saving
    }
    if isPartial, ContentRange(head.headers)?.first != 0 {
      return .failed(TaskFailure(.lost, "\(request.host) sent a range that was not requested"))
    }
    let announced = RemoteVersion(head.headers, isPartial: isPartial)
    version = RemoteVersion(
      validator: mayUseRanges && !needsWholeBody ? announced.validator : nil,
      length: isDecompressed ? nil : announced.length)
    offset = 0
    pump.begin(version)
    return .saving
  }

  /// Nil unless the response is a success without the file (RFC 9110, sections 15.3.3, 15.3.5 and 15.3.6).
  private func verdict(onSubstitute head: HTTPClientResponse.Head) -> Verdict? {
    guard head.status == 202 || head.status == 204 || head.status == 205 else { return nil }
    let cause = "\(URLTarget.forPeople(head.url)) responded \(head.status) instead of sending a file"
    if head.status == 202, request.method == "GET", !request.expected.names(202) {
      var failure = TaskFailure(.httpStatus, "\(cause); it is not ready, or a firewall intervened", isRetryable: true)
      failure.answer = TaskFailure.Answer(url: head.url, status: head.status)
      return .failed(failure)
    }
    // The receipt for an accepted POST is what the user wants to save.
    if head.status == 202, head.headers["content-length"] != "0" { return nil }
    context.run.shared.warn(.nothingSaved, "\(cause); any earlier file was kept")
    return .skipped
  }

  private func receive(_ bytes: [UInt8], from transfer: HTTPTransfer?) {
    offset += bytes.count
    guard let failure = excess(offset) else { return pump.append(bytes) }
    verdict = .failed(failure)
    transfer?.cancel()
  }

  /// The client's own limit counts each response separately, and so would miss a resumed file.
  private func excess(_ size: Int) -> TaskFailure? {
    if let limit = maxBytes, size > limit {
      return TaskFailure(
        .tooLarge, "\(request.host): its body is larger than \(limit) bytes; raise max_body_bytes")
    }
    guard let length = version.length, size > length else { return nil }
    return TaskFailure(.lost, "\(request.host) sent more than the \(length) bytes it announced", isRetryable: false)
  }
}
