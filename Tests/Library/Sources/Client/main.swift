import Foundation
import Ignareo

struct Order: Codable, Sendable {
  let number: Int
  var labels = ["a": 1, "b": 2, "c": 3, "d": 4]
}

let double = TaskDefinition<Order, Int>("double", repeatable: true, summary: "doubles an order's number")
let sum = TaskDefinition<Int, Int>("sum", repeatable: true, summary: "adds up the results of a batch of its own")

func report(_ line: String) { FileHandle.standardOutput.write(Data("\(line)\n".utf8)) }

/// A sequence that can be read only once.
func orders(_ count: Int) -> AnyIterator<Order> {
  var numbers = (0..<count).makeIterator()
  return AnyIterator { numbers.next().map { Order(number: $0) } }
}

/// Reports a step, and lets the test act before the next one.
func pause(after step: String) {
  report(step)
  _ = readLine()
}

func peakMemory() -> Int {
  let status = (try? String(contentsOfFile: "/proc/self/status", encoding: .utf8)) ?? ""
  let line = status.split(separator: "\n").first { $0.hasPrefix("VmHWM") }
  return line.flatMap { Int($0.filter(\.isNumber)) }.map { $0 << 10 } ?? .max
}

func runNode() async throws {
  var tasks = TaskTypes.builtIn
  tasks.register(double) { order, context in
    if order.number % 1_000 == 999 { try await context.sleep(.milliseconds(500)) }
    return 2 * order.number
  }
  tasks.register(sum) { count, _ in
    try await Cluster().submit(double, orders(count)).results.reduce(0) { try $0 + $1.value }
  }
  try await Node.main(tasks)
}

/// Pauses during the upload and during the results, and reports how many tasks had exactly one right result.
func runBatch(of count: Int) async throws {
  let tasks = orders(count).lazy.map { order in
    if order.number == count / 2 { pause(after: "uploading") }
    return order
  }
  let cluster = try Cluster()
  while try await cluster.nodes().count(where: { $0.taskTypes.contains("double") }) < 3 {
    try await Task.sleep(for: .milliseconds(50))
  }
  let batch = try await cluster.submit(double, tasks)
  var counts = [UInt8](repeating: 0, count: count)
  var nodes: Set<String?> = []
  var total = 0
  for try await result in batch.results {
    counts[result.index] += try result.value == 2 * result.index ? 1 : 2
    nodes.insert(result.json["node"]?.string)
    total += 1
    if total == 1_000 { pause(after: "reading") }
  }
  report("\(counts.count { $0 == 1 }) of \(total) on \(nodes.count) nodes")
  report("\(peakMemory())")
}

func runQueue() async throws {
  let queue = try Cluster().queue("orders")
  try await queue.create(hold: true, attempts: 2)
  let first = try await queue.add(double, Order(number: 21), id: "first", idempotencyKey: "first")
  try await queue.add(double, contentsOf: orders(5_000), idempotencyKey: "rest")
  var values: [Int] = []
  for try await page in queue.pages(of: double) {
    values += try page.results.map { try $0.value }
    if let result = page.results.first(where: { $0.batch == first.batch && $0.index == first.firstIndex }) {
      pause(after: "\(result.id ?? "") \(try result.value)")
    }
    try await queue.acknowledge(page.cursor)
    try await queue.acknowledge(page.cursor, name: "billing")
    if values.count >= 5_001 { break }
  }
  report("\(values.count) \(values.reduce(0, +))")
}

func runNested() async throws {
  let batch = try await Cluster().submit(sum, [10, 3_000], idempotencyKey: "sums")
  let found = try await Cluster().batch(id: batch.id, of: sum)
  report("\(try await found.results.reduce(into: []) { $0.append(try $1.value) }.sorted())")
}

func runCancelled() async throws {
  let batch = try await Cluster().submit([NewTask("sleep", ["seconds": 600])])
  try await batch.cancel()
  for try await result in batch.results { pause(after: "\(result.status) \(try await batch.status().state)") }
  pause(after: batch.id)
  do { for try await _ in batch.results {} } catch let error as ClusterError { report(error.code ?? "") }
}

switch CommandLine.arguments[1] {
case "batch": try await runBatch(of: Int(CommandLine.arguments[2]) ?? 0)
case "queue": try await runQueue()
case "nested": try await runNested()
case "cancelled": try await runCancelled()
default: try await runNode()
}
