internal import Fetch
internal import JSON
internal import Messages
internal import Net

/// Runs one attempt of a `FetchPlan` (the compiled arguments of an `http` task). It fetches the response into memory or
/// a file store, runs the `PageStep`s on it (such as field or link extraction), publishes the downloaded file, if any,
/// and builds the task's result value.
///
/// The file is published last, so a page that a step rejects does not replace an existing file. This is a class because
/// each call would leave a copy of a struct in the async frame of a suspended task.
///
/// Guarded by: its task.
final class FetchPipeline {
  @exclusivity(unchecked) var plan: FetchPlan
  @exclusivity(unchecked) var fetcher: Fetcher
  /// Determines the name of a saved file.
  var placement = StoreSink.Placement()
  /// What the response is fetched for, as far as the response cache needs to know.
  var cachePurpose = CachedFetch.Purpose.content
  /// Whether the steps read pages without searching them for links. If so, `extract` may stop parsing early.
  var ignoresLinks = false
  /// Which bodies the steps need in memory.
  private var reading = BufferSink.Reading.nothing
  @exclusivity(unchecked) private var steps: [any PageStep] = []

  init(_ compiled: consuming FetchPlan, _ context: TaskContext) {
    fetcher = Fetcher(context: context, isSaved: compiled.save != nil)
    plan = consume compiled
    if let condition = plan.condition {
      steps.append(ConditionStep(condition: condition, follower: plan.follower))
    }
    // The response to a write may report an error in its JSON body despite a successful status.
    if isWrite, plan.save == nil { reading = .errors }
    // The Markdown step must run before `extract`, which might parse only the start of the page.
    if let markdown = plan.markdown {
      let isCrawl = if case .links = plan.follower { true } else { false }
      let expectsPage = !isCrawl && plan.save?.isDirectory != true
      add(MarkdownStep(argument: markdown, expectsPage: expectsPage), reading: expectsPage ? .markup : .pages)
      placement.convertsPages = true
    }
    guard let extraction = plan.extraction else { return }
    add(ExtractStep(extraction: extraction), reading: plan.save == nil ? .everything : .markup)
  }

  /// Appends a step. The step that is added last decides which bodies are buffered, unless the `ok_if` condition needs
  /// all of them.
  func add(_ step: some PageStep, reading: BufferSink.Reading) {
    steps.append(step)
    self.reading = reading
  }

  private var context: TaskContext { fetcher.context }
  /// The sink that keeps in memory as much of the body as the result value and the steps need.
  private var buffer: BufferSink {
    BufferSink(
      wants: plan.wants, reading: plan.condition == nil ? reading : .everything, isLoggedIn: plan.request.login != nil)
  }
  /// Whether the request may modify data on the server. Pagination and crawl requests are excluded, because they have
  /// their own checks.
  @inline(__always) private var isWrite: Bool { plan.request.method != "GET" && plan.follower == nil }

  /// Runs the pipeline and returns the task's result value, which counts toward the node's memory budget until it is
  /// sent.
  func value() async throws -> JSONValue {
    guard plan.save == nil, plan.request.cache == nil else { return try await storedValue() }
    let response = try await fetcher.response(to: plan.request, into: buffer)
    if let value = valueWithoutSteps(response) { return value }
    return try await processedValue(response)
  }

  /// The slow path of `value()`, for a request that saves a file, uses the cache, or both.
  @inline(never)
  private func storedValue() async throws -> JSONValue {
    fetcher.cache = try await CachedFetch(plan.request, for: cachePurpose, isInCrawl: plan.follower != nil, context)
    // The resource existed in an earlier job, so a 404 or 410 is a successful result that reports its removal.
    if fetcher.cache?.acceptsRemoval == true { for status in [404, 410] { plan.request.expected.insert(status) } }
    guard plan.save == nil else { return try await retaining(run()) }
    return try await processedValue(fetcher.response(to: plan.request, into: buffer))
  }

  /// The fast path. Returns nil unless there are no steps and the response is small and needs no decoding.
  @inline(never)
  private func valueWithoutSteps(_ response: HTTPClientResponse) -> JSONValue? {
    // A response with a reservation in the node's memory budget needs `processedValue`, which resizes the reservation.
    guard response.reservation == nil, steps.isEmpty, Page.isSmall(response),
      let value = ResponseValue.withoutDecoding(response, plan.wants, fields: nil)
    else { return nil }
    if isWrite, let warning = ErrorInBody.warning(response, to: plan.request) {
      context.run.shared.warn(.errorInBody, warning)
    }
    return value
  }

  /// Runs the steps on a response that is not saved as a file, and returns the result value.
  @inline(never)
  private func processedValue(_ response: HTTPClientResponse) async throws -> JSONValue {
    // Reserve 7 times the body's size, because JSON escapes a control character as 6 bytes and the body itself is still
    // in memory.
    if let reservation = response.reservation { try await context.reserve(7 * response.body.count, in: reservation) }
    return try await retaining(finish(response, store: nil))
  }

  /// A processed response, with the steps' output and the task's result value.
  struct Fetched {
    let response: HTTPClientResponse
    let output: PageOutput
    let value: JSONValue
  }

