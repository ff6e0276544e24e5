import Batch
import Clockwork
import Messages
import Testing

@Suite struct SchedulerDenialTests {
  private var driver = Driver()
  private let id: UUIDv7

  init() {
    driver.httpNode("a")
    id = driver.fetch(6, from: "api.example", repeatable: false)
    var change = BatchChange()
    change.stopAfter = 3
    driver.take(.change(id, change))
  }

  private mutating func respond(_ index: Int, _ outcome: AttemptResult.Outcome) throws {
    let shard = try #require(driver.open.last { $0.entries.contains { $0.index == index } })
    driver.take(.attempts(shard.id, [AttemptResult(index: index, outcome: outcome, durationMilliseconds: 1)]))
  }

  private static func refusal(pausesBatch: Bool = false) -> AttemptResult.Outcome {
    var error = AttemptError(code: .httpStatus, json: Array("{}".utf8)[...], isRetryable: false, mayHaveActed: false)
    error.isAccessDenied = !pausesBatch
    error.pausesBatch = pausesBatch
    return .error(error)
  }

  @Test("consecutive access denials pause the batch without failing the denied tasks")
  mutating func stops() throws {
    for index in 0..<3 {
      #expect(driver.stopped.isEmpty)
      try respond(index, Self.refusal())
    }
    #expect(driver.stopped == [id] && driver.ends.isEmpty)
  }

  @Test("a success ends the streak, and the denials before it are ordinary errors")
  mutating func interrupted() throws {
    for index in 0..<2 { try respond(index, Self.refusal()) }
    try respond(2, .ok([]))
    #expect((0..<3).map { driver.status(id, $0) } == [.error, .error, .ok])
    for index in 3..<5 { try respond(index, Self.refusal()) }
    #expect(driver.stopped.isEmpty)
  }

  @Test("a batch whose last tasks are denied still ends")
  mutating func tail() throws {
    for index in 0..<4 { try respond(index, .ok([])) }
    for index in 4..<6 { try respond(index, Self.refusal()) }
    for shard in driver.open { driver.end(shard, .finished) }
    #expect(driver.ended[id]?.counts.error == 2 && driver.stopped.isEmpty)
  }

  @Test("a full download store pauses the batch at once")
  mutating func fullStore() throws {
    try respond(0, Self.refusal(pausesBatch: true))
    #expect(driver.stopped == [id] && driver.ends.isEmpty)
  }
}
