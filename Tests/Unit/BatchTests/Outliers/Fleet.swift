import Batch
import Clockwork
import Messages

/// Simulated nodes that finish each attempt after one step of virtual time, with the result that `outcome` returns.
struct Fleet {
  var driver = Driver()
  /// Returns the error of an attempt, or nil for success.
  var outcome: (_ node: String, _ host: HostAddress?) -> AttemptError? = { _, _ in nil }
  private(set) var attempts: [(node: String, batch: UUIDv7, index: Int, at: Instant)] = []
  private var hosts: [UUIDv7: [HostAddress?]] = [:]

  init(_ names: [String] = ["a", "b", "c"], capacity: Int = 10_000) {
    for name in names { driver.httpNode(name, capacity: capacity) }
  }

  /// Three nodes, of which `c` is ejected.
  static func withEjectedNode() -> Fleet {
    var fleet = Fleet()
    fleet.breakNodes("c")
    fleet.run(hosts(0..<40))
    return fleet
  }

  static func hosts(_ numbers: Range<Int>) -> [HostAddress?] { numbers.map { HostAddress(integerLiteral: $0) } }

  /// Returns `count` hosts that the scheduler assigns to `node` in a cluster of `a`, `b` and `c`.
  static func hosts(at node: String, count: Int) -> [HostAddress?] {
    var fleet = Fleet()
    let candidates = hosts(1_000..<1_040)
    fleet.run(candidates)
    return fleet.attempts.filter { $0.node == node }.prefix(count).map { candidates[$0.index] }
  }

  /// Returns one host that the scheduler assigns to `node`, repeated `tasks` times.
  static func host(at node: String, tasks: Int) -> [HostAddress?] {
    Array(repeating: hosts(at: node, count: 1)[0], count: tasks)
  }

  static func failure(_ code: ErrorCode = .connect, acted: Bool = false, excused: Bool = false) -> AttemptError {
    let json = #"{"message":"shop.test: no route; try harder (GET http://shop.test/private)"}"#
    return AttemptError(
      code: code, json: Array(json.utf8)[...], isRetryable: true, mayHaveActed: acted, isExcused: excused)
  }

  var ejected: [String] { driver.scheduler.ejectedNodes.map(\.name) }

  func ok(_ batch: UUIDv7) -> Int? { driver.ended[batch]?.counts.ok }

  /// The node of each attempt, in order.
  func nodes(of batch: UUIDv7) -> [String] { attempts.filter { $0.batch == batch }.map(\.node) }

  mutating func breakNodes(_ names: String..., with error: AttemptError = failure()) {
    outcome = { node, _ in names.contains(node) ? error : nil }
  }

  /// Submits a batch with one task for each element of `hosts`.
  mutating func submit(
    _ hosts: [HostAddress?], type: String = "http", attempts: Int = 3, limit: TaskLimit? = nil, repeatable: Bool = true,
    store: String? = nil
  ) -> UUIDv7 {
    let constraint = NodeConstraint(type: type, tags: store.map { [.store($0)] } ?? [])
    let batch = driver.batch { table in
      for host in hosts {
        let traits = TaskTraits(constraint, key: limit == nil ? nil : host?.key, limit: limit, host: host)
        table.append(traits, attempts: attempts, repeatable: repeatable)
      }
    }
    self.hosts[batch] = hosts
    return batch
  }

  @discardableResult
  mutating func run(
    _ hosts: [HostAddress?], type: String = "http", attempts: Int = 3, limit: TaskLimit? = nil, repeatable: Bool = true
  ) -> UUIDv7 {
    let batch = submit(hosts, type: type, attempts: attempts, limit: limit, repeatable: repeatable)
    finish(batch)
    return batch
  }

  mutating func finish(_ batch: UUIDv7) { for _ in 0..<10_000 where driver.ended[batch] == nil { step() } }

  mutating func step() {
    let shards = driver.open
    driver.pass(.milliseconds(20))
    for shard in shards {
      let ends = shard.entries.map { entry in
        let error = outcome(shard.node, hosts[shard.batch]?[Int(entry.index)])
        return AttemptResult(
          index: Int(entry.index), outcome: error.map { .error($0) } ?? .ok([]), durationMilliseconds: 20)
      }
      attempts += ends.map { (shard.node, shard.batch, $0.index, driver.now) }
      driver.take(.attempts(shard.id, ends))
      driver.end(shard, .finished)
    }
  }
}
