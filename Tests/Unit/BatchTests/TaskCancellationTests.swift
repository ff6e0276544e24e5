import Clockwork
import Messages
import Testing

@testable import Batch

@Suite("Cancelling single tasks") struct TaskCancellationTests {
  private var driver = Driver()

  /// Sends a batch of three worker tasks to a node in one shard.
  private mutating func sendThree(attempts: Int = 1) throws -> (UUIDv7, Shard) {
    driver.httpNode("n", workers: ["w": 10])
    let batch = driver.batch(of: 3, type: "w", attempts: attempts)
    try #require(driver.open.count == 1)
    return (batch, driver.open[0])
  }

  private mutating func cancel(_ indexes: [Int], of batch: UUIDv7, _ condition: TaskCancellation.Condition) {
    driver.take(.cancelTasks(batch, TaskCancellation(indexes, condition)))
  }

  @Test("a queued task ends at once and is never sent, and an unknown index is ignored")
  mutating func queued() {
    let batch = driver.batch(of: 4)
    cancel([0, 2, 2, 99], of: batch, .ifQueued)
    #expect(driver.ends[batch]?.mapValues { $0.map(\.status) } == [0: [.cancelled], 2: [.cancelled]])
    driver.node("n")
    #expect(driver.open.flatMap(\.entries).map(\.index) == [1, 3])
    driver.drain()
    #expect(driver.ended[batch]?.counts.ok == 2)
  }

  @Test("a task that is queued on its node is recalled, even if the cancellation came before the start report")
  mutating func held() throws {
    let (batch, shard) = try sendThree()
    cancel([0, 2], of: batch, .ifQueued)
    #expect(driver.recalled.isEmpty && driver.scheduler.task(0, of: batch)?.isBeingCancelled == true)
    driver.hold(shard, .capacity, started: 1)
    #expect(driver.recalled[shard.id] == [2] && driver.scheduler.task(0, of: batch)?.isBeingCancelled == false)
    driver.fail(shard, index: 2, acted: false, code: .rejected, begun: false)
    #expect(driver.status(batch, 2) == .cancelled && driver.ends[batch]?[2]?.first?.mayHaveActed == false)
    #expect(driver.status(batch, 0) == nil && driver.withdrawn.isEmpty)
  }

  @Test("a task that starts before its recall arrives keeps its attempts")
  mutating func raced() throws {
    let (batch, shard) = try sendThree(attempts: 2)
    driver.hold(shard, .capacity)
    cancel([1], of: batch, .ifQueued)
    driver.fail(shard, index: 1)
    cancel([1], of: batch, .ifQueued)
    #expect(driver.status(batch, 1) == nil && driver.scheduler.task(1, of: batch)?.state == .backoff)
  }

  @Test("a running task ends with its node's response, and is not retried")
  mutating func running() throws {
    let (batch, shard) = try sendThree(attempts: 2)
    driver.hold(shard, .capacity, started: 3)
    cancel([0, 1, 2], of: batch, .always)
    #expect(driver.withdrawn[shard.id] == [0, 1, 2] && driver.ends.isEmpty)
    let ends = [
      AttemptResult(index: 0, outcome: .cancelled(mayHaveActed: true)), AttemptResult(index: 1, outcome: .ok([])),
    ]
    driver.take(.attempts(shard.id, ends))
    driver.fail(shard, index: 2)
    #expect((0..<3).map { driver.status(batch, $0) } == [.cancelled, .ok, .cancelled] && driver.ended[batch] != nil)
  }
}
