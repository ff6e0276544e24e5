import Batch
import Clockwork
import Testing

@testable import Coordinator

@Suite("A batch's latencies by host") struct HostTimesTests {
  private static func bucket(_ microseconds: UInt64) -> Int {
    CoarseHistogram.bucket(ofFine: Histogram.bucket(of: microseconds))
  }

  @Test(
    "a quantile is close to the recorded value, from 0.1 ms to minutes",
    arguments: [
      100, 1_000, 18_400, 250_000, 30_000_000, 200_000_000,
    ] as [UInt64])
  func rough(time: UInt64) throws {
    var counts = [UInt32](repeating: 0, count: CoarseHistogram.bucketCount)
    counts[Self.bucket(time)] = 3
    var times = CoarseHistogram()
    times.add(counts[...])
    times.add(times)
    let median = try #require(times.quantile(0.5))
    #expect(times.count == 6 && (median * 1_000 / Double(time) - 1).magnitude < 0.07)
    #expect(Self.bucket(0) == 0 && Self.bucket(.max) == CoarseHistogram.bucketCount - 1)
  }

  @Test("a completed time column keeps its quantiles and failures for 15 minutes")
  func columns() throws {
    var hosts = HostTimes()
    hosts.advance(to: 30)
    for index in 0..<10 { hosts.record(inBucket: Self.bucket(index == 9 ? 100_000 : 1_000), at: 7, by: index) }
    hosts.recordFailure(at: 7)
    #expect(hosts.busiest.first?.cells.map(\.count) == [10])
    hosts.advance(to: 31)
    hosts.record(inBucket: Self.bucket(1_000), at: 7, by: 10)
    let row = try #require(hosts.busiest.first)
    #expect(row.host == 7 && row.sampleIndex == 0 && row.count == 11 && row.cells.map(\.column) == [30, 31])
    #expect(row.cells.map(\.failures) == [1, 0])
    #expect((row.cells[0].median - 1).magnitude < 0.07 && row.cells[0].p90 < 2)
    hosts.advance(to: 30 + HostTimes.columns)
    #expect(hosts.busiest.first?.cells.map(\.column) == [31])
  }

  @Test("among many hosts the busiest get their own rows, and every attempt is counted")
  func many() {
    var hosts = HostTimes()
    hosts.advance(to: 1)
    for host in 1...50 { hosts.record(inBucket: Self.bucket(1_000), at: UInt64(host), by: host) }
    hosts.advance(to: 2)
    for index in 0..<100 { hosts.record(inBucket: Self.bucket(1_000), at: 50, by: index) }
    let shown = hosts.busiest.prefix(1)
    #expect(shown.map(\.host) == [50] && shown.map(\.count) == [100])
    #expect(hosts.others(excluding: shown) == 50)
    hosts.end()
    #expect(hosts.busiest.first?.host == 50 && hosts.others(excluding: hosts.busiest.prefix(1)) == 50)
    #expect(hosts.busiest.count <= HostTimes.maxShownRows && hosts.byteCount > 0)
    hosts.forget()
    #expect(hosts.busiest.isEmpty && hosts.byteCount == 0 && hosts.others(excluding: []) == 150)
  }
}
