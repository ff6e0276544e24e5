import Loop
import Testing

@testable import Net

@Suite("Metrics text exposition formats") struct MetricsWriterTests {
  private func text(
    _ format: MetricsWriter.Format = .prometheus, _ write: (inout MetricsWriter) -> Void
  ) -> String {
    var metrics = MetricsWriter(format)
    write(&metrics)
    return String(decoding: metrics.end(), as: UTF8.self)
  }

  private func both(_ metrics: inout MetricsWriter) {
    metrics.gauge("a_tasks", "Tasks, by state.") {
      $0.sample(3, ["state": "queued"])
      $0.sample(0, ["state": "running", "loop": "1"])
    }
    metrics.gauge("a_lag_seconds", "Lag.", 0.25)
    metrics.counter("a_ended_total", "Ended.", 7)
  }

  @Test("every metric family has HELP and TYPE lines, and every sample has its labels in order")
  func prometheus() {
    #expect(
      text(.prometheus, both) == """
        # HELP a_tasks Tasks, by state.
        # TYPE a_tasks gauge
        a_tasks{state="queued"} 3
        a_tasks{state="running",loop="1"} 0
        # HELP a_lag_seconds Lag.
        # TYPE a_lag_seconds gauge
        a_lag_seconds 0.25
        # HELP a_ended_total Ended.
        # TYPE a_ended_total counter
        a_ended_total 7

        """)
  }

  @Test("in OpenMetrics, a counter's family name has no _total suffix, and the output ends with # EOF")
  func openMetrics() {
    let text = text(.openMetrics, both)
    #expect(text.contains("# HELP a_ended Ended.\n# TYPE a_ended counter\na_ended_total 7\n"))
    #expect(text.hasSuffix("a_ended_total 7\n# EOF\n"))
  }

  @Test("label values and help text escape only the characters that the format requires")
  func escaping() {
    let odd = "C:\\dir \"x\"\nnext, {é} = 1"
    func write(_ metrics: inout MetricsWriter) {
      metrics.gauge("a", "back\\slash, \"quote\"\nline") { $0.sample(1, ["name": odd, "empty": ""]) }
    }
    let sample = #"a{name="C:\\dir \"x\"\nnext, {é} = 1",empty=""} 1"#
    #expect(
      text(.prometheus, write) == #"# HELP a back\\slash, "quote"\nline"# + "\n# TYPE a gauge\n\(sample)\n")
    #expect(
      text(.openMetrics, write)
        == #"# HELP a back\\slash, \"quote\"\nline"# + "\n# TYPE a gauge\n\(sample)\n# EOF\n")
  }

  @Test("infinities, NaN and extreme values are written in the form that Prometheus parses")
  func numbers() {
    let text = text {
      $0.gauge("a", "A.") {
        for (name, value) in [("inf", Double.infinity), ("neg", -.infinity), ("nan", .nan), ("small", 1e-9)] {
          $0.sample(value, ["v": name])
        }
        $0.sample(Int.max, ["v": "max"])
      }
    }
    let lines = text.split(separator: "\n").suffix(5)
    #expect(lines.map { $0.split(separator: " ")[1] } == ["+Inf", "-Inf", "NaN", "1e-09", "9223372036854775807"])
  }

  @Test("a histogram's buckets are cumulative, and the +Inf bucket equals the count")
  func histogram() {
    var histogram = DurationHistogram()
    for duration in [.zero, .milliseconds(1), .microseconds(1_001), .seconds(1_800), .seconds(7_200)] as [Duration] {
      histogram.record(duration)
    }
    let text = text { $0.histogram("a_seconds", "A.") { $0.sample(histogram, ["t": "x"]) } }
    let lines = text.split(separator: "\n").dropFirst(2).map(String.init)
    #expect(lines.first == #"a_seconds_bucket{t="x",le="0.001"} 2"#)
    #expect(lines[1] == #"a_seconds_bucket{t="x",le="0.0025"} 3"#)
    #expect(lines.suffix(5).first == #"a_seconds_bucket{t="x",le="300.0"} 3"#)
    #expect(
      lines.suffix(4) == [
        #"a_seconds_bucket{t="x",le="1800.0"} 4"#, #"a_seconds_bucket{t="x",le="+Inf"} 5"#,
        #"a_seconds_sum{t="x"} 9000.002001"#, #"a_seconds_count{t="x"} 5"#,
      ])
    let counts = lines.dropLast(2).compactMap { Int($0.split(separator: " ")[1]) }
    #expect(counts == counts.sorted() && counts.count == DurationHistogram.bounds.count + 1)
  }

  @Test("a histogram's sum does not overflow beyond 64 bits of nanoseconds")
  func longSums() {
    var histogram = DurationHistogram()
    for _ in 0..<1_000 { histogram.record(.seconds(100_000_000)) }
    #expect(histogram.seconds == 1e11 && histogram.count == 1_000)
  }

  @Test("the histogram's bucket bounds are strictly increasing")
  func bounds() {
    #expect(DurationHistogram.bounds == DurationHistogram.bounds.sorted())
    #expect(Set(DurationHistogram.bounds).count == DurationHistogram.bounds.count)
  }
}
