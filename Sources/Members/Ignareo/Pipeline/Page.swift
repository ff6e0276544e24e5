internal import Charsets
internal import Fetch
internal import Flow
internal import HTML
internal import HTTP
internal import JSON
internal import Loop
internal import Messages
internal import Net

/// An HTTP response together with its text, JSON and HTML tree, each of which is computed lazily and at most once.
///
/// This type also decides which work on a body moves off the event loop. Work on a small body starts on the loop, and
/// restarts on a background thread if it turns out to be too expensive.
///
/// Guarded by: its task, which lends it to one thread at a time and waits.
final class Page: @unchecked Sendable {
  /// Thrown on the event loop to restart the work on a background thread.
  private struct TooSlow: Error {}

  let response: HTTPClientResponse
  let request: FetchRequest
  /// The secrets and tokens that the attempt has used, which the page may echo.
  let masks: [SecretMask]
  /// Reads the response that was cached for this request before the job began. Nil without a cache. Its calls block, so
  /// use it only off the event loop.
  let baseline: Baseline?
  /// Whether parsing the HTML also collects its links, which requires parsing the whole page.
  private let collectsLinks: Bool
  /// Whether `process` is currently running its work on the event loop.
  private var isOnLoop = false
  private var cachedText: [UInt8]??
  private var cachedJSONText: [UInt8]??
  private var cachedJSON: Result<JSONValue, TaskFailure>?
  private var cachedDocument: HTMLDocument?

  /// - Parameter collectsLinks: whether `links()` may be called after `document(for:)`.
  init(
    _ response: HTTPClientResponse, to request: FetchRequest, masks: [SecretMask], collectsLinks: Bool,
    baseline: Baseline? = nil
  ) {
    self.response = response
    self.request = request
    self.masks = masks
    self.collectsLinks = collectsLinks
    self.baseline = baseline
  }

  /// Returns a page for another response to the same request. Use the result only off the event loop.
  func other(_ response: HTTPClientResponse) -> Page {
    Page(response, to: request, masks: masks, collectsLinks: collectsLinks)
  }

  /// Whether linear work on the body is short enough for the event loop.
  static func isSmall(_ response: HTTPClientResponse) -> Bool { response.body.count <= Limits.maxBytesOnLoop }

  /// Runs `work` on the event loop if it turns out to be quick, and otherwise restarts it on a background thread.
  ///
  /// - Parameter isInOrder: whether to always use the background thread, which processes pages in order. On a busy
  ///   event loop, later pages may overtake earlier ones.
  func process<Output: Sendable>(
    _ context: TaskContext, isInOrder: Bool, _ work: @escaping @Sendable (Page) throws -> Output
  ) async throws -> Output {
    // Only a limited number of large pages are searched for links at a time. The permit is held until the work is done.
    let slot = collectsLinks && response.body.count > Limits.largePageBytes ? try await Self.slotForLinks(context) : nil
    defer { withExtendedLifetime(slot) {} }
    if Self.isSmall(response), !isInOrder {
      try await context.yieldIfTurnIsSpent()
      isOnLoop = true
      defer { isOnLoop = false }
      // `compute` charges the work to the CPU time budget of this event loop iteration.
      do { return try context.runner.computeBudget.compute { Result { try work(self) } }.get() } catch is TooSlow {}
    }
    return try await context.offLoop { [self] in
      // Freeing a large tree takes time too.
      defer { cachedDocument = nil }
      return try work(self)
    }
  }

  /// Waits for permission to extract the links of a large page. The tasks for those links may need ten times the page's
  /// memory, so pages that arrive together stay unparsed until the coordinator has caught up with the results.
  private static func slotForLinks(_ context: TaskContext) async throws -> FairSemaphore.Permit {
    // Pause the attempt's timeout during the wait.
    context.run.shared.setTimeoutPaused(true)
    defer { context.run.shared.setTimeoutPaused(false) }
    let slot = try await context.runner.linkSlots.acquire(1)
    return try await context.poll { context.runner.isCongested ? nil : slot }
  }

  /// Returns how many matching steps (units of selector or pattern work) the caller may spend: `steps` on a background
  /// thread, or a smaller limit on the event loop. If the budget runs out, call `leaveLoop()`.
  func budget(of steps: Int) -> Int { isOnLoop ? Limits.maxPageStepsOnLoop : steps }

  /// Moves the work to a background thread. On the event loop, this throws so that `process` restarts the work.
  /// Elsewhere it does nothing.
  func leaveLoop() throws { if isOnLoop { throw TooSlow() } }

  /// Runs a selector search with a budget of matching steps. If the budget runs out on the event loop, the work
  /// restarts on a background thread. If it runs out there too, the task fails.
  func select<Found>(steps: Int, _ search: (_ work: Int) throws(SelectionTooLarge) -> Found) throws -> Found {
    do { return try search(budget(of: steps)) } catch {
      try leaveLoop()
      throw TaskFailure(.tooLarge, error.message)
    }
  }

