internal import Clockwork
internal import Fetch
internal import HTTP
internal import JSON
internal import Loop
internal import Messages
internal import Net

/// One request's use of the cache: what was stored before it, what it has received, and how the two differ.
///
/// A response is stored only once its task has accepted it, so an error page with status 200 replaces nothing. No body
/// is in memory while the request waits.
/// Guarded by: its task.
final class CachedFetch {
  enum Purpose {
    case content
    /// Checks a link to another site, whose content is not watched.
    case link
    /// Checks whether a page still exists, and stores nothing.
    case probe
  }

  /// No connection limit paces a replay, and a comparison is slower than a download. Without a bound, thousands of
  /// attempts would begin together, and time out while they wait for the CPU.
  private static let slots = FairSemaphore(64)

  let isOffline: Bool
  let purpose: Purpose
  /// The latest version, which the request may revalidate. Offline, the source's own has priority.
  private(set) var stored: CachedResponse?
  /// The bodies of all stored versions.
  private(set) var storedContents: [FileContent] = []
  /// Whether a 404 or 410 is a success, because the resource has existed.
  private(set) var acceptsRemoval = false
  /// Whether a 304 has omitted the cookies that the full response sets.
  private(set) var lacksCookies = false

  private let request: FetchRequest
  private let since: Timestamp
  private let store: DirectoryStore
  private let cache: ResponseCache
  private let key: CacheKey
  private let context: TaskContext
  private let source: String
  private var storedSources = SourceList()
  private var mayReplayOtherSource = false
  private var baseline: CachedResponse?
  private var received: CacheEntry.Version?
  private var isReplayed = false
  private var slot: FairSemaphore.Share?

  /// Nil for a request without `cache`.
  ///
  /// - Parameter isInCrawl: the request may have cookies that another one has obtained with a secret.
  init?(_ request: FetchRequest, for purpose: Purpose = .content, isInCrawl: Bool = false, _ context: TaskContext)
    async throws
  {
    guard let argument = request.cache else { return nil }
    self.request = request
    self.purpose = purpose
    self.context = context
    isOffline = argument.isOffline
    since = argument.since ?? WallClock.now
    store = try Self.store(named: argument.store, context)
    cache = ResponseCache(argument, in: store)
    let masks = context.run.shared.masks
    key = CacheKey(request, isStatusOnly: purpose == .link, masks: masks)
    source = CacheSource(context).hash(of: request, usesSecrets: isInCrawl || !masks.isEmpty || request.login != nil)
    if let entry = try await onCacheThread({ cache, key in try cache.entry(for: key)?.withoutBodies }) { use(entry) }
  }

