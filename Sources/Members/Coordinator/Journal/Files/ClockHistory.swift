import Clockwork
import Glibc
import Loop

/// How the calendar's clock stood against the kernel's own since the machine came up. Somebody may set the first one
/// while no coordinator runs, and nobody the second: so a batch of before is as old as it is, not as the calendar has
/// it, and its tasks neither begin nor end early. All times are milliseconds.
struct ClockHistory: Sendable, Equatable {
  /// Both clocks at one moment.
  struct Reading: Sendable, Equatable {
    /// Another one each time the machine comes up.
    var boot: String
    var sinceBoot: Int64
    var calendar: Int64

    var offset: Int64 { calendar - sinceBoot }
  }

  /// A time in which nobody set the clock, from its first to its last reading since the machine came up.
  private struct Span: Sendable, Equatable {
    let first: Int64
    var last: Int64
    let offset: Int64
  }

  /// Clocks that are this near to each other were not set.
  private static let tolerance: Int64 = 5_000
  private static let spansKept = 100

  private var boot = ""
  private var spans: [Span] = []

  init() {}

  /// - Returns: by how much the clock was set since the last reading; nil where it was not, or nobody can know.
  @discardableResult mutating func note(_ reading: Reading) -> Int64? {
    if reading.boot != boot { (boot, spans) = (reading.boot, []) }
    let change = spans.last.map { reading.offset - $0.offset }
    if let change, abs(change) <= Self.tolerance {
      spans[spans.count - 1].last = reading.sinceBoot
      return nil
    }
    spans.append(Span(first: reading.sinceBoot, last: reading.sinceBoot, offset: reading.offset))
    if spans.count > Self.spansKept { spans.removeFirst() }
    return change
  }

  /// How old is now what was born at that time of the calendar. What is older than the machine's start is as old as the
  /// calendar says: no other clock has run since.
  func age(of birth: Int64, at now: Reading) -> Int64 {
    guard now.boot == boot else { return max(0, now.calendar - birth) }
    for place in spans.indices.reversed() {
      let sinceBoot = birth - spans[place].offset
      // The clock was set at some moment between two readings.
      let earliest = place > 0 ? spans[place - 1].last : 0
      let latest = place + 1 < spans.count ? spans[place + 1].first : now.sinceBoot
      if sinceBoot >= earliest - Self.tolerance, sinceBoot <= latest + Self.tolerance {
        return max(0, now.sinceBoot - sinceBoot)
      }
    }
    return max(0, now.calendar - birth)
  }

  // MARK: In a file

  /// `boot ID`, then a line for each time: its first and last reading, and what the calendar was ahead.
  var text: String {
    spans.reduce(into: "boot \(boot)\n") { $0 += "\($1.first) \($1.last) \($1.offset)\n" }
  }

  /// What is no such line is left out.
  init(_ lines: some Sequence<Substring>) {
    for line in lines {
      let words = line.split(separator: " ")
      if words.first == "boot", words.count == 2 { boot = String(words[1]) }
      let numbers = words.compactMap { Int64($0) }
      guard numbers.count == 3, numbers.allSatisfy({ abs($0) < 1 << 50 }) else { continue }
      spans.append(Span(first: numbers[0], last: numbers[1], offset: numbers[2]))
    }
  }
}

extension ClockHistory.Reading {
  /// Nil where the kernel does not tell one start of the machine from another. Blocks.
  static var now: ClockHistory.Reading? {
    let boot = String(File.text(at: "/proc/sys/kernel/random/boot_id").prefix { !$0.isWhitespace })
    var time = timespec()
    guard !boot.isEmpty, clock_gettime(CLOCK_BOOTTIME, &time) == 0 else { return nil }
    let sinceBoot = Int64(time.tv_sec) * 1_000 + Int64(time.tv_nsec) / 1_000_000
    return ClockHistory.Reading(boot: boot, sinceBoot: sinceBoot, calendar: WallClock.now.milliseconds)
  }
}
