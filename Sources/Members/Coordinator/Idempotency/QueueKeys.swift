import Batch
import Clockwork
import Loop
import Net

/// Keeps the idempotency keys of one queue durable while its segments come and go.
///
/// An addition commits its key in the segment that gets its tasks. When the segment closes, its keys are copied to a
/// `KeyLog`, and only then may it be deleted.
///
/// Guarded by: the loop's thread.
final class QueueKeys {
  /// The keys of a closed segment, on their way to a log.
  private struct Copy {
    let segment: UUIDv7
    var pages: ArraySlice<KeyPage>
  }

  /// Startup looks for unlogged keys in this many of the newest segments of each kind. Releases without key logs did
  /// not remember those of earlier segments.
  private static let maxScannedSegments = 16

  let loader: KeyLoader
  /// Called when a segment's keys have become durable in a log.
  var onLogged: () -> Void = {}
  private let queue: UUIDv7
  private let keys: AdditionKeys
  private let store: KeyLogStore
  private let registry: BatchRegistry
  private let journal: Journal
  private let logWaiters: WaitList
  /// The segments whose keys are not completely in a log, oldest first.
  private var unlogged: [UUIDv7] = []
  /// The number of running backups that need each segment.
  private var pins: [UUIDv7: Int] = [:]
  private var copy: Copy?
  private var isWriting = false
  /// False during startup, and once the queue is dropped or the coordinator closes.
  private var isActive = false

  init(
    of queue: UUIDv7, _ keys: AdditionKeys, _ store: KeyLogStore, _ registry: BatchRegistry, _ journal: Journal,
    on loop: EventLoop
  ) {
    self.queue = queue
    self.keys = keys
    self.store = store
    self.registry = registry
    self.journal = journal
    loader = KeyLoader(of: queue, keys, registry, on: loop)
    logWaiters = WaitList(on: loop)
  }

  /// Selects what `loader` reads. Call this once the chain has all restored segments.
  func start(_ chain: QueueChain) {
    isActive = true
    loader.onLoaded = { [weak self] in self?.update() }
    let logged = Set(store[queue].flatMap(\.restoredSegments))
    let newest = SegmentKind.allCases.flatMap { chain.latest(Self.maxScannedSegments, of: $0) }
    let mayHaveKeys = Set(unlogged)
    unlogged = newest.sorted { $0.number < $1.number }.map(\.id).filter {
      mayHaveKeys.contains($0) && !(logged.contains($0) && isClosed($0))
    }
    loader.select(logs: store[queue], segments: unlogged.filter { registry[$0]?.total != 0 })
  }

  /// Call this for each new or restored segment that may have keys.
  func segmentAdded(_ id: UUIDv7) { unlogged.append(id) }

  /// Whether the segment may be deleted without losing keys.
  func mayRelease(_ segment: UUIDv7) -> Bool { isActive && !unlogged.contains(segment) && pins[segment] == nil }

  /// Keeps the unlogged segments from being released, and returns them for `unpin`.
  func pinUnlogged() -> [UUIDv7] {
    for segment in unlogged { pins[segment, default: 0] += 1 }
    return unlogged
  }

  func unpin(_ segments: [UUIDv7]) {
    for segment in segments { pins[segment] = pins[segment].flatMap { $0 > 1 ? $0 - 1 : nil } }
  }

  /// Calls `body` once the keys of a segment that has ended are logged, or with the reason why they are not. An
  /// unreadable segment counts as logged, because deleting it is the only way to let its queue continue.
  func whenLogged(_ segment: UUIDv7, _ body: @escaping (Problem?) -> Void) {
    guard unlogged.contains(segment) else { return body(nil) }
    loader.whenLoaded { [self] failure in
      if let failure { return body(loader.unreadableSegment == segment ? nil : failure) }
      guard unlogged.contains(segment) else { return body(nil) }
      logWaiters.wait { [self] failure in failure.map(body) ?? whenLogged(segment, body) }
      update()
    }
  }

  /// Loads the keys, logs those of closed segments, and deletes the logs that are no longer needed. It also repeats any
  /// of these steps that has failed.
  func update() {
    guard isActive else { return }
    guard loader.isLoaded else { return loader.load() }
    guard !isWriting else { return }
    if copy == nil, let segment = unlogged.first(where: isClosed) {
      copy = Copy(segment: segment, pages: keys.seal(segment, in: .queue(queue))[...])
    }
    if let copy { write(copy) } else { prune() }
  }

  /// Like `update`, but leaves an idle queue's keys unloaded unless a segment waits for them.
  func logClosedSegments() { if unlogged.contains(where: isClosed) { update() } }

  /// Call this when the queue has forgotten keys.
  func prune() { if isActive, loader.isLoaded, !isWriting { store.prune(queue) } }

  /// - Parameter reason: the response to the requests that wait for keys.
  func stop(because reason: Problem) {
    isActive = false
    loader.stop(because: reason)
    logWaiters.resumeAll(reason)
  }

  /// Whether all keys that the segment will ever have are in the table.
  private func isClosed(_ segment: UUIDv7) -> Bool {
    guard let batch = registry[segment], batch.outcome == nil else { return true }
    return journal.writer.machine.isDurablyClosed(segment)
  }

  /// Appends a bounded part of the copy.
  private func write(_ copy: Copy) {
    guard !copy.pages.isEmpty, journal.engine.isDurable else { return finish(copy) }
    if let failure = journal.reserveFailure { return logWaiters.resumeAll(.noSpace(failure)) }
    let pages = copy.pages.prefix(CoordinatorLimits.keyPagesPerTurn)
    let isLast = pages.count == copy.pages.count
    isWriting = true
    store.open(queue).append(pages, completing: isLast ? copy.segment : nil) { [self] failure in
      isWriting = false
      if let failure { return logWaiters.resumeAll(failure) }
      guard !isLast else { return finish(copy) }
      self.copy?.pages = copy.pages.dropFirst(pages.count)
      update()
    }
  }

  private func finish(_ copy: Copy) {
    self.copy = nil
    unlogged.removeAll { $0 == copy.segment }
    logWaiters.resumeAll(nil)
    onLogged()
    update()
  }
}