  private func use(_ entry: CacheEntry) {
    let (version, isDoubtful) = isOffline ? entry.replay(for: source) : (entry.current, false)
    stored = ifComparable(version.response)
    storedSources = version.sources
    mayReplayOtherSource = isDoubtful
    baseline = entry.baseline(forJobSince: since).flatMap { ifComparable($0.response) }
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

  /// A redirect that a crawl has stored says nothing about the response at its end.
  private func ifComparable(_ version: CachedResponse) -> CachedResponse? {
    request.followsRedirects && version.kind == .redirect ? nil : version
  }

  private var redactor: CacheRedactor { CacheRedactor(request, masks: context.run.shared.masks) }

  private func onCacheThread<Value: Sendable>(
    _ work: @escaping @Sendable (ResponseCache, CacheKey) throws -> Value
  ) async throws -> Value {
    try await store.onCacheThread(context) { [cache, key] in try work(cache, key) }
  }

  /// Held until the task ends. Call it before reserving memory, which a slot's holder may wait for.
  func acquireSlot() async throws {
    guard slot == nil else { return }
    context.run.shared.noteHeld(true)
    defer { context.run.shared.noteHeld(false) }
    slot = try await Self.slots.acquire(1)
  }

  /// Call it before a request, which may be slow.
  func releaseSlot() { slot = nil }

  // MARK: Receiving

  /// For a conditional request. A date does not show that another source's body is this one's too.
  var validators: Validators? { storedSources.admits(source) ? stored?.validators : stored?.validators?.withoutDate }

  /// Whether a 304 concerns the stored version. The validators also go to wherever a redirect leads now.
  func isConfirmed(by response: HTTPClientResponse) -> Bool {
    stored?.finalURL == finalURL(of: response) && stored?.validators?.agree(with: response.headers) != false
  }

  /// Nil if another job has replaced the stored version meanwhile.
  func loadStoredBody() async throws -> [UInt8]? {
    guard let stored, stored.storedBytes > 0 else { return [] }
    return try await onCacheThread { cache, key in
      try cache.entry(for: key)?.versions.first { $0.response == stored }.map { Array($0.body) }
    }
  }

  /// - Parameter confirmation: the 304; nil when offline.
  func didReplay(_ body: [UInt8], after confirmation: HTTPClientResponse?) {
    received = stored.map { CacheEntry.Version($0, body: body[...]) }
    isReplayed = true
    if mayReplayOtherSource {
      let cause = "\(URLTarget.forPeople(request.url)) is stored in different versions for other secrets or proxies"
      let fix = "pass the same --secret values and --proxy as the job that is replayed"
      context.run.shared.warn(.otherSource, "\(cause), and the latest was read; \(fix)")
    }
    lacksCookies = stored?.setsCookies == true && confirmation?.headers.contains("set-cookie") == false
  }

  /// - Parameter sha256: nil unless the whole body was received.
  func didReceive(_ response: HTTPClientResponse, keeping body: [UInt8], sha256: String?, choice: String? = nil) {
    var headers = redactor.headers(response.headers)
    // The last response of a resumed download describes only its own part.
    if headers.contains("content-range") { ["content-range", "content-length"].forEach { headers.remove($0) } }
    var version = CachedResponse(
      since: since, status: response.status, httpVersion: response.httpVersion, headers: headers)
    version.finalURL = finalURL(of: response)
    version.setsCookies = response.headers.contains("set-cookie")
    version.choice = choice
    version.bodyBytes = response.bodyBytes
    version.sha256 = sha256
    received = CacheEntry.Version(version, body: body[...])
    isReplayed = false
  }

  /// Whether the response is one that no earlier request has got.
  var isUnfamiliar: Bool {
    guard let version = received?.response, !CookieLayer.isTransient(version.status) else { return false }
    return stored.map { version.isSameVersion(as: $0) } != true
  }

  /// For a request that has bypassed the cache.
  func forgetResponse() { received = nil }

  private func finalURL(of response: HTTPClientResponse) -> String? {
    response.wasRedirected ? redactor.url(response.url) : nil
  }

  /// The received body, if the cache has seen the same before, and a file may thus have it already.
  var knownContent: FileContent? {
    stored.flatMap { $0.sha256 == received?.response.sha256 ? FileContent($0) : nil }
  }

  /// For a request that was not sent to a private address. If this fails, it is only a miss for an offline job.
  func saveRefusal() async { try? await onCacheThread { cache, key in try cache.addRefusal(for: key) } }

  func wasRefused() async throws -> Bool { try await onCacheThread { cache, key in cache.hasRefusal(for: key) } }

  // MARK: Comparing

  /// Whether the response differs from a baseline that has a body or a redirect to compare.
  var needsComparison: Bool {
    guard purpose == .content, let version = received?.response, let baseline, baseline.exists else { return false }
    return (baseline.kind == .redirect || baseline.storedBytes > 0) && version.kind != .error
      && !version.isSameVersion(as: baseline)
  }

  /// For the steps of the task.
  var baselineReader: Baseline { Baseline(in: cache, for: key, since: since, source: source) }

  /// - Parameter steps: those of the task.
  func step(comparing response: HTTPClientResponse, by steps: [any PageStep], _ sink: BufferSink) -> ChangeStep? {
    if received == nil { didReceive(response, keeping: response.body, sha256: nil) }
    guard needsComparison, let received else { return nil }
    return ChangeStep(received: received, steps: steps, sink: sink)
  }

  /// Stores the response of a task that has succeeded, and adds the change and the probes to its output.
  ///
  /// - Parameter file: the members of the value for a saved file.
  func finish(_ response: HTTPClientResponse, file: JSONValue?, _ output: inout PageOutput) async throws {
    guard purpose != .probe, var version = received?.response, let body = received?.body else { return }
    if version.sha256 == nil, !output.isConverted, let bytes = file?["bytes"]?.int, bytes >= body.count {
      version.sha256 = file?["sha256"]?.string
      version.bodyBytes = bytes
    }
    var change = PageChange(
      of: version, since: baseline, hasSameContent: purpose == .link ? true : output.hasSameContent)
    let isRemoval = acceptsRemoval && version.kind == .missing
    if change == .changed || change == .removed, mayHaveLostLogin(output) {
      if isRemoval { throw FetchFailure.unexpected(response, request) }
      change = nil
    } else {
      output.children += output.probes
      try await save(CacheEntry.Version(version, body: body))
    }
    let member = JSONValue.object { $0.member(PageChange.field, change.map { JSONValue.string($0.rawValue) } ?? .null) }
    output.trailingFields = member.appending(membersOf: output.trailingFields ?? .null)
  }

  private func mayHaveLostLogin(_ output: PageOutput) -> Bool {
    output.warnings.contains { $0.code == .check(.loginPage) }
      || context.run.shared.remarks.warnings?.all.contains { $0.code == Check.loginPage.rawValue } == true
  }

  /// Stores a response that needs no comparison.
  func saveResponse() async throws { if let received { try await save(received) } }

  /// A 404 or 410 that has failed its task is stored for `offline`, unless that would hide a removal.
  func saveFailure() async {
    if received?.response.kind == .missing, stored?.exists != true { try? await saveResponse() }
  }

  private func save(_ version: CacheEntry.Version) async throws {
    guard !isReplayed else { return await saveConfirmation() }
    // An outage is no response to replay.
    guard !CookieLayer.isTransient(version.response.status) else { return }
    let own = CacheEntry.Version(version.response, body: version.body, sources: SourceList([source]))
    try await onCacheThread { cache, key in try cache.add(own, for: key) }
  }

  /// A failure costs only a later download, so a job that gets nothing but 304s also runs on a read-only cache.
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
