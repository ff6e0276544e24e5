/// A time zone's offsets from UTC, as its TZif file has them (RFC 9636).
package struct ZoneInfo: Sendable {
  /// A span of time in which the offset does not change.
  struct Period {
    var start = -ZoneInfo.forever
    /// The start of the next period.
    var end = ZoneInfo.forever
    /// Local time minus UTC.
    let offset: Int64
  }

  /// The largest file in the tz database has 4 KiB.
  package static let maxFileBytes = 32 << 10
  /// Further from the epoch than any transition, and small enough to add an offset to.
  static let forever: Int64 = 1 << 60
  /// The offsets that the RFC allows.
  static let offsets: ClosedRange<Int64> = -89_999...93_599

  package let name: String
  /// The TZif file.
  package let file: [UInt8]
  /// The offset before the first transition.
  private let firstOffset: Int64
  /// In ascending order.
  private let transitions: [(time: Int64, offset: Int64)]
  /// Applies from the last transition on.
  private let rule: ZoneRule?

  /// Returns nil for a file that is not valid, and for one that counts leap seconds, which the system clock does not.
  package init?(name: String, file: [UInt8]) {
    var rest = file[...]
    guard file.count <= Self.maxFileBytes, var block = Block(&rest, timeBytes: 4) else { return nil }
    if file[4] == 0 {
      rule = nil
    } else {
      // From version 2 on, the block is repeated with 64-bit times, and the rule follows between two line breaks.
      guard let wide = Block(&rest, timeBytes: 8), rest.popFirst() == 0x0a, let end = rest.firstIndex(of: 0x0a) else {
        return nil
      }
      block = wide
      rule = ZoneRule(rest[..<end])
      guard rule != nil || end == rest.startIndex else { return nil }
    }
    self.name = name
    self.file = file
    firstOffset = block.offsets[0]
    transitions = block.transitions
  }

  /// Whether `name` has the form of a zone's name, such as `America/Port-au-Prince`. As a relative path, such a name
  /// stays inside its directory.
  package static func isName(_ name: String) -> Bool {
    name.utf8.count <= 64
      && name.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false).allSatisfy { part in
        !part.isEmpty && part.allSatisfy { ($0 | 0x20) &- 0x61 < 26 || $0 &- 0x30 < 10 || "_+-".utf8.contains($0) }
      }
  }

  func period(at time: Int64) -> Period {
    // Finds the first transition after `time`.
    var next = 0
    var high = transitions.count
    while next < high {
      let middle = (next + high) / 2
      if transitions[middle].time <= time { next = middle + 1 } else { high = middle }
    }
    let previous = next == 0 ? (time: -Self.forever, offset: firstOffset) : transitions[next - 1]
    if next < transitions.count {
      return Period(start: previous.time, end: transitions[next].time, offset: previous.offset)
    }
    var period = rule?.period(at: time) ?? Period(offset: previous.offset)
    period.start = max(period.start, previous.time)
    return period
  }

  func offset(before period: Period) -> Int64 {
    period.start > 0 ? self.period(at: period.start - 1).offset : period.offset
  }
}

/// A header of a TZif file, and the data that follows it.
private struct Block {
  /// The offset of each local time type. There is at least one.
  let offsets: [Int64]
  private(set) var transitions: [(time: Int64, offset: Int64)] = []

  /// Consumes the block from the start of `rest`.
  init?(_ rest: inout ArraySlice<UInt8>, timeBytes: Int) {
    func take(_ count: Int, of size: Int) -> [ArraySlice<UInt8>]? {
      guard count >= 0, count * size <= rest.count else { return nil }
      defer { rest = rest.dropFirst(count * size) }
      return (0..<count).map { rest.dropFirst($0 * size).prefix(size) }
    }
    // The header counts two kinds of indicators, leap seconds, transitions, types, and the bytes of abbreviations.
    guard take(1, of: 20)?[0].starts(with: "TZif".utf8) == true,
      let counts = take(6, of: 4)?.map({ Int(Self.integer($0)) }), counts.allSatisfy({ $0 >= 0 }), counts[2] == 0,
      let times = take(counts[3], of: timeBytes), let indexes = take(counts[3], of: 1),
      let types = take(counts[4], of: 6), take(1, of: counts[5] + counts[0] + counts[1]) != nil
    else { return nil }
    offsets = types.map { Self.integer($0.prefix(4)) }
    guard !offsets.isEmpty, offsets.allSatisfy(ZoneInfo.offsets.contains) else { return nil }
    for (time, index) in zip(times.map(Self.integer), indexes.joined().map(Int.init)) {
      guard time > transitions.last?.time ?? -ZoneInfo.forever, time < ZoneInfo.forever, index < offsets.count else {
        return nil
      }
      transitions.append((time, offsets[index]))
    }
  }

  /// Reads a signed big-endian integer.
  private static func integer(_ bytes: ArraySlice<UInt8>) -> Int64 {
    bytes.reduce(bytes.first ?? 0 < 0x80 ? 0 : -1) { $0 << 8 | Int64($1) }
  }
}
