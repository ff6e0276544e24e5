internal import Clockwork
internal import Fetch
internal import HTTP
internal import JSON
internal import Loop
internal import Messages
internal import Net

/// One request's use of the response cache: the stored response, the newly received response, and how they differ.
///
/// - A job is one run of a batch. An offline job reads only from the cache.
/// - The baseline is the response that was cached before the current job began. Changes are reported relative to it.
/// - A source is the combination of secrets and proxy with which a request is sent.
///
/// A response is stored only after its task has accepted it, so an error page with status 200 does not replace a good
/// entry. No body is held in memory while the request waits.
///
/// Guarded by: the task that owns this object.
final class CachedFetch {
  enum Purpose {
    /// Fetches the content of a page or file.
    case content
    /// Checks a link to another site, without detecting changes in its content.
    case link
    /// Checks whether a page still exists, and stores nothing.
    case probe
  }

  /// Limits concurrent replays and comparisons. No connection limit throttles a replay, and a comparison is slower than
  /// a download. Without this limit, thousands of attempts would start together and time out while they wait for the
  /// CPU.
  private static let slots = FairSemaphore(64)

  let isOffline: Bool
  let purpose: Purpose
  /// The latest stored version, which the request may revalidate. In offline mode, a version from the request's own
  /// source is preferred.
  private(set) var stored: CachedResponse?
  /// The sizes and hashes of the bodies of all stored versions, for comparison with a file that the task saves.
  private(set) var storedContents: [FileContent] = []
  /// Whether a 404 or 410 counts as a success, because the resource existed earlier.
  private(set) var acceptsRemoval = false
  /// Whether a 304 omitted the cookies that the full response sets. A crawl uses this to record that the URL must be
  /// downloaded in full to obtain them.
  private(set) var lacksCookies = false

  private let request: FetchRequest
  /// The time at which the job began.
  private let jobStart: Timestamp
  private let store: DirectoryStore
  private let cache: ResponseCache
  private let key: CacheKey
  private let context: TaskContext
  /// The hash of this request's source.
  private let source: String
  /// The sources that have received `stored`, or have confirmed it with a 304.
  private var storedSources = SourceList()
  /// Whether `stored` may be the version of another source, and so differ from what this request would receive.
  private var mayReplayOtherSource = false
  private var baseline: CachedResponse?
  /// The response that this request got, either from the network or as a replay of `stored`.
  private var received: CacheEntry.Version?
  /// Whether `received` is a replay.
  private var isReplayed = false
  /// This request's permit from `slots`, while it holds one.
  private var slot: FairSemaphore.Permit?

  /// Returns nil if the request has no `cache` argument.
  ///
  /// - Parameter isInCrawl: whether the request is part of a crawl, and so may send cookies that another request
  ///   obtained with a secret.
  init?(_ request: FetchRequest, for purpose: Purpose = .content, isInCrawl: Bool = false, _ context: TaskContext)
    async throws
  {
    guard let argument = request.cache else { return nil }
    self.request = request
    self.purpose = purpose
    self.context = context
    isOffline = argument.isOffline
    jobStart = argument.since ?? WallClock.now
    store = try Self.store(named: argument.store, context)
    cache = ResponseCache(argument, in: store)
    let masks = context.run.shared.masks
    key = CacheKey(request, isStatusOnly: purpose == .link, masks: masks)
    source = CacheSource(context).hash(of: request, usesSecrets: isInCrawl || !masks.isEmpty || request.login != nil)
    if let entry = try await onCacheThread({ cache, key in try cache.entry(for: key)?.withoutBodies }) { load(entry) }
  }

  /// Chooses `stored` and the baseline among the versions in the request's cache entry.
  private func load(_ entry: CacheEntry) {
    let (version, mayBeOtherSource) = isOffline ? entry.replay(for: source) : (entry.current, false)
    stored = ifComparable(version.response)
    storedSources = version.sources
    mayReplayOtherSource = mayBeOtherSource
    baseline = entry.baseline(forJobSince: jobStart).flatMap { ifComparable($0.response) }
    acceptsRemoval = request.acceptsRemoval && entry.hasExisted
    storedContents = entry.versions.map(\.response).filter { $0.kind == .content }.compactMap(FileContent.init)
  }

  private static func store(named name: String, _ context: TaskContext) throws(TaskFailure) -> DirectoryStore {
    if let store = context.runner.stores[name] as? DirectoryStore { return store }
    let cause =
      context.runner.stores[name] == nil
      ? "this node has no store '\(name)'; start it with --store \(name)=DIR"
      : "'\(name)' is in S3; a cache needs a directory that the nodes share"
    throw TaskFailure(.badArguments, "/cache/store: \(cause)", pointer: "/cache/store")
  }

