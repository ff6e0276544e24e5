import Batch
import Clockwork
import JSON
import Loop
import Net

/// The idempotency keys of a queue's latest additions (requests that add tasks), across all its segments. A queue is a
/// chain of batches, called segments, which are of two kinds: ordinary and delayed.
///
/// Guarded by: the loop's thread.
final class QueueKeys {
  /// After a restart, keys are read from the two newest segments of each kind, and from older segments up to these
  /// limits.
  private static let restoreLimits = (segments: 16, bytes: 128 << 20)

  /// Called for each key read from the journal that belongs to a retry of dead letters (stored failed tasks). No client
  /// can send such a key, so it is not kept here.
  var onRetry: (DeadLetterKey) -> Void = { _ in }
  private let registry: BatchRegistry
  private let loadWaiters: WaitList
  /// Kept separately for each kind of segment, because the order of additions across kinds is unknown after a restart.
  private var keys = PerKind { _ in AdditionKeys([]) }
  /// The keys of additions that are still in progress.
  private var reserved: Set<ScopedKey> = []
  /// The segments from before the restart whose keys have not been read yet. Within each kind, the newest is first.
  private var unread: [UUIDv7] = []
  private var isReading = false

  init(_ registry: BatchRegistry, on loop: EventLoop) {
    self.registry = registry
    loadWaiters = WaitList(on: loop)
  }

  var isLoaded: Bool { unread.isEmpty }

  subscript(key: ScopedKey) -> AdditionKeys.Use? {
    reserved.contains(key) ? .inProgress : keys[.ordinary][key] ?? keys[.delayed][key]
  }

  func reserve(_ key: ScopedKey) { reserved.insert(key) }
  func release(_ key: ScopedKey) { reserved.remove(key) }

  /// Records that the addition is stored in the segment, so that a repeated request is recognized.
  func bind(_ addition: BatchManifest.Addition, to segment: BatchRecord) {
    release(addition.scopedKey)
    keys[segment.manifest.kind.membership?.kind ?? .ordinary].recordAccepted(addition, to: segment.id)
  }

  /// Selects the segments to read keys from. Their logs are not read until the next addition, so that idle queues do
  /// not slow down startup.
  func restore(from chain: QueueChain) {
    for kind in SegmentKind.allCases {
      var bytes = 0
      for (position, segment) in chain.latest(Self.restoreLimits.segments, of: kind).enumerated() {
        bytes += registry.storedBytes(of: segment.id)
        guard position < 2 || bytes <= Self.restoreLimits.bytes else { break }
        unread.append(segment.id)
      }
    }
  }

  /// Loads the keys if necessary, and then calls `body`. No addition may start earlier, because it could trigger a
  /// rotation (the switch to a new segment) that releases a segment whose keys are still unread.
  func whenLoaded(_ body: @escaping (Problem?) -> Void) {
    guard !isLoaded else { return body(nil) }
    loadWaiters.wait(body)
    if !exchange(&isReading, with: true) { readNext() }
  }

  private func readNext() {
    guard let id = unread.last else { return finishReading(nil) }
    let next = { [self] (isRead: Bool) in
      // A segment that was deleted in the meantime is skipped.
      guard isRead || !registry.contains(id) else { return finishReading(.unreadable) }
      unread.removeLast()
      readNext()
    }
    registry.find(id) { [self] batch in
      guard let batch else { return next(false) }
      batch.journal.forEachAddition { [self] in
        if let key = DeadLetterKey($0.key) { return onRetry(key) }
        // An earlier, failed load may already have read part of the log.
        if self[$0.scopedKey] == nil { bind($0, to: batch) }
      } then: { isComplete in
        // Keep the batch alive: a finished batch is evicted from memory, and its logs from the journal engine, once
        // nothing refers to it.
        withExtendedLifetime(batch) { next(isComplete) }
      }
    }
  }

  private func finishReading(_ failure: Problem?) {
    isReading = false
    loadWaiters.resumeAll(failure)
  }
}
