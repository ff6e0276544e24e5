/// Bounds the replies that accumulate for a process that asks for permits (permission to send HTTP requests) but does
/// not read the replies.
///
/// Backpressure would deadlock, because a process that is blocked in a write never reads again.
struct UnreadReplies {
  private var count = 0

  /// Counts a reply. The count is reset whenever the pipe is not congested.
  ///
  /// - Returns: whether more replies are unread than a process with the maximum number of permits could be waiting for.
  mutating func overflows(isCongested: Bool) -> Bool {
    count = isCongested ? count + 1 : 0
    // A permit can get two replies: a notice that it is delayed, and then the grant.
    return count > 2 * Limits.maxPermits
  }
}