  /// Returns nil for a redirect that a crawl stored, if this request follows redirects. The redirect cannot be compared
  /// with the final response.
  private func ifComparable(_ version: CachedResponse) -> CachedResponse? {
    request.followsRedirects && version.kind == .redirect ? nil : version
  }

  private var redactor: CacheRedactor { CacheRedactor(request, masks: context.run.shared.masks) }

  private func onCacheThread<Value: Sendable>(
    _ work: @escaping @Sendable (ResponseCache, CacheKey) throws -> Value
  ) async throws -> Value {
    try await store.onCacheThread(context) { [cache, key] in try work(cache, key) }
  }

  /// Waits for one of `slots`, and holds it until `releaseSlot` is called or the task ends. Call this before reserving
  /// memory, because other slot holders may be waiting for that memory.
  func acquireSlot() async throws {
    guard slot == nil else { return }
    // The wait does not count toward the attempt's timeout.
    context.run.shared.setTimeoutPaused(true)
    defer { context.run.shared.setTimeoutPaused(false) }
    slot = try await Self.slots.acquire(1)
  }

  /// Call this before sending a request, so that a slow request does not occupy a slot.
  func releaseSlot() { slot = nil }

  // MARK: Receiving

  /// The validators for a conditional request. `Last-Modified` is omitted if the stored version came from another
  /// source, because a date does not prove that both sources get the same body.
  var validators: Validators? { storedSources.admits(source) ? stored?.validators : stored?.validators?.withoutDate }

  /// Whether a 304 applies to the stored version. It may not, because the validators are also sent to the target of a
  /// redirect, which may have changed.
  func isConfirmed(by response: HTTPClientResponse) -> Bool {
    stored?.finalURL == finalURL(of: response) && stored?.validators?.agree(with: response.headers) != false
  }

  /// Loads the body of `stored`. Returns nil if another job has replaced that version in the meantime.
  func loadStoredBody() async throws -> [UInt8]? {
    guard let stored, stored.storedBytes > 0 else { return [] }
    return try await onCacheThread { cache, key in
      try cache.entry(for: key)?.versions.first { $0.response == stored }.map { Array($0.body) }
    }
  }

  /// Records that the stored response was replayed.
  ///
  /// - Parameter confirmation: the 304 response, or nil in offline mode.
  func didReplay(_ body: [UInt8], after confirmation: HTTPClientResponse?) {
    received = stored.map { CacheEntry.Version($0, body: body[...]) }
    isReplayed = true
    if mayReplayOtherSource {
      let cause = "\(URLTarget.forDisplay(request.url)) is stored in different versions for other secrets or proxies"
      let fix = "pass the same --secret values and --proxy as the job that is replayed"
      context.run.shared.warn(.otherSource, "\(cause), and the latest was read; \(fix)")
    }
    lacksCookies = stored?.setsCookies == true && confirmation?.headers.contains("set-cookie") == false
  }

  /// Records a response from the network.
  ///
  /// - Parameters:
  ///   - body: the part of the body to cache.
  ///   - sha256: nil unless the whole body was received.
  ///   - choice: the encoded language or currency cookies that a crawl passes on to the page's links.
  func didReceive(_ response: HTTPClientResponse, keeping body: [UInt8], sha256: String?, choice: String? = nil) {
    var headers = redactor.headers(response.headers)
    // The last response of a resumed download describes only its own part.
    if headers.contains("content-range") { ["content-range", "content-length"].forEach { headers.remove($0) } }
    var version = CachedResponse(
      since: jobStart, status: response.status, httpVersion: response.httpVersion, headers: headers)
    version.finalURL = finalURL(of: response)
    version.setsCookies = response.headers.contains("set-cookie")
    version.localeCookies = choice
    version.bodyBytes = response.bodyBytes
    version.sha256 = sha256
    received = CacheEntry.Version(version, body: body[...])
    isReplayed = false
  }

  /// Whether the received response differs from the stored version, or has none to compare with. False for a transient
  /// error.
  var isNewVersion: Bool {
    guard let version = received?.response, !CookieLayer.isTransient(version.status) else { return false }
    return stored.map { version.isSameVersion(as: $0) } != true
  }

  /// Clears the received response, so that nothing is stored if the next request bypasses the cache.
  func forgetResponse() { received = nil }

  private func finalURL(of response: HTTPClientResponse) -> String? {
    response.wasRedirected ? redactor.url(response.url) : nil
  }

  /// The size and hash of the received body, or nil unless they match the stored version. A task that saves the body
  /// uses them to find a file that already has this content.
  var knownContent: FileContent? {
    stored.flatMap { $0.sha256 == received?.response.sha256 ? FileContent($0) : nil }
  }

  /// Records that the request was blocked because it targeted a private address. Errors are ignored, because they only
  /// cause a cache miss for an offline job.
  func saveRefusal() async { try? await onCacheThread { cache, key in try cache.addRefusal(for: key) } }

