/// Limits the number of connections in a lingering close, since each still holds a file descriptor while it waits for
/// its peer to close. A connection that gets no slot is closed immediately.
///
/// Guarded by: the thread of the connections' event loop.
package final class LingerPlaces {
  private let limit: Int
  package private(set) var taken = 0

  package init(limit: Int) { self.limit = limit }

  func take() -> Bool {
    guard taken < limit else { return false }
    taken += 1
    return true
  }

  func giveBack() { taken -= 1 }
}
