import Batch
import Clockwork
import JSON
import Messages

/// A shard's tasks on their way to its node: what the request carries that hands them over.
struct ShardBody: Sendable {
  /// A line for each task, as `ShardTaskWriter` writes them.
  private(set) var bytes: [UInt8] = []
  /// How many of those that are there it holds, from the first on; the others go elsewhere.
  private(set) var count = 0
  /// Tasks whose records are damaged.
  private(set) var lost: [Int] = []
  /// The code that its tasks name, and the tasks that are left out because their batch lacks theirs.
  private(set) var code: [String: ShippedCode] = [:]
  private(set) var withoutCode: [Int] = []
  private(set) var usesSecrets = false
  /// When the node was chosen.
  let chosen: Instant

  /// About what a task's index and attempt add to its line.
  private static let placeBytes = 32
  private static let codeMarker = Array("\"\(ShippedCode.taskType)\"".utf8)

  /// - Parameter version: the node's `MessageVersion`.
  init(_ entries: [Shard.Entry], _ tasks: JournalTasks, code stored: BatchCode, version: Int, chosen: Instant) {
    self.chosen = chosen
    bytes.reserveCapacity(min(tasks.byteCount + tasks.count * Self.placeBytes, CoordinatorLimits.shardBodyBytes))
    var writer = ShardTaskWriter(version: version)
    // Variants count in full, as they do in the node's memory budget.
    var (taskBytes, isFull) = (0, false)
    for entry in entries {
      guard let task = tasks[Int(entry.index)] else {
        lost.append(Int(entry.index))
        continue
      }
      isFull = isFull || count > 0 && taskBytes + task.bytes.count > CoordinatorLimits.shardBodyBytes
      guard !isFull else { continue }
      guard addCode(of: task.bytes, from: stored) else {
        withoutCode.append(Int(entry.index))
        continue
      }
      writer.write(index: entry.index, attempt: entry.attempt, task: task.sentBytes, into: &bytes)
      taskBytes += task.bytes.count + Self.placeBytes
      count += 1
    }
    guard Secrets.areUsed(in: bytes[...]) else { return }
    usesSecrets = bytes.split(separator: 0x0a).contains {
      JSONValue(trusted: $0)["args"].map { Secrets.areUsed(in: $0.bytes) } ?? false
    }
  }

  /// - Returns: false if some of the task's code is missing.
  private mutating func addCode(of bytes: ArraySlice<UInt8>, from stored: BatchCode) -> Bool {
    guard bytes.firstMatch(of: Self.codeMarker) != nil, case let task = JSONValue(trusted: bytes),
      task["task"]?.string == ShippedCode.taskType
    else { return true }
    for hash in ShippedCode.hashes(in: task["args"] ?? .null) where code[hash] == nil {
      guard let found = stored[hash] else { return false }
      code[hash] = found
    }
    return true
  }

  /// Leaves out the lines of these tasks.
  mutating func drop(_ indexes: Set<Int>) {
    var left: [UInt8] = []
    left.reserveCapacity(bytes.count)
    for line in bytes.split(separator: 0x0a) {
      let index = ShardVariant(line).map { Int($0.index) } ?? ShardLine.index(atBeginningOf: line)
      if let index, indexes.contains(index) { continue }
      left += line
      left.append(0x0a)
    }
    bytes = left
  }
}
