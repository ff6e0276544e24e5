import Batch
import Clockwork
import Loop
import Net

/// Loads the idempotency keys that earlier coordinators have left of one queue: first its key logs, and then the
/// segments whose keys are not logged. After a failure, it continues where it stopped.
///
/// Guarded by: the loop's thread; each step schedules the next.
final class KeyLoader: @unchecked Sendable {
  /// Called for each key that belongs to a retry of dead letters. No client can send such a key, so it is not loaded.
  var onRetry: (DeadLetterKey) -> Void = { _ in }
  var onLoaded: () -> Void = {}
  /// The segment at which the last attempt failed, if any.
  private(set) var unreadableSegment: UUIDv7?
  private let scope: AdditionKeyTable.Scope
  private let keys: AdditionKeys
  private let registry: BatchRegistry
  private let loop: EventLoop
  private let waiters: WaitList
  private var logs: ArraySlice<KeyLog> = []
  /// The position in the first of `logs`.
  private var nextPage = 0
  private var segments: ArraySlice<UUIDv7> = []
  private var isReading = false
  private var stopReason: Problem?

  init(of queue: UUIDv7, _ keys: AdditionKeys, _ registry: BatchRegistry, on loop: EventLoop) {
    scope = .queue(queue)
    self.keys = keys
    self.registry = registry
    self.loop = loop
    waiters = WaitList(on: loop)
  }

  var isLoaded: Bool { logs.isEmpty && segments.isEmpty }

  /// Sets what `whenLoaded` reads. Both lists are oldest first.
  func select(logs: [KeyLog], segments: [UUIDv7]) {
    self.logs = logs[...]
    self.segments = segments[...]
  }

  /// Loads the keys if necessary, and then calls `body`.
  func whenLoaded(_ body: @escaping (Problem?) -> Void) {
    guard !isLoaded else { return body(nil) }
    if let stopReason { return body(stopReason) }
    waiters.wait(body)
    load()
  }

  func load() { if !exchange(&isReading, with: true) { readNext() } }

  /// Call this when the queue is dropped, or the coordinator closes.
  func stop(because reason: Problem) {
    stopReason = reason
    waiters.resumeAll(reason)
  }

  private func readNext() {
    guard stopReason == nil else { return }
    unreadableSegment = nil
    if let log = logs.first { return read(log) }
    if let segment = segments.first { return scan(segment) }
    finish(nil)
  }

  private func read(_ log: KeyLog) {
    log.read(from: nextPage, load: { [self] in stopReason == nil ? keys.restore($0, in: scope) : 0 }) { [self] read in
      guard stopReason == nil else { return }
      guard case .success(let next) = read else { return finish(.unreadable) }
      nextPage = next ?? 0
      if next == nil { logs = logs.dropFirst() }
      proceed()
    }
  }

  private func scan(_ id: UUIDv7) {
    let next = { [self] (isRead: Bool) in
      guard stopReason == nil else { return }
      // A segment that was deleted in the meantime is skipped.
      guard isRead || !registry.contains(id) else {
        unreadableSegment = id
        return finish(.unreadable)
      }
      segments = segments.dropFirst()
      proceed()
    }
    registry.find(id) { [self] batch in
      guard let batch else { return next(false) }
      batch.journal.forEachAddition { [self] in
        guard stopReason == nil else { return }
        if let key = DeadLetterKey($0.key) { return onRetry(key) }
        keys.restore($0, in: scope, destination: id, endedAt: batch.outcome?.uptimeAtEnd)
      } then: { isComplete in
        // Keep the batch alive: a finished batch is evicted from memory, and its logs from the journal engine, once
        // nothing refers to it.
        withExtendedLifetime(batch) { next(isComplete) }
      }
    }
  }

  /// A small read completes at once, so the next one gets a turn of its own.
  private func proceed() {
    if isLoaded { finish(nil) } else { loop.execute { self.readNext() } }
  }

  private func finish(_ failure: Problem?) {
    isReading = false
    waiters.resumeAll(failure)
    if failure == nil { onLoaded() }
  }
}
