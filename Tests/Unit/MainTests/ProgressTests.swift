import Clockwork
import Ignareo
import JSON
import Testing

@testable import Main

@Suite struct ProgressTests {
  private func status(_ members: String) throws -> BatchStatus {
    try #require(BatchStatus(JSONValue.parse(#"{"id":"b","state":"running",\#(members)}"#)))
  }

  /// Returns the progress bar after one update per second. `received` has each update's byte count of a 10 MB download.
  private func bar(_ members: String, received: [Int] = [0]) throws -> ProgressBar {
    var tracker = ProgressTracker(isEmbedded: true)
    let batch = try status(members)
    let bars = received.enumerated().map { second, bytes in
      let totals = DownloadMeter.Totals(received: bytes, sized: 1, remaining: 10_000_000 - bytes)
      return tracker.bar(for: batch, totals, at: .zero + .seconds(second), time: Timestamp(milliseconds: 0))
    }
    return bars[bars.count - 1]
  }

  @Test("byte counts determine the percentage and the remaining time only if all lengths are known")
  func bytes() throws {
    let received = [4_000_000, 5_000_000]
    #expect(try bar(#""total":1"#, received: received).logText == "0/1, 50%, 5.0 MB of 10.0 MB, 1.0 MB/s, 5 s left")
    #expect(try bar(#""total":2"#, received: received).logText == "0/2, 0%, 5.0 MB, 1.0 MB/s")
  }

  @Test("the bar shows a wait for a response only after three seconds without a result or a byte")
  func stall() throws {
    let batch = #""total":1,"running":1,"awaited":{"host":"a.example","reason":"response"}"#
    #expect(try bar(batch, received: [1, 1, 1, 2]).waitingFor == nil)
    #expect(try bar(batch, received: [1, 1, 1, 1]).waitingFor == "a.example (no response for 3 s)")
  }

  @Test("on 80 columns, the rate is dropped in favor of the leading error and the awaited host")
  func narrow() throws {
    let batch =
      #""total":2000,"error":12,"rate_per_s":5,"eta_s":99,"awaited":{"host":"shop.example","reason":"host_down"},"#
      + #""leading_error":{"count":9,"code":"http_status","http_status":404}"#
    #expect(
      try bar(batch).line(width: 80).hasSuffix("12 failed (9 × http_status 404)  waiting for shop.example (down)"))
  }

  @Test("a new cause of delay is logged immediately, and only once")
  func topics() {
    var log = ProgressLog(from: .zero)
    let due = (1...29).filter { log.isDue(at: .zero + .seconds($0), topics: $0 < 15 ? ["dns"] : ["dns", "timeout"]) }
    #expect(due == [2, 10, 15])
  }

  @Test("the wait for a full disk is announced once, and has a deadline")
  func fullDisk() throws {
    let full = try status(#""journal_error":{"code":"no_space","message":"full"}"#)
    var watch = JournalWatch(.wait)
    let notices = try [full, full, status(#""total":1"#), full].map { try watch.check($0, at: .zero) != nil }
    #expect(notices == [true, false, true, true])
    #expect(throws: Failure.fullDisk) { try watch.check(full, at: .zero + JournalWatch.maxWait) }
  }
}
