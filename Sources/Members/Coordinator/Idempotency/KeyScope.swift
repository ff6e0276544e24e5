import Batch
import Clockwork

/// Where an idempotency key is unique. The same key may be used for a submission, and for each destination of
/// additions (requests that add tasks or items).
enum KeyScope {
  case submissions
  case queue(QueueMembership)
  case openBatch(UUIDv7)
  /// A batch that accepts no more tasks, but still runs.
  case closedBatch(UUIDv7)
  /// A batch that has ended keeps its keys only in its log, from which the caller has read this one's addition.
  case endedBatch(UUIDv7, found: BatchManifest.Addition?)
  /// `id` is nil if the pool does not exist yet.
  case pool(name: String, id: UUIDv7?)

  /// Nil if the table has no keys of this scope.
  var inTable: AdditionKeyTable.Scope? {
    switch self {
    case .queue(let membership): .queue(membership.queue)
    case .openBatch(let id), .closedBatch(let id), .pool(_, let id?): .batchOrPool(id)
    case .submissions, .endedBatch, .pool(_, nil): nil
    }
  }

  /// The key in the one namespace that reserved and lost keys share. A prefix cannot cause a collision, because no
  /// client's key contains a line break.
  func qualify(_ key: ScopedKey) -> ScopedKey {
    switch self {
    case .submissions: key
    case .queue(let membership): ScopedKey("queue " + membership.name + "\n" + key.text, owner: key.owner)
    case .openBatch(let id), .closedBatch(let id), .endedBatch(let id, _):
      ScopedKey("batch " + id.text + "\n" + key.text, owner: key.owner)
    case .pool(let name, _): ScopedKey("pool " + name + "\n" + key.text, owner: key.owner)
    }
  }

  /// The path of the destination, for an error's `instance`.
  var path: String {
    switch self {
    case .submissions: "/batches"
    case .queue(let membership): "/queues/\(membership.name)"
    case .openBatch(let id), .closedBatch(let id), .endedBatch(let id, _): "/batches/\(id.text)"
    case .pool(let name, _): "/pools/\(name)"
    }
  }
}
