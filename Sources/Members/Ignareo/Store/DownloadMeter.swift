internal import Synchronization

/// Adds the progress of one download to totals that cover all downloads in the process. When a command-line run has a
/// node in its own process, its progress line shows those totals.
///
/// Guarded by: the download's loop; the totals are atomic.
package final class DownloadMeter {
  package struct Totals: Equatable, Sendable {
    /// The number of bytes that all downloads have received.
    package let received: Int
    /// The number of unfinished downloads whose size is known, because the server has announced it.
    package let sized: Int
    /// The number of bytes that the downloads of known size have yet to receive, in total.
    package let remaining: Int

    package init(received: Int, sized: Int, remaining: Int) {
      self.received = received
      self.sized = sized
      self.remaining = remaining
    }
  }

  /// A remaining size outside this range (4 TiB or more, or negative) is treated as unknown, because a server can
  /// announce any size and the sum must not overflow.
  private static let plausibleBytes = 0..<(1 << 42)
  // The three counters behind `totals`. See `Totals` for their meaning.
  private static let received = Atomic(0)
  private static let sized = Atomic(0)
  private static let remaining = Atomic(0)

  package static var totals: Totals {
    Totals(
      received: received.load(ordering: .relaxed), sized: sized.load(ordering: .relaxed),
      remaining: remaining.load(ordering: .relaxed))
  }

  /// The number of bytes that this download has yet to receive, as last added to the `remaining` total. Nil if the
  /// download's size is unknown.
  private var expected: Int?

  deinit { expect(nil) }

  /// Records that `bytes` more bytes were received.
  ///
  /// - Parameter remaining: the number of bytes still expected, or nil if the length is unknown.
  func record(_ bytes: Int, remaining: Int?) {
    Self.received.wrappingAdd(bytes, ordering: .relaxed)
    expect(remaining.flatMap { Self.plausibleBytes.contains($0) ? $0 : nil })
  }

  /// Replaces this download's contribution to the totals. With nil, the download no longer contributes to `sized` or
  /// `remaining`.
  private func expect(_ bytes: Int?) {
    // Increment `sized` when this download's size becomes known, and decrement it when the download ends or its size
    // becomes unknown.
    if (bytes == nil) != (expected == nil) { Self.sized.wrappingAdd(bytes == nil ? -1 : 1, ordering: .relaxed) }
    Self.remaining.wrappingAdd((bytes ?? 0) - (expected ?? 0), ordering: .relaxed)
    expected = bytes
  }
}
