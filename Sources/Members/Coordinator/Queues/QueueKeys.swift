import Batch
import Clockwork
import JSON
import Loop
import Net

/// The idempotency keys of a queue's latest additions, whichever segments took them.
///
/// Guarded by: the loop's thread.
final class QueueKeys {
  /// After a restart, the keys of each kind's two newest segments are read, and of more up to these limits.
  private static let restored = (segments: 16, bytes: 128 << 20)

  /// Gets the keys of retries as they are read. No client can repeat one, so they are not kept.
  var onRetry: (DeadLetterKey) -> Void = { _ in }
  private let book: BatchBook
  private let waiting: WaitList
  /// Apart, because a restart cannot tell in which order additions of different kinds came.
  private var keys = PerKind { _ in AdditionKeys([]) }
  private var reserved: Set<ScopedKey> = []
  /// Segments from before the restart whose keys are not read yet, the newest of each kind first.
  private var unread: [UUIDv7] = []
  private var isReading = false

  init(_ book: BatchBook, on loop: EventLoop) {
    self.book = book
    waiting = WaitList(on: loop)
  }

  var isLoaded: Bool { unread.isEmpty }

  subscript(key: ScopedKey) -> AdditionKeys.Use? {
    reserved.contains(key) ? .reading : keys[.ordinary][key] ?? keys[.delayed][key]
  }

  func reserve(_ key: ScopedKey) { reserved.insert(key) }
  func release(_ key: ScopedKey) { reserved.remove(key) }

  func bind(_ addition: BatchManifest.Addition, to segment: BatchRecord) {
    release(addition.scopedKey)
    keys[segment.manifest.queue?.kind ?? .ordinary].bind(addition, to: segment.id)
  }

  /// The logs are read only when the next addition comes, so that idle queues do not slow a start down.
  func restore(from chain: QueueChain) {
    for kind in SegmentKind.allCases {
      var bytes = 0
      for (position, segment) in chain.latest(Self.restored.segments, of: kind).enumerated() {
        bytes += book.storedBytes(of: segment.id)
        guard position < 2 || bytes <= Self.restored.bytes else { break }
        unread.append(segment.id)
      }
    }
  }

  /// No addition may start before this, because it could rotate away a segment whose keys are not read yet.
  func whenLoaded(_ body: @escaping (Problem?) -> Void) {
    guard !isLoaded else { return body(nil) }
    waiting.wait(body)
    if !exchange(&isReading, with: true) { readNext() }
  }

  private func readNext() {
    guard let id = unread.last else { return finishReading(nil) }
    let next = { [self] (isRead: Bool) in
      guard isRead || !book.isThere(id) else { return finishReading(.unreadable) }
      unread.removeLast()
      readNext()
    }
    book.find(id) { [self] batch in
      guard let batch else { return next(false) }
      batch.journal.forEachAddition { [self] in
        if let key = DeadLetterKey($0.key) { return onRetry(key) }
        // An earlier attempt may have read part of the log.
        if self[$0.scopedKey] == nil { bind($0, to: batch) }
      } then: { isWhole in
        // A finished batch leaves memory, and its logs the engine, once nothing refers to it.
        withExtendedLifetime(batch) { next(isWhole) }
      }
    }
  }

  private func finishReading(_ failure: Problem?) {
    isReading = false
    waiting.resumeAll(failure)
  }
}
