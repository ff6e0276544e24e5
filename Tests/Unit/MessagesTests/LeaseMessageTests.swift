import Messages
import Testing

struct LeaseMessageTests {
  @Test func everyItemSurvivesARoundTrip() {
    let key = TaskKey(hash: .max)
    let usage = SlotUsage(tasks: 1, requests: 2)
    let debt = [nil, 1.0 / 3_600].map { PaceMark(point: .requestStart, rate: $0, age: .milliseconds(3)) }
    let override = BatchOverride(
      batch: "b", revision: 2, priority: -3, limits: ["a": TaskLimit(), "b": TaskLimit(concurrency: 2, isAuto: true)])
    var message = LeaseMessage(session: 9)
    message.received = 1
    message.offset = 2
    message.nodeTimestamp = 3
    message.overrides = [override]
    message.reports = [
      .want(key, interval: .seconds(2)), .hold(key, interval: .zero), .usage(key, usage),
      .release(key, usage, debt: debt), .synced,
    ]
    message.orders = [.grant(key, elsewhere: usage, debt: debt), .recall(key), .elsewhere(key, usage)]
    #expect(LeaseMessage(message.bytes) == message)
    #expect(BatchOverride(line: override.line[...]) == override)
  }

  @Test(arguments: [
    "[]", #"["recall"]"#, #"["grant","1",-1,0]"#, #"["grant","1",0,0,1]"#, #"["grant","1",0,0,1,1e-99,0]"#,
  ])
  func malformedItemRejectsTheMessage(row: String) {
    #expect(LeaseMessage(Array(#"{"session":1,"received":0,"offset":0,"stamp":0,"orders":[\#(row)]}"#.utf8)) == nil)
  }
}
