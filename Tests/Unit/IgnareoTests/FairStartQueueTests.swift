import Clockwork
import JSON
import Loop
import Testing

@testable import Ignareo

@Suite("The order in which queued tasks start", .timeLimit(.minutes(2)))
struct FairStartQueueTests {
  private func drained(_ lines: inout FairStartQueue<String>) -> [String] {
    var order: [String] = []
    while let next = lines.popFirst() { order.append(next) }
    return order
  }

  @Test("the tasks of one queue start in FIFO order")
  func oneLine() {
    var lines = FairStartQueue<String>()
    let line = StartGroup(sender: "c")
    let names = (0..<1_000).map { "\($0)" }
    for name in names { lines.append(name, to: line) }
    #expect(lines.count == 1_000)
    #expect(drained(&lines) == names)
    #expect(lines.isEmpty && lines.popFirst() == nil)
  }

  @Test("a small shard overtakes large shards that have already started")
  func smallShard() throws {
    var lines = FairStartQueue<String>()
    for shard in 0..<10 {
      let line = StartGroup(sender: "c")
      for _ in 0..<1_000 { lines.append("large \(shard)", to: line) }
    }
    for _ in 0..<5_000 { _ = lines.popFirst() }
    let small = StartGroup(sender: "c")
    for _ in 0..<10 { lines.append("small", to: small) }
    let order = drained(&lines)
    let last = try #require(order.lastIndex(of: "small"))
    #expect(last < Limits.startsPerQueue + 10)
    #expect(order.count == 5_010)
  }

  @Test("an endless stream of new shards does not starve an old shard")
  func oldShard() {
    var lines = FairStartQueue<String>()
    let old = StartGroup(sender: "c")
    for _ in 0..<1_000 { lines.append("old", to: old) }
    var started = 0
    for _ in 0..<4_000 {
      lines.append("new", to: StartGroup(sender: "c"))
      if lines.popFirst() == "old" { started += 1 }
    }
    #expect(started == 1_000)
  }

  @Test("coordinators get equal shares of starts, regardless of how many shards each has sent")
  func senders() {
    var lines = FairStartQueue<String>()
    for _ in 0..<50 {
      let line = StartGroup(sender: "greedy")
      for _ in 0..<100 { lines.append("greedy", to: line) }
    }
    for name in ["modest", nil] {
      let line = StartGroup(sender: name)
      for _ in 0..<500 { lines.append(name ?? "own", to: line) }
    }
    let first = (0..<1_200).compactMap { _ in lines.popFirst() }
    for name in ["greedy", "modest", "own"] {
      let share = first.count { $0 == name }
      #expect((380...420).contains(share), "\(name): \(share) of 1,200")
    }
  }

  @Test("removing tasks preserves the order of the remaining tasks")
  func takenOut() {
    var lines = FairStartQueue<String>()
    let line = StartGroup(sender: "c")
    for index in 0..<100 { lines.append("\(index)", to: line) }
    lines.removeAll { Int($0)! % 2 == 0 }
    #expect(lines.count == 50)
    #expect(drained(&lines) == (0..<100).filter { $0 % 2 == 1 }.map { "\($0)" })
  }

  @Test("a node with no free slot queues the tasks of two coordinators and eventually runs them all")
  func node() async throws {
    let notes = Notes()
    var types = TaskTypes.builtIn
    types.register("note", repeatable: true, summary: "notes its start") { (name: String, context) in
      notes.add(name)
      try await context.sleep(.milliseconds(1))
      return true
    }
    try await withNode(capacity: 4, types: types) { node async throws in
      func tasks(_ name: String, _ range: Range<Int>) -> [String] {
        range.map { #"{"index":\#($0),"attempt":1,"task":"note","args":"\#(name)"}"# }
      }
      // Occupies every slot, so that no other task starts before all shards have arrived.
      let blocker = Shard(
        node, (0..<4).map { #"{"index":\#($0),"attempt":1,"task":"sleep","args":{"seconds":0.2}}"# })
      try await eventually(node.loop, "all places are taken") { node.pool.registry.running == 4 }
      let first = Shard(node, tasks("first", 0..<3))
      try await eventually(node.loop, "the first one's are there") { node.pool.registry.queued == 3 }
      let second = Shard(node, tasks("second", 0..<1), query: "&batch=b&coordinator=other&epoch=1&term=1")
      try await eventually(node.loop, "all have ended") {
        [blocker, first, second].allSatisfy { $0.end != nil }
      }
      #expect(notes.all.sorted() == ["first", "first", "first", "second"])
    }
  }
}

/// A thread-safe list of strings that a test records.
private final class Notes: Sendable {
  private let lines = Lock<[String]>([])
  var all: [String] { lines.withLock { $0 } }
  func add(_ line: String) { lines.withLock { $0.append(line) } }
}
