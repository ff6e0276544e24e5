import Batch
import Clockwork
import Messages
import Testing

/// A node declines a task when it cannot load the task's program, for example because a package is missing.
@Suite struct DeclineTests {
  @Test("declined tasks run elsewhere without using an attempt, and the node has a warning while their batch runs")
  func requeued() {
    var farm = Farm()
    farm.breakNodes("c", with: .declining)
    let batch = farm.submit(200)
    farm.pass(.seconds(5))
    let warnings = farm.driver.scheduler.taskWarnings
    #expect(Array(warnings.keys) == ["c"])
    #expect(warnings["c"]?.text.contains("\(batch.text) (internal: no database)") == true)
    #expect(warnings["c"]?.quotes.map { "\($0.batch.text) \($0.text)" } == ["\(batch.text) internal: no database"])
    farm.finish(batch)
    #expect(farm.counts(batch)?.ok == 200 && farm.driver.ends[batch]?.values.allSatisfy { $0[0].attempts == 1 } == true)
    #expect(farm.attempts(on: "c", of: batch).count <= 8 && farm.driver.impairments.isEmpty)
    #expect(farm.driver.scheduler.taskWarnings.isEmpty && farm.driver.scheduler.countersAreConsistent())
  }

  @Test("other batches of the same type still use a node that declines one batch")
  func otherBatch() {
    var farm = Farm()
    let declined = farm.submit(100)
    farm.run = { $0.node == "c" && $0.batch == declined ? .declining : .good }
    let other = farm.complete(60)
    farm.finish(declined)
    #expect(farm.attempts(on: "c", of: other).count >= 30 && farm.counts(declined)?.ok == 100)
  }

  @Test("a program that no node can load fails with its own error, and no node gets a warning", arguments: [1, 3])
  func nowhere(nodes: Int) {
    var farm = Farm(Array(["a", "b", "c"].prefix(nodes)))
    farm.run = { _ in .declining }
    let batch = farm.submit(300)
    farm.pass(.milliseconds(10))
    #expect(farm.driver.ended[batch] == nil && farm.driver.scheduler.taskWarnings.isEmpty)
    farm.finish(batch)
    #expect(farm.counts(batch)?.error == 300 && farm.attempts.count <= 300 + 4 * (nodes - 1))
    #expect(farm.driver.now < .zero + .seconds(1))
  }

  @Test("a task is requeued at most five times")
  func bounded() {
    var farm = Farm((1...10).map { "n\($0)" })
    farm.run = { _ in .declining }
    let batch = farm.complete(1)
    #expect(farm.counts(batch)?.error == 1 && Set(farm.attempts.map(\.node)).count == 6 && farm.attempts.count == 6)
  }

  @Test("a declined task is not requeued if it has a key or may have had side effects", arguments: [false, true])
  func stays(hasKeys: Bool) {
    var farm = Farm()
    var run = Farm.Run.declining
    run.error?.mayHaveActed = !hasKeys
    farm.breakNodes("c", with: run)
    let batch = farm.complete(30, hasKeys: hasKeys)
    #expect(farm.attempts.count == 30 && farm.counts(batch)?.error == farm.attempts(on: "c", of: batch).count)
    #expect(farm.counts(batch)?.error != 0)
  }

  @Test("tasks whose arguments no node can load do not leave the nodes idle")
  func badArguments() {
    var farm = Farm()
    farm.run = { $0.index % 20 == 7 ? .declining : .good }
    let batch = farm.complete(300)
    #expect(farm.counts(batch)?.error == 15 && farm.driver.now < .zero + .seconds(18))
  }

  @Test("a function that one node cannot load never fails, although that node loads another of its batch")
  func twoFunctions() {
    var farm = Farm()
    farm.run = {
      $0.node != "c" ? Farm.Run(duration: .seconds(60)) : $0.index.isMultiple(of: 2) ? .declining : .good
    }
    let batch = farm.complete(60)
    #expect(farm.counts(batch)?.ok == 60)
  }

  @Test("a function that no node can load does not fail the calls of a function that only one node cannot load")
  func afterUnloadableFunction() {
    var farm = Farm()
    farm.run = {
      $0.index < 10 ? .declining(lacking: "numpy") : $0.node == "c" ? .declining : Farm.Run(duration: .seconds(1))
    }
    let batch = farm.complete(50)
    #expect(farm.counts(batch)?.ok == 40)
  }

  @Test("two functions that load on different nodes both run")
  func splitPackages() {
    var farm = Farm()
    farm.run = { ($0.index < 30) != ($0.node == "c") ? .good : .declining(lacking: $0.index < 30 ? "f" : "g") }
    let batch = farm.complete(60)
    #expect(farm.counts(batch)?.ok == 60)
  }

  @Test("the node gets tasks again once a probe task loads, however long that task runs")
  func repaired() {
    var farm = Farm()
    farm.breakNodes("c", with: .declining)
    let batch = farm.submit(200)
    farm.pass(.seconds(2))
    let declined = farm.attempts(on: "c", of: batch).count
    farm.run = { $0.node == "c" ? Farm.Run(duration: .seconds(3_600)) : .good }
    farm.pass(.seconds(3))
    #expect(farm.attempts(on: "c", of: batch).count == declined + 2 && farm.driver.scheduler.taskWarnings.isEmpty)
  }

  @Test("a declined task waits for a suspended node rather than fail")
  func onlySuspendedNodeLoads() {
    var farm = Farm(["a", "b"])
    farm.breakNodes("b")
    farm.complete(40)
    farm.breakNodes("a", with: .declining)
    let batch = farm.complete(20)
    #expect(farm.counts(batch)?.ok == 20)
  }
}
