internal import Synchronization

/// Adds the progress of one download to the process-wide totals. A command that runs an embedded node shows those
/// totals in its progress line.
///
/// Guarded by: the download's loop; the totals are atomic.
package final class DownloadMeter {
  package struct Totals: Equatable, Sendable {
    /// The number of bytes that all downloads have received.
    package let received: Int
    /// The number of unfinished downloads whose length is known.
    package let sized: Int
    /// The number of bytes that those downloads still expect.
    package let remaining: Int

    package init(received: Int, sized: Int, remaining: Int) {
      self.received = received
      self.sized = sized
      self.remaining = remaining
    }
  }

  /// Lengths outside this range are treated as unknown, because a server can announce any length and the sum must not
  /// overflow.
  private static let plausibleBytes = 0..<(1 << 42)
  private static let received = Atomic(0)
  private static let sized = Atomic(0)
  private static let remaining = Atomic(0)

  package static var totals: Totals {
    Totals(
      received: received.load(ordering: .relaxed), sized: sized.load(ordering: .relaxed),
      remaining: remaining.load(ordering: .relaxed))
  }

  /// This download's contribution to `remaining`. Nil if its length is unknown.
  private var expected: Int?

  deinit { expect(nil) }

  /// Records that `bytes` more bytes were received.
  ///
  /// - Parameter remaining: the number of bytes still expected, or nil if the length is unknown.
  func record(_ bytes: Int, remaining: Int?) {
    Self.received.wrappingAdd(bytes, ordering: .relaxed)
    expect(remaining.flatMap { Self.plausibleBytes.contains($0) ? $0 : nil })
  }

  private func expect(_ bytes: Int?) {
    if (bytes == nil) != (expected == nil) { Self.sized.wrappingAdd(bytes == nil ? -1 : 1, ordering: .relaxed) }
    Self.remaining.wrappingAdd((bytes ?? 0) - (expected ?? 0), ordering: .relaxed)
    expected = bytes
  }
}
