/// Bounds the replies that pile up for a process which asks for permits and does not read.
///
/// Backpressure cannot do that: a process that is blocked in a write would never read again.
struct UnreadReplies {
  private var count = 0

  /// Counts a reply.
  ///
  /// - Returns: whether there are more than a process with all of its permits could be waiting for.
  mutating func overflows(isCongested: Bool) -> Bool {
    count = isCongested ? count + 1 : 0
    return count > 2 * Limits.permits
  }
}
