import Batch

/// A pool (a named list of items from which batches create tasks) that a simulated client fills in several requests and
/// then closes.
struct VirtualPool {
  let number: Int
  /// The index of the coordinator that has the pool.
  let seat: Int
  /// The number of items that the client adds.
  let total: Int
  /// Whether each item is used once or lent to tasks repeatedly.
  let use: Pool.Use
  /// Whether the client has received the acknowledgment that the pool is closed.
  var isDone = false

  var name: String { "p\(number)" }
}
