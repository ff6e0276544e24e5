internal import Charsets
internal import Fetch
internal import Flow
internal import HTML
internal import HTTP
internal import JSON
internal import Loop
internal import Messages
internal import Net

/// A response with its text, JSON and HTML tree, each computed at most once. It alone decides which work on a body
/// leaves the event loop.
///
/// Guarded by: its task, which lends it to one thread at a time and waits.
final class Page: @unchecked Sendable {
  /// Thrown on the event loop, to have the work repeated on a thread.
  private struct TooSlow: Error {}

  let response: HTTPClientResponse
  let request: FetchRequest
  /// The secrets and tokens that the attempt has used, which the page may echo.
  let masks: [SecretMask]
  /// Nil without a cache. Use it only off the event loop.
  let baseline: Baseline?
  private let collectsLinks: Bool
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
    (self.response, self.request, self.masks, self.collectsLinks) = (response, request, masks, collectsLinks)
    self.baseline = baseline
  }

  /// Another response to the same request, for use off the event loop.
  func other(_ response: HTTPClientResponse) -> Page {
    Page(response, to: request, masks: masks, collectsLinks: collectsLinks)
  }

  /// Whether linear work on the body is short enough for the event loop.
  static func isSmall(_ response: HTTPClientResponse) -> Bool { response.body.count <= Limits.answerReadAtOnce }

  /// Runs `work` on the event loop if that turns out to be quick, and otherwise again on a thread.
  ///
  /// - Parameter isInOrder: always uses the thread, which serves pages in order. On a busy loop, later ones overtake.
  func process<Output: Sendable>(
    _ context: TaskContext, isInOrder: Bool, _ work: @escaping @Sendable (Page) throws -> Output
  ) async throws -> Output {
    let slot = collectsLinks && response.body.count > Limits.largePageBytes ? try await Self.slotForLinks(context) : nil
    defer { withExtendedLifetime(slot) {} }
    if Self.isSmall(response), !isInOrder {
      try await context.yieldIfTurnIsSpent()
      isOnLoop = true
      defer { isOnLoop = false }
      do { return try context.runner.computing.compute { Result { try work(self) } }.get() } catch is TooSlow {}
    }
    return try await context.offLoop { [self] in
      // Freeing a large tree takes time too.
      defer { cachedDocument = nil }
      return try work(self)
    }
  }

  /// The tasks for a page's links may take ten times its size. So pages that have arrived together wait as they are,
  /// until the coordinator has caught up.
  private static func slotForLinks(_ context: TaskContext) async throws -> FairSemaphore.Share {
    context.run.shared.noteHeld(true)
    defer { context.run.shared.noteHeld(false) }
    let slot = try await context.runner.linkSlots.acquire(1)
    return try await context.poll { context.runner.isCongested ? nil : slot }
  }

  /// How many of these matching steps may be taken here. If they do not suffice, call `leaveLoop()`.
  func budget(of steps: Int) -> Int { isOnLoop ? Limits.pageStepsOnLoop : steps }

  /// Returns only off the event loop.
  func leaveLoop() throws { if isOnLoop { throw TooSlow() } }

  /// Runs selectors with a budget. Only off the event loop is a page too large for them.
  func select<Found>(steps: Int, _ search: (_ work: Int) throws(SelectionTooLarge) -> Found) throws -> Found {
    do { return try search(budget(of: steps)) } catch {
      try leaveLoop()
      throw TaskFailure(.tooLarge, error.message)
    }
  }

  /// In UTF-8; nil if the body is not text.
  func text() throws -> [UInt8]? {
    if let cachedText { return cachedText }
    let text = try decode(isJSON: false)
    cachedText = .some(text)
    return text
  }

  /// That of `text()`. A page of ASCII alone has the one that it names.
  func charset() throws -> Charset {
    let (body, type) = (response.body, response.headers.firstValue("content-type"))
    let isASCII = body.allSatisfy { $0 < 0x80 }
    switch BodyText.of(body, type: type) {
    // Text that was read as UTF-8 in spite of its label is unchanged.
    case .coded(let charset, _): return try isASCII || text() != body ? charset : .utf8
    case .plain where isASCII && type.flatMap({ CharsetName.value(of: "charset", in: $0) }) == nil:
      return PageCharset.find(in: body, .first) ?? .utf8
    case .plain, .none: return .utf8
    }
  }

  /// `text()`, unless that is not UTF-8 and its type names no charset, but an XML declaration does.
  func xmlText() throws -> [UInt8]? {
    let (text, type) = (try text(), response.headers.firstValue("content-type") ?? [])
    guard response.body.starts(with: "<?xml".utf8), response.head.mediaType?.hasSuffix("xml") == false,
      CharsetName.value(of: "charset", in: type) == nil, text != response.body
    else { return text }
    return try decode(BodyText.of(response.body, type: ArraySlice("application/xml".utf8)))
  }

  /// `text()` by the charset rules of JSON.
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

  /// Without the rest of the page, if its start decides the fields. A page has one set of selectors.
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

  /// Makes the URLs in the page absolute.
  func resolver(for document: HTMLDocument) throws -> URLResolver {
    let base = BaseURL(page: response.url, baseHref: document.baseReference)
    guard let encodingQuery = try QueryCharset(of: self)?.encoder else { return base.resolve }
    return { base.resolve(encodingQuery($0), under: $1) }
  }

  /// For a step whose result would look complete without the end of the page.
  func refuseTruncated(losing lost: String) throws(TaskFailure) {
    guard !response.body.isEmpty, response.bodyBytes > response.body.count else { return }
    let size = "has more than \(response.body.count) bytes, so \(lost) would be missing"
    throw TaskFailure(.tooLarge, "\(URLTarget.forPeople(response.url)) \(size); raise max_body_bytes")
  }

  func links() throws -> PageLinks { try cachedDocument?.links ?? PageLinks(text() ?? [], isXHTML: isXHTML) }

  func references() throws -> PageReferences { try PageReferences(text() ?? [], isXHTML: isXHTML) }

  private var isXHTML: Bool { response.head.mediaType == "application/xhtml+xml" }

  private func decode(isJSON: Bool) throws -> [UInt8]? {
    try decode(BodyText.of(response.body, type: response.headers.firstValue("content-type"), isJSON: isJSON))
  }

  private func decode(_ text: BodyText) throws -> [UInt8]? {
    if text.needsTable { try leaveLoop() }
    return text.decode(response.body)
  }

  private func parse(_ text: [UInt8]) -> Result<JSONValue, TaskFailure> {
    do { return .success(try JSONValue.parse(text, depthLimit: Limits.valueDepth - 1)) } catch {
      if error.code == .tooDeep { return .failure(.tooDeep("the response body from \(request.host)")) }
      let kind = AnswerKind(status: response.status, contentType: response.headers["content-type"])
      let message = "\(request.host) responded to \(request.summary) with \(kind.insteadOfJSON(text, error))"
      return .failure(TaskFailure(.assertion, message))
    }
  }
}
