import Clockwork
import Messages
import Testing

@testable import Batch

/// Tests which nodes may run a task, based on the task's `where` tags and the task types that nodes report.
@Suite struct SchedulerConstraintTests {
  private func report(
    _ name: String, zone: String? = nil, types: [String] = ["echo"], repeatable: [String] = []
  ) -> Scheduler.Input {
    var report = NodeReport(name: name, capacity: 100, taskTypes: types)
    report.tags = zone.map { ["zone": $0, "disk": "ssd"] } ?? [:]
    report.repeatableTypes = repeatable
    return .node(report)
  }

  private static func traits(_ tags: [(String, String)]) -> TaskTraits {
    TaskTraits(NodeConstraint(type: "echo", tags: tags.map { NodeTag(name: $0.0, value: $0.1) }))
  }

  @Test("tasks go only to nodes with all their tags, including a node that joins later or changes its tags")
  func tags() {
    var driver = Driver()
    driver.take(report("a", zone: "us"))
    let id = driver.batch { table in
      for _ in 0..<4 { table.append(Self.traits([("disk", "ssd"), ("zone", "eu")]), repeatable: true) }
      table.append(type: "echo", repeatable: true)
    }
    #expect(driver.open.flatMap(\.entries).map(\.index) == [4])
    let waiting = driver.scheduler.progress(of: id)
    #expect(waiting?.waitingFor?.name == "where" && waiting?.missingTaskTypes == [])
    #expect(driver.scheduler.task(0, of: id)?.waitingFor?.name == "where")
    driver.take(report("b", zone: "eu"))
    #expect(driver.open.dropFirst().allSatisfy { $0.node == "b" })
    #expect(driver.open.dropFirst().flatMap(\.entries).count == 4)
    driver.drain()
    let second = driver.batch { table in
      for _ in 0..<2 { table.append(Self.traits([("zone", "cn")]), repeatable: true) }
    }
    #expect(driver.open.isEmpty)
    driver.take(report("a", zone: "cn"))
    #expect(driver.open.map(\.node) == ["a"])
    driver.drain()
    #expect(driver.ended[id]?.counts.ok == 5 && driver.ended[second]?.counts.ok == 2)
    // Type IDs that only the finished batches needed have been freed.
    #expect(driver.scheduler.ledger.nodes.typeIDs.isEmpty)
  }

  @Test("a task type that no node supports is reported as missing, whatever the tags")
  func missingType() {
    var driver = Driver()
    driver.take(report("a", zone: "us", types: ["http"]))
    let id = driver.batch { $0.append(Self.traits([("zone", "us")]), repeatable: true) }
    let progress = driver.scheduler.progress(of: id)
    #expect(progress?.waitingFor == .taskType && progress?.missingTaskTypes == ["echo"])
  }

  @Test("a task of a custom type runs again when its node is lost, if all nodes report that the type is repeatable")
  func repeatable() {
    for (first, second) in [(true, true), (false, false), (true, false), (false, true)] {
      let isRepeatable = first && second
      var driver = Driver()
      driver.take(report("a", types: ["order"], repeatable: first ? ["order"] : []))
      driver.take(report("b", types: ["order"], repeatable: second ? ["order"] : []))
      let id = driver.batch {
        $0.append(TaskTraits(NodeConstraint(type: "order")), attempts: 2, repeatable: false, followsType: true)
      }
      let shard = driver.open[0]
      #expect(shard.entries[0].isRepeatable == isRepeatable)
      driver.end(shard, .broken)
      driver.drain()
      #expect(driver.status(id, 0) == (isRepeatable ? .ok : .unknown))
    }
  }

  @Test("a task type stops being repeatable when a node joins that does not report it as repeatable")
  func otherNodes() {
    var driver = Driver()
    driver.take(report("a", types: ["order"], repeatable: ["order"]))
    let id = driver.batch {
      $0.append(TaskTraits(NodeConstraint(type: "order")), attempts: 2, repeatable: false, followsType: true)
    }
    driver.fail(driver.open[0], index: 0)
    driver.end(driver.open[0], .finished)
    driver.take(report("b", types: ["order"]))
    driver.pass(.seconds(1))
    #expect(driver.open[0].entries[0].isRepeatable == false)
    driver.end(driver.open[0], .broken)
    #expect(driver.status(id, 0) == .unknown)
  }
}
