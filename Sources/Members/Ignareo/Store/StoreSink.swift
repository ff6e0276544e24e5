internal import Fetch
internal import HTTP
internal import JSON
internal import Loop
internal import Messages
internal import Net

/// Streams a response body into a store (a directory or an S3 bucket). A `BufferSink` also keeps in memory whatever
/// part of the body the task needs for further processing. If the connection breaks, the sink resumes the download with
/// a `Range` request. The sink can also replay (save) a response from the response cache.
///
/// Guarded by: the loop's thread.
final class StoreSink: ReplaySink {
  /// The options that determine how a file is named and saved, in addition to its request.
  struct Placement {
    /// How a file's path is derived from its URL. Any layout other than `flat` belongs to a crawl that mirrors a site.
    var layout = SavePath.Layout.flat
    /// Identifies the download, so that it replaces only its own file. If nil, the owner is derived from the request.
    var owner: FileOwner?
    /// Whether a page is saved as Markdown.
    var convertsPages = false
  }

  /// How the body of the latest response is handled, as decided from the response head.
  private enum BodyHandling {
    /// No response with an expected status has arrived.
    case pending
    case saving
    /// The body is an HTML page, which is kept in memory to be converted to Markdown.
    case converting
    /// The body comes from the cache, and has yet to be written to the store.
    case replaying([UInt8])
    /// The store already has a file with the cached content.
    case unchanged(SavedFile)
    /// The task accepts the response's status, but the body is not saved.
    case skipped
    /// The request must start over, as when a range does not continue the bytes received so far.
    case mismatched
    case failed(TaskFailure)
  }

