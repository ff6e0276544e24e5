import Batch
import Clockwork
import JSON
import Messages
import Testing

@Suite struct RecordTests {
  @Test("a result is a line of NDJSON with its fields in the documented order")
  func resultLine() throws {
    var driver = Driver()
    driver.node("n2")
    let id = driver.batch(of: 2, repeatable: false)
    let shard = driver.open[0]
    driver.now += .microseconds(1_500)
    driver.take(
      .attempts(
        shard.id,
        [
          AttemptResult(
            index: 0, outcome: .ok(Array(#"{"a":1}"#.utf8)[...]), startedMilliseconds: 3.1,
            durationMilliseconds: 18.40004)
        ]))
    driver.end(shard, .broken)
    var bytes = Array("x\n".utf8)
    let created = Timestamp(milliseconds: 1_000)
    let name = Array(#""mine-7""#.utf8)
    TaskResult.write(
      try #require(driver.ends[id]?[0]?[0]), seq: 1, id: name[...], created: created, into: &bytes)
    TaskResult.write(try #require(driver.ends[id]?[1]?[0]), seq: 2, id: nil, created: created, into: &bytes)
    let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n")
    #expect(
      lines[1]
        == #"{"seq":1,"index":0,"id":"mine-7","status":"ok","value":{"a":1},"node":"n2","#
        + #""attempts":1,"started_at":"1970-01-01T00:00:01.003Z","queued_ms":3.1,"duration_ms":18.4}"#
    )
    #expect(lines[2].hasPrefix(#"{"seq":2,"index":1,"status":"unknown","error":{"code":"lost","message":"#))
  }

  @Test("quantiles are accurate to one percent, and merged partial histograms equal the histogram of all values")
  func histogram() throws {
    var generator = SplitMix64(seed: 5)
    var whole = Histogram()
    var first = Histogram()
    var second = Histogram()
    var values: [UInt64] = []
    for index in 0..<20_000 {
      let value = UInt64.random(in: 0...(1 << UInt64.random(in: 0...40, using: &generator)), using: &generator)
      values.append(value)
      whole.record(value)
      if index % 3 == 0 { first.record(value) } else { second.record(value) }
    }
    first.merge(second)
    #expect(first == whole)
    values.sort()
    for part in [0.01, 0.5, 0.9, 0.99, 0.999, 1] {
      let exact = Double(values[max(0, Int((part * 20_000).rounded(.up)) - 1)])
      let found = Double(try #require(whole.quantile(part)))
      #expect(abs(found - exact) <= max(0.01 * exact, 0.5), "\(part): \(found) for \(exact)")
    }
    #expect(whole.maximum == values.last)
    #expect(Histogram().quantile(0.5) == nil)
    var extreme = Histogram()
    extreme.record(.max)
    #expect(extreme.quantile(0.5) == .max)
  }
}
