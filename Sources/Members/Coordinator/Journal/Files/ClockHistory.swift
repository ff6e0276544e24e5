import Clockwork
import Loop

/// Computes the true age of a timestamp even if the system's wall clock has been changed (stepped) since.
///
/// If the wall clock jumps ahead while no coordinator runs, a restored batch looks older than it is, and its delays and
/// deadlines expire early. The kernel's boot clock never jumps. This type therefore records the offset between the two
/// clocks over time, and each change of the offset reveals a step. All times are in milliseconds.
struct ClockHistory: Sendable, Equatable {
  /// A simultaneous reading of both clocks.
  struct Reading: Sendable, Equatable {
    /// The kernel's boot ID, which changes with each boot.
    var boot: String
    var sinceBoot: Int64
    var wallClock: Int64

    var offset: Int64 { wallClock - sinceBoot }
  }

  /// A period during which the wall clock was not stepped. `first` and `last` are its first and last boot clock
  /// readings.
  private struct Span: Sendable, Equatable {
    let first: Int64
    var last: Int64
    let offset: Int64
  }

  /// A change in the offset up to this size is treated as drift, not as a step of the wall clock.
  private static let tolerance: Int64 = 5_000
  private static let maxSpans = 100

  private var boot = ""
  private var spans: [Span] = []

  init() {}

  /// Records a reading.
  ///
  /// - Returns: how far the wall clock was stepped since the last reading; nil if it was not, or if there is no earlier
  ///   reading from this boot.
  @discardableResult mutating func record(_ reading: Reading) -> Int64? {
    if reading.boot != boot {
      boot = reading.boot
      spans = []
    }
    let change = spans.last.map { reading.offset - $0.offset }
    if let change, abs(change) <= Self.tolerance {
      spans[spans.count - 1].last = reading.sinceBoot
      return nil
    }
    spans.append(Span(first: reading.sinceBoot, last: reading.sinceBoot, offset: reading.offset))
    if spans.count > Self.maxSpans { spans.removeFirst() }
    return change
  }

  /// Returns the time elapsed since the wall clock timestamp `timestamp`, corrected for clock steps. A timestamp from
  /// before the current boot cannot be corrected, because the boot clock does not reach back that far.
  func age(of timestamp: Int64, at now: Reading) -> Int64 {
    guard now.boot == boot else { return max(0, now.wallClock - timestamp) }
    // Find the newest span in which the wall clock could have shown this timestamp.
    for index in spans.indices.reversed() {
      let sinceBoot = timestamp - spans[index].offset
      // A step happened at an unknown time between two readings, so a span may extend to its neighbors' readings.
      let earliest = index > 0 ? spans[index - 1].last : 0
      let latest = index + 1 < spans.count ? spans[index + 1].first : now.sinceBoot
      if sinceBoot >= earliest - Self.tolerance, sinceBoot <= latest + Self.tolerance {
        return max(0, now.sinceBoot - sinceBoot)
      }
    }
    return max(0, now.wallClock - timestamp)
  }

  // MARK: File format

  /// A `boot ID` line, followed by one line per span with its first reading, its last reading and its offset.
  var text: String {
    spans.reduce(into: "boot \(boot)\n") { $0 += "\($1.first) \($1.last) \($1.offset)\n" }
  }

  /// Parses the lines of `text`, and ignores malformed ones.
  init(_ lines: some Sequence<Substring>) {
    for line in lines {
      let words = line.split(separator: " ")
      if words.first == "boot", words.count == 2 { boot = String(words[1]) }
      let numbers = words.compactMap { Int64($0) }
      // Reject implausibly large values, which could overflow later arithmetic.
      guard numbers.count == 3, numbers.allSatisfy({ abs($0) < 1 << 50 }) else { continue }
      spans.append(Span(first: numbers[0], last: numbers[1], offset: numbers[2]))
    }
  }
}

extension ClockHistory.Reading {
  /// The current reading; nil if the kernel provides no boot ID.
  static var now: ClockHistory.Reading? {
    BootClock.id.map {
      Self(boot: $0, sinceBoot: BootClock.now.nanoseconds / 1_000_000, wallClock: WallClock.now.milliseconds)
    }
  }
}