  private var request: FetchRequest
  private let maxBytes: Int?
  /// Detects responses that are not the requested file, such as login pages.
  private let substituteCheck: SubstituteCheck
  private let destination: any Destination
  /// Saves a page's Markdown. Nil unless pages are converted.
  private let markdownFile: MarkdownFile?
  private let buffer: BufferSink
  private let fetcher: Fetcher
  /// Writes the received bytes to `destination`, with backpressure.
  private let pump: BodyPump
  /// Adds this download's progress to the process-wide totals.
  private let meter = DownloadMeter()
  /// The validator (ETag or date) and the length of the remote file that is being saved.
  private var version = RemoteVersion(validator: nil, length: nil)
  /// How many bytes of `version` have been received.
  private var offset = 0
  /// The first bytes of the body, which are used to check the file's type and to complete a resumed response. Nil if
  /// only an earlier attempt received them.
  private var prefix: BodyPrefix?
  /// The size limit for the decompressed body. Nil unless the body is being decompressed.
  private var decompressionLimit: Int?
  private var handling = BodyHandling.pending
  /// Whether this attempt has started to save any response.
  private var hasSaved = false
  /// Whether the latest request asks for the remainder of the file.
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
    let owner = placement.owner ?? FileOwner(request, job: save.job, masks: context.run.shared.masks)
    func target(isMarkdown: Bool) throws(TaskFailure) -> SaveTarget {
      var target = try SaveTarget(
        save, url: request.url, owner: owner, layout: placement.layout, isMarkdown: isMarkdown)
      if !isMarkdown { target.cachedContents = fetcher.cache?.storedContents ?? [] }
      return target
    }
    self.request = request
    self.buffer = buffer
    self.fetcher = fetcher
    maxBytes = save.maxBytes
    substituteCheck = SubstituteCheck(
      request: request, target: try target(isMarkdown: false), store: store, context: context,
      isMirror: placement.layout != .flat)
    markdownFile =
      placement.convertsPages ? MarkdownFile(target: try target(isMarkdown: true), store: store, context: context) : nil
    destination = store.destination(for: substituteCheck.target, context)
    pump = BodyPump(to: destination, on: context.runner.loop)
    self.request.idleTimeout = StoreLimits.idleTimeout
  }

  private var context: TaskContext { fetcher.context }
  /// Whether the sink may send its own `Range` header. If the task requests a range itself, that range is the file to
  /// save.
  private var mayUseRanges: Bool { request.method == "GET" && !request.headers.contains("range") }
  /// False if the submitter has declared that the task is not safe to repeat.
  private var mayResend: Bool { fetcher.declaredRepeatable != false }
  private var canResume: Bool { offset > 0 && version.validator != nil }

  /// Receives the whole body. Call `finish` or `abandon` next.
  func fetch() async throws -> HTTPClientResponse {
    if mayUseRanges, request.cache?.isOffline != true,
      let partial = try await destination.recover(isRetry: context.attempt > 1)
    {
      (version, offset) = partial
    }
    var maxOffset = offset
    var stalls = 0
    while true {
      var failure: TaskFailure
      switch try await send() {
      case .success(var response):
        if isResuming, response.status == 206 {
          prefix?.complete(&response)
          response.bodyBytes = offset
        }
        // The caller asked for the whole file, so a range that completes the file is reported as a 200 response.
        if mayUseRanges, response.status == 206 { response.head.status = 200 }
        return response
      case .failure(let error): failure = error
      }
      if case .mismatched = handling {
        offset = 0
        continue
      }
      // `hadResponse` reports that this node can reach the host, which keeps the retry on this node, where the partial
      // file is. Set it even if the latest request, for the remainder of the file, got no response.
      if hasSaved { failure.hadResponse = true }
      // A stall is a request that gets no further into the file than any earlier request did.
      (maxOffset, stalls) = offset > maxOffset ? (offset, 0) : (maxOffset, stalls + 1)
      guard stalls <= StoreLimits.maxStalledResumes, shouldResume(after: failure) else { throw failure }
      guard stalls > 0 else { continue }
      try await context.sleep(StoreLimits.resumeBackoff.pause(afterFailures: stalls, using: &context.runner.generator))
    }
  }

  /// Commits the file if `publishes` is true, and discards it otherwise.
  ///
  /// - Parameters:
  ///   - markdown: if set, it is saved instead of the body. This also applies to a body that was already streamed to
  ///     the store because only its content revealed that it is HTML.
  ///   - earlier: the size and hash of the Markdown of the page's cached version.
  /// - Returns: a JSON object with the file's `path`, `bytes` and `sha256`, for the task's value. If nothing was saved,
  ///   the object has only a null `path`.
  func finish(_ response: HTTPClientResponse, publishes: Bool, markdown: String?, replacing earlier: FileContent?)
    async throws -> JSONValue
  {
    var file: SavedFile?
    if publishes, markdown == nil { file = try await publishBody(of: response.head) }
    if file == nil { await abandon(keepingPartial: false) }
    if publishes, let markdown,
      try await substituteCheck.shouldSave(
        response.head, firstBytes: Array(response.body.prefix(StoreLimits.sniffedBytes)))
    {
      file = try await markdownFile?.publish(
        markdown, of: response.url, reusesFile: fetcher.cache != nil, replacing: earlier)
    }
    guard let file else { return .object { $0.member("path", JSONValue.null) } }
    return .object {
      $0.member("path", file.path)
      $0.member("bytes", file.bytes)
      $0.member("sha256", file.sha256)
    }
  }

  /// Commits the streamed or cached body to the store, unless the existing file already has that content. Returns nil
  /// if there is nothing to save.
  private func publishBody(of head: HTTPClientResponse.Head) async throws -> SavedFile? {
    switch handling {
    case .saving:
      if let file = try await unchangedFile() {
        await abandon(keepingPartial: false)
        return file
      }
      return try await substituteCheck.shouldSave(head, firstBytes: prefix?.sniffedBytes) ? pump.publish() : nil
    case .replaying(let body):
      guard try await substituteCheck.shouldSave(head, firstBytes: Array(body.prefix(StoreLimits.sniffedBytes))) else {
        return nil
      }
      return try await destination.publish(whole: body, contentType: head.headers["content-type"])
    case .unchanged(let file): return file
    case .pending, .converting, .skipped, .mismatched, .failed: return nil
    }
  }

  func abandon(keepingPartial: Bool) async { await destination.abandon(keepingPartial: keepingPartial) }

  private func shouldResume(after failure: TaskFailure) -> Bool {
    guard hasSaved, canResume, mayResend, context.cancellation == nil else { return false }
    // If the request has its own `timeout_s`, a timeout may mean that this limit expired, and not that the transfer
    // stalled.
    return failure.code == .lost || failure.code == .connect
      || (failure.code == .timeout && request.timeout == nil)
  }

  /// Sends one request. Returns a failure if another request might succeed, and throws if no further request can help.
  private func send() async throws -> Result<HTTPClientResponse, TaskFailure> {
    var request = request
    isResuming = canResume
    if isResuming, let validator = version.validator {
      request.headers.add("Range", "bytes=\(offset)-")
      request.headers.add("If-Range", validator)
    }
    handling = .pending
    pump.detach()
    let outcome: Result<HTTPClientResponse, any Error>
    do {
      outcome = .success(try await fetcher.response(to: request, into: self))
    } catch { outcome = .failure(error) }
    try await pump.settle()
    if case .failed(let failure) = handling { throw failure }
    switch outcome {
    case .success(let response):
      // The response is a success, unless its body was being saved and ended before the announced length.
      guard case .saving = handling, offset < version.length ?? 0 else { return .success(response) }
      return .failure(TaskFailure.badResponse("\(request.host) sent only \(offset) of \(version.length ?? 0) bytes"))
    case .failure(let failure as TaskFailure):
      if isResuming, let status = failure.answer?.status, Self.rejectsRange(status) { handling = .mismatched }
      return .failure(failure)
    case .failure(let error):
      if pump.didDisconnect {
        return .failure(TaskFailure.badResponse("the store was too slow to keep the connection"))
      }
      guard case .mismatched = handling else { throw error }
      return .failure(TaskFailure.badResponse("\(request.host) sent a range of a different file"))
    }
  }

  private static func rejectsRange(_ status: Int) -> Bool { status == 412 || status == 416 }

  // MARK: Replaying

  /// Returns how much of a response's body the task needs in memory.
  func use(of head: HTTPClientResponse.Head) -> HTTPClientRequest.BodyUse { buffer.use(of: head) }

  /// Handles a response from the cache, and returns false if the body must be requested from the server instead.
  ///
  /// - Parameter isWhole: whether the response includes its entire body.
  func replay(_ response: HTTPClientResponse, isWhole: Bool) async throws -> Bool {
    if response.status / 100 != 2 {
      handling = .skipped
    } else if let failure = substituteCheck.failure(response.head) {
      handling = .failed(failure)
    } else if markdownFile != nil, response.head.isHTML {
      handling = .converting
    } else if let failure = sizeFailure(response.bodyBytes) {
      handling = .failed(failure)
    } else if let file = try await unchangedFile() {
      handling = .unchanged(file)
    } else if request.cache?.isOffline == true,
      try await substituteCheck.store.firstBytes(ofFileAt: substituteCheck.target, context) != nil
    {
      // The file may be newer than the cache.
      let cause = "'\(substituteCheck.target.path.candidates[0])' differs from the cached response, and was kept"
      context.run.shared.warn(.nothingSaved, "\(cause); run without --offline to update both")
      handling = .skipped
    } else {
      // The cache holds only decompressed bodies, so it cannot supply an archive, which must be saved as it was sent.
      let encoding = SavedEncoding(response.head, name: substituteCheck.target.path.names[0])
      guard isWhole, encoding == .plain || decompresses(encoding) else { return false }
      handling = .replaying(response.body)
    }
    return true
  }

  /// Returns the existing file, if it already has the content that the cache knows for this response.
  private func unchangedFile() async throws -> SavedFile? {
    guard let content = fetcher.cache?.knownContent else { return nil }
    try substituteCheck.target.verify(sha256: content.sha256)
    return try await substituteCheck.store.file(at: substituteCheck.target, with: content, context)
  }

  // MARK: Receiving

  /// Decides from the response head how the body is handled, and returns where the HTTP client should deliver the body.
  func bodyDestination(_ head: HTTPClientResponse.Head, of transfer: HTTPTransfer) -> BodyDestination {
    // `route.use` is what happens to the body in memory: it is `kept` whole, `truncated` to a limit, only `counted`, or
    // `dropped`. In addition, `route.tee` passes the bytes to the store.
    var route = BodyDestination(buffer.use(of: head))
    if head.status / 100 != 2 {
      handling = isResuming && Self.rejectsRange(head.status) ? .mismatched : .skipped
      route.decompresses = true
    } else if let failure = substituteCheck.failure(head) {
      handling = .failed(failure)
    } else if markdownFile != nil, head.isHTML {
      handling = convert(head, &route)
    } else if head.status == 206, isResuming {
      handling = resume(head)
      route.use = .counted
    } else {
      handling = begin(head, &route)
    }
    if case .saving = handling, let failure = sizeFailure(version.length ?? 0) { handling = .failed(failure) }
    switch handling {
    case .saving:
      hasSaved = true
      pump.attach(transfer, isResumable: version.validator != nil && mayResend)
      // The transfer owns this closure, so a strong reference would be a cycle.
      route.tee = { [weak transfer] in self.receive($0, from: transfer) }
    case .mismatched, .failed: transfer.cancel()
    case .pending, .converting, .replaying, .unchanged, .skipped: break
    }
    return route
  }

  /// Starts saving the body from its first byte, and decides whether it is decompressed and whether it can be resumed.
  private func begin(_ head: HTTPClientResponse.Head, _ route: inout BodyDestination) -> BodyHandling {
    let isPartial = head.status == 206 && mayUseRanges
    if isPartial, ContentRange(head.headers)?.first != 0 {
      return .failed(TaskFailure.badResponse("\(request.host) sent a range that was not requested"))
    }
    let encoding = SavedEncoding(head, name: substituteCheck.target.path.names[0])
    // An archive is not a page, so the task does not need its first bytes in memory.
    if encoding == .archive, head.mediaType != "text/html", route.use == .truncated { route.use = .counted }
    let isReadByTask = route.use == .kept || route.use == .truncated
    // Decompress a compressed body if the task reads the body, or if the compression is not part of the file.
    route.decompresses = encoding != .plain && isReadByTask || decompresses(encoding)
    // If the encoding is one that only libcurl can decompress, request the file again with libcurl's decompression
    // enabled. A request that cannot be repeated is saved compressed, unless the task reads its body.
    if route.decompresses, cannotDecompress(head) {
      if enableDecompression() { return .mismatched }
      route.decompresses = isReadByTask
    }
    let isDecompressed = route.decompresses || request.headers.acceptCompression
    if !isDecompressed, encoding == .transfer || encoding == .unknown { warnOfCompression(head) }
    // Byte ranges of a compressed body do not match offsets in the decompressed file, and a body that is kept in memory
    // must arrive in one response.
    let isResumable = mayUseRanges && !isDecompressed && route.use != .kept
    let announced = RemoteVersion(head.headers, isPartial: isPartial)
    version = RemoteVersion(
      validator: isResumable ? announced.validator : nil, length: isDecompressed ? nil : announced.length)
    version.contentType = head.headers["content-type"]
    // Record `Content-Encoding` with the file only if the saved bytes are still compressed and are not an archive.
    version.contentEncoding = isDecompressed || encoding == .archive ? nil : head.headers["content-encoding"]
    decompressionLimit = isDecompressed ? StoreLimits.maxDecompressedBytes(from: announced.length) : nil
    // A resumable body may arrive in several responses, so `prefix` collects the bytes that the task reads.
    prefix = BodyPrefix(head, pageBytes: isReadByTask && version.validator != nil ? request.maxBodyBytes : nil)
    offset = 0
    pump.begin(version)
    return .saving
  }

  /// Prepares to receive an HTML page for conversion to Markdown. The request starts over if the response is only the
  /// remainder of the page, or if decompression must be enabled first.
  private func convert(_ head: HTTPClientResponse.Head, _ route: inout BodyDestination) -> BodyHandling {
    route.decompresses = true
    return head.status == 206 && isResuming || cannotDecompress(head) && enableDecompression()
      ? .mismatched : .converting
  }

  /// Returns whether this response's encoding cannot be decompressed. Only libcurl supports some encodings, and it must
  /// be configured for decompression before the request is sent.
  private func cannotDecompress(_ head: HTTPClientResponse.Head) -> Bool {
    ResponseCoding(head.headers) == .unsupported && !request.headers.acceptCompression
  }

  /// Enables automatic decompression for the next request. Returns false if the request cannot be sent again.
  private func enableDecompression() -> Bool {
    guard mayUseRanges, mayResend else { return false }
    request.headers.remove("accept-encoding")
    return true
  }

  /// Continues the download with a 206 response, or starts over if that range does not continue the saved bytes.
  private func resume(_ head: HTTPClientResponse.Head) -> BodyHandling {
    guard version.isContinued(by: head.headers, at: offset), let total = ContentRange(head.headers)?.total,
      !decompresses(SavedEncoding(head, name: substituteCheck.target.path.names[0]))
    else { return .mismatched }
    if prefix == nil {
      var whole = head
      whole.headers.remove("content-length")
      whole.headers.add("Content-Length", "\(total)")
      // Start over if the task processes the body, because only an earlier attempt received the first bytes.
      guard buffer.use(of: whole) == .dropped else { return .mismatched }
    }
    version = RemoteVersion(validator: version.validator, length: total)
    return .saving
  }

  /// Returns whether a body with this encoding is saved decompressed. In a crawl that mirrors a site, an ambiguous
  /// encoding counts as compression for the transfer. A range that the task requested is saved as it arrives.
  private func decompresses(_ encoding: SavedEncoding) -> Bool {
    (encoding == .transfer || encoding == .unknown && substituteCheck.isMirror) && !request.headers.contains("range")
  }

  private func warnOfCompression(_ head: HTTPClientResponse.Head) {
    context.run.shared.warn(
      .savedCompressed,
      "\(URLTarget.forDisplay(head.url)) was saved as it arrived, with Content-Encoding "
        + "\(head.headers["content-encoding"] ?? ""); decompress the file, or give it an archive's name such as .gz")
  }

  private func receive(_ bytes: [UInt8], from transfer: HTTPTransfer?) {
    offset += bytes.count
    meter.record(bytes.count, remaining: version.length.map { $0 - offset })
    prefix?.append(bytes)
    guard let failure = sizeFailure(offset) else { return pump.append(bytes) }
    handling = .failed(failure)
    transfer?.cancel()
  }

  /// Returns a failure if `size` exceeds a size limit or the announced length. The HTTP client's own limit applies to
  /// each response separately, and so does not cover a resumed download.
  private func sizeFailure(_ size: Int) -> TaskFailure? {
    if let limit = maxBytes, size > limit {
      return TaskFailure(
        .tooLarge, "\(request.host): its body is larger than \(limit) bytes; raise max_body_bytes")
    }
    if maxBytes == nil, let limit = decompressionLimit, size > limit {
      return TaskFailure(
        .tooLarge,
        "\(request.host): its body decompresses to more than \(limit) bytes; set max_body_bytes to allow that")
    }
    guard let length = version.length, size > length else { return nil }
    return TaskFailure.badResponse(
      "\(request.host) sent more than the \(length) bytes it announced", isRetryable: false)
  }
}
