import Clockwork
import Messages
import Testing

@testable import Batch
@testable import Coordinator

@Suite("Recent response statistics by host and key") struct KeyTallyTests {
  private static func second(_ number: Int) -> Instant { Instant(nanoseconds: Int64(number) * 1_000_000_000) }

  private static let batch: UUIDv7 = {
    var generator = SplitMix64(seed: 1)
    return UUIDv7(at: Timestamp(milliseconds: 1), using: &generator)
  }()

  private static func end(_ index: Int, at key: TaskKey, took milliseconds: Double = 1) -> TaskEnd {
    TaskEnd(
      batch: batch, index: index, status: .ok, detail: .none, node: "n", attempts: 1,
      durationMilliseconds: milliseconds, target: TaskTarget(key: key, host: nil))
  }

  @Test("attempts count for two 30-second windows and failures for one minute, and older ones expire")
  func window() throws {
    let shop = TaskKey("shop".utf8)
    var tally = KeyTally()
    tally.record((0..<99).map { Self.end($0, at: shop) } + [Self.end(99, at: shop, took: 500)], at: Self.second(300))
    tally.recordFailure(at: shop, status: 429, Self.second(300))
    tally.record([Self.end(100, at: shop)], at: Self.second(335))
    tally.recordFailure(at: shop, status: 503, Self.second(335))
    let row = try #require(tally[shop])
    let lately = row.recentStatistics(at: Self.second(340))
    #expect(row.sampleIndex == 100 && lately.times.count == 101 && lately.span == .seconds(40))
    #expect(lately.times.quantile(0.5) ?? 0 < 2 && lately.times.quantile(1) ?? 0 > 400)
    #expect([lately.failures, lately.tooManyRequests, lately.unavailable] == [2, 1, 1])
    let later = row.recentStatistics(at: Self.second(365))
    #expect(later.times.count == 1 && [later.failures, later.tooManyRequests, later.unavailable] == [1, 0, 1])
    #expect(Array(tally.keys(at: Self.second(389))) == [shop])
    #expect(Array(tally.keys(at: Self.second(390))).isEmpty)
  }

  @Test("a key's usual task duration is independent of the batch's other keys")
  func usualTime() throws {
    let slow = TaskKey("slow".utf8)
    let quick = TaskKey("quick".utf8)
    var tally = KeyTally()
    tally.record((0..<50).map { Self.end($0, at: quick) }, at: Self.second(300))
    tally.record([Self.end(50, at: slow, took: 8_000)], at: Self.second(300))
    #expect(try 7...9 ~= #require(tally.medianDuration(of: slow, at: Self.second(310))))
    #expect(try #require(tally.medianDuration(of: quick, at: Self.second(310))) < 0.01)
    #expect(tally.medianDuration(of: TaskKey("new".utf8), at: Self.second(310)) == nil)
  }

  @Test("with very many keys, the busy ones keep their statistics and capacity for new ones is soon freed")
  func many() {
    func key(_ number: Int) -> TaskKey { TaskKey("k\(number)".utf8) }
    var tally = KeyTally()
    tally.record((0..<10).map { Self.end($0, at: key(7)) }, at: Self.second(10))
    tally.record((0..<10_000).map { Self.end($0, at: key($0)) }, at: Self.second(10))
    #expect(tally[key(9_999)] == nil)
    tally.record([Self.end(1, at: key(9_999))], at: Self.second(16))
    #expect(tally[key(9_999)] != nil && tally[key(7)]?.recentStatistics(at: Self.second(16)).times.count == 11)
    #expect(Array(tally.keys(at: Self.second(16))).count < 4_096)
  }
}
