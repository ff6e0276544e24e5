import Batch
import Loop
import Net

/// Iterates over the dead letters (copies of a queue's failed tasks) in one log that are in a given state. It reads
/// them in pieces of bounded size.
///
/// Guarded by: the loop's thread; each step schedules the next.
final class DeadLetterWalk<Value: Sendable>: @unchecked Sendable {
  /// The selected items of one read. Never empty.
  typealias Piece = [(item: Int, value: Value)]
  /// Handles one piece, and then calls `next` with nil to continue, or with an error to stop.
  typealias Visit = (Piece, _ next: @escaping (Problem?) -> Void) -> Void

  private let log: DeadLetterLog
  private let state: DeadLetterIndex.State
  private let store: DeadLetterStore
  private let loop: EventLoop
  private let pieceBytes: Int
  private let select: @Sendable (DeadLetter) -> Value?
  private var visit: Visit = { $1(nil) }
  private var done: (Problem?) -> Void = { _ in }
  private var nextItem = 0

  /// - Parameter select: maps a dead letter to a value, or to nil to skip it. May be called off the event loop.
  init(
    _ log: DeadLetterLog, _ state: DeadLetterIndex.State, in store: DeadLetterStore, pieceBytes: Int,
    on loop: EventLoop,
    select: @escaping @Sendable (DeadLetter) -> Value?
  ) {
    self.log = log
    self.state = state
    self.store = store
    self.select = select
    self.pieceBytes = pieceBytes
    self.loop = loop
  }

  func start(visit: @escaping Visit, done: @escaping (Problem?) -> Void) {
    self.visit = visit
    self.done = done
    read()
  }

  private func read() {
    let items = log.index.items(state, from: nextItem, upTo: DeadLetterKey.maxItems)
    guard !items.isEmpty, !log.isRemoved else { return done(nil) }
    log.read(items, upTo: pieceBytes) { [self] read in
      guard !log.isRemoved else { return done(nil) }
      guard case .success(let readItems) = read, let last = readItems.last else { return done(.unreadable) }
      nextItem = last.item + 1
      let corrupt = readItems.filter { $0.bytes == nil }.map(\.item)
      if state == .pending, !corrupt.isEmpty { store.dropCorrupt(corrupt, of: log) }
      visitSelected(from: readItems)
    }
  }

  private func visitSelected(from items: DeadLetterLog.Items) {
    BackgroundThread.offloadIfLarge(items.reduce(0) { $0 + ($1.bytes?.count ?? 0) }, on: loop) { [select] () -> Piece in
      items.compactMap { item, bytes in bytes.flatMap { select(DeadLetter($0)) }.map { (item, $0) } }
    } then: { [self] piece in
      if piece.isEmpty { proceed(after: nil) } else { visit(piece, proceed) }
    }
  }

  private func proceed(after problem: Problem?) {
    if let problem { done(problem) } else { loop.execute { self.read() } }
  }
}