  /// Whether `saveRefusal` was called for this request in an earlier run.
  func wasRefused() async throws -> Bool { try await onCacheThread { cache, key in cache.hasRefusal(for: key) } }

  // MARK: Comparing

  /// Whether the task must compare the response's content with the baseline. That is the case if they differ, and the
  /// baseline is a redirect or has a stored body.
  var needsComparison: Bool {
    guard purpose == .content, let version = received?.response, let baseline, baseline.exists else { return false }
    return (baseline.kind == .redirect || baseline.storedBytes > 0) && version.kind != .error
      && !version.isSameVersion(as: baseline)
  }

  /// A reader through which the task's page processing steps can load the baseline.
  var baselineReader: Baseline { Baseline(in: cache, for: key, jobStart: jobStart, source: source) }

  /// Returns a step that compares the response with the baseline, or nil if no comparison is needed.
  ///
  /// - Parameter steps: the task's own page processing steps.
  func step(comparing response: HTTPClientResponse, by steps: [any PageStep], _ sink: BufferSink) -> ChangeStep? {
    if received == nil { didReceive(response, keeping: response.body, sha256: nil) }
    guard needsComparison, let received else { return nil }
    return ChangeStep(received: received, steps: steps, sink: sink)
  }

  /// Stores the response of a successful task. Adds to the output how the page changed, and the probes (child tasks
  /// that check whether pages that are no longer linked still exist).
  ///
  /// - Parameter file: the JSON object that describes the saved file, if the task saved one.
  func finish(_ response: HTTPClientResponse, file: JSONValue?, _ output: inout PageOutput) async throws {
    guard purpose != .probe, var version = received?.response, let body = received?.body else { return }
    // A body that was streamed to a file has no hash yet, so the saved file's hash and size are used.
    if version.sha256 == nil, !output.isConverted, let bytes = file?["bytes"]?.int, bytes >= body.count {
      version.sha256 = file?["sha256"]?.string
      version.bodyBytes = bytes
    }
    // A link check ignores the content, so the content counts as unchanged.
    var change = PageChange(
      of: version, since: baseline, hasSameContent: purpose == .link ? true : output.hasSameContent)
    let isRemoval = acceptsRemoval && version.kind == .missing
    if change == .changed || change == .removed, mayHaveLostLogin(output) {
      // The site may only be showing its login page, so no change is reported and the good entry stays in the cache.
      if isRemoval { throw FetchFailure.unexpected(response, request) }
      change = nil
    } else {
      output.children += output.probes
      try await save(CacheEntry.Version(version, body: body))
    }
    let member = JSONValue.object { $0.member(PageChange.field, change.map { JSONValue.string($0.rawValue) } ?? .null) }
    output.trailingFields = member.appending(membersOf: output.trailingFields ?? .null)
  }

  /// Whether the task has warned that the response looks like a login page.
  private func mayHaveLostLogin(_ output: PageOutput) -> Bool {
    output.warnings.contains { $0.code == .check(.loginPage) }
      || context.run.shared.remarks.warnings?.all.contains { $0.code == Check.loginPage.rawValue } == true
  }

  /// Stores a response that needs no comparison.
  func saveResponse() async throws { if let received { try await save(received) } }

  /// Stores a 404 or 410 that failed its task, so that offline jobs can replay it. Stores nothing if the cache shows
  /// that the resource existed, because that would hide the removal from later jobs.
  func saveFailure() async {
    if received?.response.kind == .missing, stored?.exists != true { try? await saveResponse() }
  }

  /// Adds the version to the cache. For a replay, only records the confirmation.
  private func save(_ version: CacheEntry.Version) async throws {
    guard !isReplayed else { return await saveConfirmation() }
    // A transient error is not stored, because it should not be replayed.
    guard !CookieLayer.isTransient(version.response.status) else { return }
    let versionWithSource = CacheEntry.Version(version.response, body: version.body, sources: SourceList([source]))
    try await onCacheThread { cache, key in try cache.add(versionWithSource, for: key) }
  }

  /// Records that this source confirmed the stored version. Errors are ignored, because they only cause a later
  /// download. A job that gets only 304s therefore also works with a read-only cache.
  private func saveConfirmation() async {
    guard !isOffline, let stored, storedSources.ids.last != source else { return }
    try? await onCacheThread { [source] cache, key in try cache.confirm(stored, by: source, for: key) }
  }
}

extension FileContent {
  /// Nil unless the whole body was received.
  fileprivate init?(_ response: CachedResponse) {
    guard let sha256 = response.sha256 else { return nil }
    self.init(bytes: response.bodyBytes, sha256: sha256, firstSeen: response.since)
  }
}