  /// The body decoded to UTF-8, or nil if the body is not text.
  func text() throws -> [UInt8]? {
    if let cachedText { return cachedText }
    let text = try decode(isJSON: false)
    cachedText = .some(text)
    return text
  }

  /// The charset from which `text()` was decoded. For a pure ASCII page, this is the charset that the page declares.
  func charset() throws -> Charset {
    let body = response.body
    let type = response.headers.firstValue("content-type")
    let isASCII = body.allSatisfy { $0 < 0x80 }
    switch BodyText.of(body, type: type) {
    // If decoding left a non-ASCII body unchanged, the body was UTF-8 despite its declared charset.
    case .coded(let charset, _): return try isASCII || text() != body ? charset : .utf8
    // A pure ASCII body without a charset in its header may still declare one in its markup.
    case .plain where isASCII && type.flatMap({ CharsetName.value(of: "charset", in: $0) }) == nil:
      return PageCharset.find(in: body, .first) ?? .utf8
    case .plain, .none: return .utf8
    }
  }

  /// Like `text()`, but uses the charset in the XML declaration if the body is not UTF-8 and `Content-Type` names no
  /// charset.
  func xmlText() throws -> [UInt8]? {
    let text = try text()
    let type = response.headers.firstValue("content-type") ?? []
    guard response.body.starts(with: "<?xml".utf8), response.head.mediaType?.hasSuffix("xml") == false,
      CharsetName.value(of: "charset", in: type) == nil, text != response.body
    else { return text }
    return try decode(BodyText.of(response.body, type: ArraySlice("application/xml".utf8)))
  }

  /// Like `text()`, but follows the charset rules of JSON.
  func jsonText() throws -> [UInt8]? {
    if let cachedJSONText { return cachedJSONText }
    let text = try decode(isJSON: true)
    cachedJSONText = .some(text)
    return text
  }

  func json() throws -> Result<JSONValue, TaskFailure> {
    let json = try cachedJSON ?? parse(jsonText() ?? response.body)
    cachedJSON = json
    return json
  }

  /// Returns the HTML tree. Parsing stops early if the start of the page determines all fields of `selectors`. The tree
  /// is cached, so a page supports only one set of selectors.
  func document(for selectors: FieldSelectors?) throws -> HTMLDocument {
    if let cachedDocument { return cachedDocument }
    var work = budget(of: FetchLimits.selectorSteps)
    var isEnough: ((HTMLDocument) -> Bool)?
    if let selectors, !collectsLinks, !selectors.needsWholePage {
      isEnough = { selectors.areDecided(by: $0, work: &work) }
    }
    let document = try HTMLDocument(
      text() ?? [], isXHTML: isXHTML, collectsLinks: collectsLinks && !isXHTML, until: isEnough)
    cachedDocument = document
    return document
  }

  /// Returns a function that makes the page's relative URLs absolute.
  func resolver(for document: HTMLDocument) throws -> URLResolver {
    let base = BaseURL(page: response.url, baseHref: document.baseReference)
    guard let encodingQuery = try QueryCharset(of: self)?.encoder else { return base.resolve }
    return { base.resolve(encodingQuery($0), under: $1) }
  }

  /// Throws if the body was truncated. Call this when a result from a partial page would wrongly look complete.
  ///
  /// - Parameter lost: names the data that would be missing, for the error message.
  func refuseTruncated(losing lost: String) throws(TaskFailure) {
    guard !response.body.isEmpty, response.bodyBytes > response.body.count else { return }
    let size = "has more than \(response.body.count) bytes, so \(lost) would be missing"
    throw TaskFailure(.tooLarge, "\(URLTarget.forDisplay(response.url)) \(size); raise max_body_bytes")
  }

  func links() throws -> PageLinks { try cachedDocument?.links ?? PageLinks(text() ?? [], isXHTML: isXHTML) }

  /// The page's links, assets and element IDs, which a search for dead links needs.
  func references() throws -> PageReferences { try PageReferences(text() ?? [], isXHTML: isXHTML) }

  private var isXHTML: Bool { response.head.mediaType == "application/xhtml+xml" }

  private func decode(isJSON: Bool) throws -> [UInt8]? {
    try decode(BodyText.of(response.body, type: response.headers.firstValue("content-type"), isJSON: isJSON))
  }

  private func decode(_ text: BodyText) throws -> [UInt8]? {
    // Building a charset's decoding table takes too long for the event loop.
    if text.needsTable { try leaveLoop() }
    return text.decode(response.body)
  }

  private func parse(_ text: [UInt8]) -> Result<JSONValue, TaskFailure> {
    // The result value wraps the JSON in one more level.
    do { return .success(try JSONValue.parse(text, depthLimit: Limits.maxValueDepth - 1)) } catch {
      if error.code == .tooDeep { return .failure(.tooDeep("the response body from \(request.host)")) }
      let kind = ResponseSummary(status: response.status, contentType: response.headers["content-type"])
      let message = "\(request.host) responded to \(request.summary) with \(kind.notJSONMessage(text, error))"
      return .failure(TaskFailure(.assertion, message))
    }
  }
}
