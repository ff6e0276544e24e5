import Batch
import Clockwork
import JSON

@testable import Job

/// An in-memory fake of a coordinator, and of the online shop that its tasks post orders to. A task's `body` is its
/// order number.
final class FakeCluster: JobBackend {
  struct Killed: Error {}
  struct Interrupted: Error {}
  private struct Unexpected: Error {}

  private struct StoredBatch {
    let key: String?
    let orders: [Int]
    let links: [RetryLink]
    var results: [JSONValue] = []

    var hasEnded: Bool { results.count == orders.count }
  }

  /// When the job's process ends: the number of backend operations that it still survives, and whether it is then
  /// interrupted gracefully or killed. If nil, the process runs to completion.
  var plannedExit: (steps: Int, isGraceful: Bool)?
  /// If true, the shop accepts every order. If false, it randomly responds with 201, 422 or 500.
  var isShopHealthy = false
  /// The orders that the shop has created or may have created.
  private(set) var effects: [Int] = []
  /// The orders whose successful results the job has received while following a batch.
  private(set) var delivered: Set<Int> = []
  let hasOpenJournal = false

  private var random: SplitMix64
  private var batches: [String: StoredBatch] = [:]
  /// Batches that the coordinator has lost, until `restoreBatches()` brings them back.
  private var lost: [String: StoredBatch] = [:]
  /// The IDs of the batches that the job has followed, and has therefore certainly stored.
  private var followed: Set<String> = []

  init(seed: UInt64) { random = SplitMix64(seed: seed) }

  // MARK: Between runs

  func loseBatches() { for id in followed { lost[id] = lost[id] ?? batches.removeValue(forKey: id) } }

  func restoreBatches() { batches.merge(exchange(&lost, with: [:])) { $1 } }

  /// Retries the rejected orders of a random batch, like `ignareo retry`. Does nothing while batches are lost, because
  /// the coordinator then cannot know which orders were already retried.
  func retryAsOperator() {
    guard lost.isEmpty, let (id, batch) = batches.sorted(by: { $0.key < $1.key }).randomElement(using: &random),
      let source = UUIDv7(id)
    else { return }
    let taken = batches.values.flatMap(\.links).filter { $0.source == source }
    var builder = RetryLink.Builder()
    var orders = [Int]()
    for (index, result) in batch.results.enumerated() where result["error"]?["http"]?["status"]?.int == 422 {
      guard taken.allSatisfy({ $0.target(of: index) == nil }), builder.add(index, of: source, as: orders.count) else {
        continue
      }
      orders.append(batch.orders[index])
    }
    if !orders.isEmpty { runNext(add(StoredBatch(key: nil, orders: orders, links: builder.links))) }
  }

  private func add(_ batch: StoredBatch) -> String {
    let id = UUIDv7(at: Timestamp(milliseconds: Int64(batches.count + lost.count)), using: &random).text
    batches[id] = batch
    return id
  }

  @discardableResult private func runNext(_ id: String) -> JSONValue? {
    guard let batch = batches[id], !batch.hasEnded else { return nil }
    let order = batch.orders[batch.results.count]
    let status = isShopHealthy ? 201 : [201, 201, 422, 422, 422, 500][Int.random(in: 0..<6, using: &random)]
    if status != 422 { effects.append(order) }
    let error =
      #""error","error":{"code":"http_status","http":{"status":\#(status)},"may_have_executed":\#(status == 500)}"#
    return finishNext(id, as: (status == 201 ? #""ok","value":{"body":\#(order)}"# : error) + #","attempts":1"#)
  }

  private func finishNext(_ id: String, as status: String) -> JSONValue {
    let result = JSONValue(
      trusted: ArraySlice(#"{"index":\#(batches[id]?.results.count ?? 0),"status":\#(status)}"#.utf8))
    batches[id]?.results.append(result)
    return result
  }

  private func step() throws {
    plannedExit?.steps -= 1
    if let plannedExit, plannedExit.steps < 0, !plannedExit.isGraceful { throw Killed() }
  }

  private func batch(_ id: String) throws -> StoredBatch {
    try step()
    guard let batch = batches[id] else { throw Unexpected() }
    return batch
  }

  // MARK: JobBackend

  func submit(_ request: BatchRequest) throws -> String {
    try step()
    guard case .lines(let lines) = request.tasks else { throw Unexpected() }
    var orders: [Int] = []
    let reader = LineFile.Reader(lines)
    while let line = try reader.nextLine() {
      orders.append(JSONValue(trusted: line)["args"]?["body"]?.string.flatMap { Int($0) } ?? -1)
    }
    let id = add(StoredBatch(key: request.key, orders: orders, links: request.links))
    runNext(id)
    try step()
    return id
  }

  func follow(_ id: String, copyingTo received: ReceivedResults?, into sink: (any ResultSink)?) throws -> BatchEnding {
    followed.insert(id)
    for result in batches[id]?.results ?? [] { sink?.add(result.bytes) }
    while let result = runNext(id) {
      try step()
      if plannedExit?.steps ?? 0 < 0 { return .suspended(cause: Interrupted(), isDrained: true) }
      try received?.add(result.bytes)
      try received?.flush()
      sink?.add(result.bytes)
      if let order = result["value"]?["body"]?.int { delivered.insert(order) }
    }
    return .ended
  }

  func state(of id: String) throws -> BatchState {
    let batch = try batch(id)
    let ok = batch.results.count { $0["value"] != nil }
    return BatchState(submitted: batch.orders.count, added: 0, ok: ok, hasEnded: batch.hasEnded)
  }

  func retries(of id: String) -> [RetryBatch] {
    batches.sorted { $0.key < $1.key }.map { RetryBatch(batch: $0, links: $1.links.filter { $0.source.text == id }) }
      .filter { !$0.links.isEmpty }
  }

  func readResults(of id: String, _ body: @escaping (ArraySlice<UInt8>) throws -> Void) throws {
    for result in try batch(id).results { try body(result.bytes) }
  }

  func cancel(_ id: String) {
    while batches[id]?.hasEnded == false { _ = finishNext(id, as: #""cancelled","attempts":0"#) }
  }

  func awaitEnd(of id: String) { while runNext(id) != nil {} }
  func lookUp(key: String) -> KeyLookup { batches.first { $0.value.key == key }.map { .batch($0.key) } ?? .unused }
  func exists(_ id: String) -> Bool { batches[id] != nil }
  func drain(_ id: String) throws { _ = try batch(id) }
  func resume(_ id: String, isRetry: Bool, changesLimit: Bool) throws { _ = try batch(id) }
  func discard(_ id: String, at coordinator: String) { cancel(id) }
  func isAt(_ coordinator: String?) -> Bool { true }
  func isReachable() -> Bool { true }
  func open(journal: String?) {}
  func logAttempts(to path: String) {}
  func sleep(for duration: Duration) {}
}
