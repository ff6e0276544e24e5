import Batch

/// A pool that somebody fills, in several calls, and then closes.
struct VirtualPool {
  let number: Int
  /// The coordinator's that has it.
  let seat: Int
  let total: Int
  let use: Pool.Use
  /// He was told that it is closed.
  var isDone = false

  var name: String { "p\(number)" }
}