  /// Fetches and processes the response.
  ///
  /// A download reserves no memory for its value. Waiting for memory could deadlock, because the download holds a slot
  /// that the requests which fill the memory budget may be waiting for.
  func run() async throws -> Fetched {
    guard let save = plan.save else {
      return try await finish(fetcher.response(to: plan.request, into: buffer), store: nil)
    }
    do { return try await download(save) } catch is S3Upload.KeyWasTaken
      // Another writer created the S3 object during the upload. Start over once if the task is safe to repeat.
      where fetcher.declaredRepeatable ?? plan.isRepeatable
    {
      return try await download(save)
    }
  }

  /// Fetches the response into the file store and processes it. On a failure, a partial file is kept only if a retry on
  /// this node may resume it.
  private func download(_ save: SaveArgument) async throws -> Fetched {
    let store = try StoreSink(plan.request, save, placement, buffer, fetcher)
    do { return try await finish(store.fetch(), store: store) } catch {
      let failure = error as? TaskFailure
      // If the store failed and another node can take over the download, delete the partial file. A file that is too
      // large for every node would otherwise fill all of their disks.
      let movesToAnotherNode = failure?.failedStore != nil && context.run.shared.origin?.line.hasStorePeer == true
      await store.abandon(keepingPartial: (failure?.isRetryable ?? true) && !movesToAnotherNode)
      throw error
    }
  }

  /// The steps' output, and the result value without the members that describe the saved file.
  private typealias Processed = (output: PageOutput, value: JSONValue)

  /// Runs the steps, publishes the downloaded file, updates the cache, and builds the result value.
  private func finish(_ response: HTTPClientResponse, store: StoreSink?) async throws -> Fetched {
    // The cache delivers pages faster than they are parsed, so they must be queued to keep their order.
    let keepsOrder = fetcher.cache != nil && !steps.isEmpty
    var (output, value) = try await makePage(response)
      .process(context, isInOrder: keepsOrder, makeProcessor(for: response))
    let file = try await store?.finish(
      response, publishes: output.hasBody, markdown: output.isConverted ? output.markdown : nil,
      replacing: output.baselineMarkdown)
    if let cache = fetcher.cache { try await cache.finish(response, file: file, &output) }
    return try Fetched(response: response, output: output, value: commit(output, response, value, file: file ?? .null))
  }

  @inline(never)
  private func makePage(_ response: HTTPClientResponse) -> Page {
    Page(
      response, to: plan.request, masks: context.run.shared.masks, collectsLinks: reading == .pages && !ignoresLinks,
      baseline: fetcher.cache?.baselineReader)
  }

  /// Returns the function that runs all steps on a page and builds its value. It may run off the event loop.
  @inline(never)
  private func makeProcessor(for response: HTTPClientResponse) -> @Sendable (Page) throws -> Processed {
    var steps = isWrite ? steps + [ErrorInBody()] : steps
    var wants = plan.wants
    if let cache = fetcher.cache {
      // This step compares the response with the cached version, to detect a change.
      if let step = cache.step(comparing: response, by: steps, buffer) { steps.append(step) }
      // The result for a removed resource omits the body of the error page.
      if cache.acceptsRemoval, CachedResponse.isMissing(status: response.status) { wants.subtract(.content) }
    }
    return { [steps, wants, hasMarkdown = plan.markdown != nil] page in
      var output = PageOutput()
      for step in steps { try step.apply(to: page, &output) }
      if let value = output.value { return (output, value) }
      let wanted = output.hasBody ? wants : wants.subtracting(.content)
      return (
        output, try ResponseValue.of(page, wanted, fields: hasMarkdown ? output.fieldsWithMarkdown : output.fields)
      )
    }
  }

  /// Passes the steps' added tasks and warnings to the attempt, and returns the complete result value.
  @inline(never)
  private func commit(_ output: PageOutput, _ response: HTTPClientResponse, _ value: JSONValue, file: JSONValue) throws
    -> JSONValue
  {
    // Warn if the fields were extracted from a body that was not completely in memory.
    if reading == .markup, plan.extraction != nil, response.bodyBytes > response.body.count {
      warnOfUnreadBody(response)
    }
    try output.commit(to: context)
    // Append the members that describe the saved file, then the steps' trailing fields, and last a crawl's reports.
    let value = value.appending(membersOf: file.appending(membersOf: output.trailingFields ?? .null))
    return output.reports.map { value.appending(membersOf: $0) } ?? value
  }

  private func warnOfUnreadBody(_ response: HTTPClientResponse) {
    let url = URLTarget.forDisplay(response.url)
    guard response.body.isEmpty else {
      let part = "the first \(response.body.count) bytes of \(url)"
      return context.run.shared.warn(.truncated, "only \(part) were searched for fields; raise max_body_bytes")
    }
    let body = "\(response.head.mediaType ?? "no type"), \(response.bodyBytes) bytes"
    context.run.shared.warn(
      .notExtracted, "\(url) (\(body)) was saved, but not searched for fields; if it is a page, extract without --save")
  }

  /// Returns the value, and transfers the response's memory reservation to the attempt, resized to fit the value.
  private func retaining(_ fetched: Fetched) -> JSONValue {
    if let reservation = fetched.response.reservation {
      reservation.resize(fetched.value.bytes.count)
      context.run.shared.bodyReservation = reservation
    }
    return fetched.value
  }
}
