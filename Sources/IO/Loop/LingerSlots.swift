/// Limits the number of connections in a lingering close. Such a connection has sent FIN and waits for its peer to
/// close, so it still holds a file descriptor. A connection that gets no slot closes without lingering.
///
/// Guarded by: the thread of the connections' event loop.
package final class LingerSlots {
  private let limit: Int
  package private(set) var inUse = 0

  package init(limit: Int) { self.limit = limit }

  func tryAcquire() -> Bool {
    guard inUse < limit else { return false }
    inUse += 1
    return true
  }

  func release() { inUse -= 1 }
}
