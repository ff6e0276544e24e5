internal import Synchronization

/// Adds one download to the totals of this process, which the progress line of an embedded run shows.
///
/// Guarded by: the download's loop; the totals are atomic.
package final class DownloadMeter {
  package struct Totals: Equatable, Sendable {
    package let received: Int
    /// How many unfinished downloads have announced their length, and how many bytes they still expect.
    package let sized: Int
    package let remaining: Int

    package init(received: Int, sized: Int, remaining: Int) {
      (self.received, self.sized, self.remaining) = (received, sized, remaining)
    }
  }

  /// A server can announce any length, and the sum must not overflow.
  private static let plausibleBytes = 0..<(1 << 42)
  private static let received = Atomic(0)
  private static let sized = Atomic(0)
  private static let remaining = Atomic(0)

  package static var totals: Totals {
    Totals(
      received: received.load(ordering: .relaxed), sized: sized.load(ordering: .relaxed),
      remaining: remaining.load(ordering: .relaxed))
  }

  private var expected: Int?

  deinit { expect(nil) }

  /// - Parameter remaining: nil if the length is unknown.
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
