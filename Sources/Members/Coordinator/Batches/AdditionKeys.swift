import Batch
import Clockwork

/// The idempotency keys of the most recent requests that added tasks to an open batch (one that accepts more tasks
/// after its submission) or to a queue (a chain of such batches).
struct AdditionKeys {
  enum Use {
    /// A request with this key is in progress.
    case inProgress
    /// The request was accepted.
    ///
    /// - Parameter segment: for a queue, the batch that received the tasks.
    case accepted(BatchManifest.Addition, segment: UUIDv7?)
  }

  private var uses: [ScopedKey: Use] = [:]
  /// The keys of accepted requests, oldest first.
  private var order: [ScopedKey] = []

  init(_ additions: [BatchManifest.Addition]) {
    for addition in additions { recordAccepted(addition) }
  }

  var isEmpty: Bool { uses.isEmpty }

  /// Looks up a client's key. A stored key without an owner matches every client.
  subscript(key: ScopedKey) -> Use? { uses[key] ?? (key.owner == nil ? nil : uses[key.unowned]) }

  mutating func reserve(_ key: ScopedKey) { uses[key] = .inProgress }

  /// Releases the key of a request that stored nothing.
  mutating func release(_ key: ScopedKey) {
    if case .inProgress? = uses[key] { uses[key] = nil }
  }

  /// Records an accepted request, and forgets the oldest keys if there are too many.
  mutating func recordAccepted(_ addition: BatchManifest.Addition, to segment: UUIDv7? = nil) {
    uses[addition.scopedKey] = .accepted(addition, segment: segment)
    order.append(addition.scopedKey)
    guard order.count > CoordinatorLimits.maxAdditionKeys else { return }
    // Remove a tenth at once, because removing from the front of an array is O(n).
    for key in order.prefix(CoordinatorLimits.maxAdditionKeys / 10) { uses[key] = nil }
    order.removeFirst(CoordinatorLimits.maxAdditionKeys / 10)
  }
}
