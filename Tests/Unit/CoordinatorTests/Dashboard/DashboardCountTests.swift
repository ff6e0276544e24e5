import Clockwork
import Testing

@testable import Batch
@testable import Coordinator

@Suite("The counters for the dashboard's statistics") struct DashboardCountTests {
  private static func second(_ number: Int) -> Instant { Instant(nanoseconds: Int64(number) * 1_000_000_000) }

  @Test("a value expires once its time slot leaves the window")
  func slots() {
    var slots = RecentSlots(3, of: 0)
    slots.update(at: Self.second(100)) { $0 += 1 }
    slots.update(at: Self.second(104)) { $0 += 1 }
    slots.update(at: Self.second(107)) { $0 += 5 }
    #expect(slots.list(at: Self.second(109)) == [0, 2, 5])
    #expect(slots.list(at: Self.second(112)) == [2, 5, 0])
    #expect(slots.list(at: Self.second(119)) == [5, 0, 0])
    #expect(slots.list(at: Self.second(120)) == [0, 0, 0])
    slots.update(at: Self.second(100_000)) { $0 += 7 }
    #expect(slots.list(at: Self.second(100_001)) == [0, 0, 7])
  }

  @Test("a failure is frequent when it exceeds 1% of the last minute's results")
  func failures() {
    var tally = ResultTally(since: Self.second(0))
    let rare = ErrorSource(code: "dns", host: nil)
    let many = ErrorSource(code: "timeout", host: "a.example")
    var ends = TaskCounts()
    for _ in 0..<1_000 { ends.count(.ok) }
    tally.count(ends, at: Self.second(10))
    for source in [rare] + Array(repeating: many, count: 11) { tally.recordFailure(source, at: Self.second(10)) }
    #expect(tally.frequentFailures(at: Self.second(20)).map(\.source) == [many])
    #expect(tally.frequentFailures(at: Self.second(20)).map(\.count) == [11])
    #expect(tally.frequentFailures(at: Self.second(75)).isEmpty)
    #expect(tally.rates(at: Self.second(20)).count == 60 && tally.rates(at: Self.second(20)).max() == 200)
    #expect(tally.total == 1_000)
  }

  @Test("failures at many hosts add up to one cause")
  func manyHosts() {
    var tally = ResultTally(since: Self.second(0))
    for number in 0..<999 { tally.recordFailure(ErrorSource(code: "dns", host: "h\(number)"), at: Self.second(1)) }
    let found = tally.frequentFailures(at: Self.second(2))
    #expect(found.map(\.source) == [ErrorSource(code: "dns")] && found.map(\.count) == [999])
  }

  @Test("a failure is attributed to a batch or queue only if that accounts for most occurrences")
  func attribution() {
    var random = SplitMix64(seed: 1)
    let ids = (0..<3).map { UUIDv7(at: Timestamp(milliseconds: $0), using: &random) }
    let segments = ids[..<2].map { BatchLabel(id: $0, queue: "q", owner: ids[0]) }
    let other = BatchLabel(id: ids[2], owner: ids[2])
    let source = ErrorSource(code: "dns")
    var tally = ResultTally(since: Self.second(0))
    for (second, batch) in (segments + [other]).enumerated() {
      for _ in 0..<(second < 2 ? 50 : 1) { tally.recordFailure(source, of: batch, at: Self.second(10 * second)) }
    }
    #expect(tally.frequentFailures(at: Self.second(30)).map(\.batch?.id) == [ids[1]])
    for _ in 0..<100 { tally.recordFailure(source, of: other, at: Self.second(31)) }
    #expect(tally.frequentFailures(at: Self.second(32)).map(\.batch?.id) == [nil])
  }

  @Test("the number of failure kinds is bounded, and expired kinds free their capacity")
  func bound() {
    var tally = ResultTally(since: Self.second(0))
    for number in 0..<300 { tally.recordFailure(ErrorSource(code: "c\(number)", host: nil), at: Self.second(1)) }
    #expect(tally.frequentFailures(at: Self.second(2)).count == 200)
    tally.recordFailure(ErrorSource(code: "new", host: nil), at: Self.second(90))
    #expect(tally.frequentFailures(at: Self.second(90)).map(\.source.code) == ["new"])
  }

  @Test("the oldest batches' activity charts are evicted first, until usage is well below the memory budget")
  func activity() {
    var generator = SplitMix64(seed: 1)
    let ids = (0..<6).map { UUIDv7(at: Timestamp(milliseconds: $0), using: &generator) }
    var budget = ActivityBudget(100)
    for id in ids[..<4] { #expect(budget.add(id, 25).isEmpty) }
    #expect(budget.add(ids[4], 25) == Array(ids[..<2]) && budget.total == 75)
    budget.remove(ids[2])
    #expect(budget.add(ids[5], 50).isEmpty && budget.total == 100)
  }

  @Test("only changed rows are sent, state changes first, and rows that do not fit are sent in the next frame")
  func rows() {
    typealias Row = DeltaRows<Int>.Row
    func row(_ state: Int, _ text: String) -> Row { Row(state: state, json: Array(text.utf8)) }
    var rows = DeltaRows<Int>()
    rows.replace(by: (0..<4).map { ($0, row(0, "aaaa\($0)")) })
    rows.markAllSent()
    #expect(rows.takeChanges(upTo: 100).rows.isEmpty)
    rows.replace(by: (0..<3).map { ($0, row($0 == 2 ? 1 : 0, "bbbb\($0)")) })
    var (new, gone) = rows.takeChanges(upTo: 13)
    #expect(new.map { String(decoding: $0, as: UTF8.self) } == ["bbbb2", "bbbb0"] && gone == [3])
    (new, gone) = rows.takeChanges(upTo: 13)
    #expect(new.map { String(decoding: $0, as: UTF8.self) } == ["bbbb1"] && gone == [])
    #expect(rows.all.count == 3)
  }
}
