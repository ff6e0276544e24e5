import Batch
import Clockwork

/// The idempotency keys of the calls that bring an open batch more tasks: the latest of them.
struct AdditionKeys {
  enum Use {
    /// The call is under way.
    case reading
    /// - Parameter segment: for a queue, the batch that took the tasks.
    case taken(BatchManifest.Addition, segment: UUIDv7?)
  }

  private var uses: [ScopedKey: Use] = [:]
  /// Those that were taken, the oldest first.
  private var order: [ScopedKey] = []

  init(_ additions: [BatchManifest.Addition]) {
    for addition in additions { bind(addition) }
  }

  var isEmpty: Bool { uses.isEmpty }

  subscript(key: ScopedKey) -> Use? { uses[key] ?? uses[key.unowned] }

  mutating func reserve(_ key: ScopedKey) { uses[key] = .reading }

  /// Forgets a call of which nothing was kept.
  mutating func release(_ key: ScopedKey) {
    if case .reading? = uses[key] { uses[key] = nil }
  }

  mutating func bind(_ addition: BatchManifest.Addition, to segment: UUIDv7? = nil) {
    uses[addition.scopedKey] = .taken(addition, segment: segment)
    order.append(addition.scopedKey)
    guard order.count > CoordinatorLimits.additionKeys else { return }
    // Many at once: taking the first of an array moves all the others.
    for key in order.prefix(CoordinatorLimits.additionKeys / 10) { uses[key] = nil }
    order.removeFirst(CoordinatorLimits.additionKeys / 10)
  }
}
