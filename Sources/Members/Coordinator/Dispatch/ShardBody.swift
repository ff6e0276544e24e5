import Batch
import Clockwork
import JSON
import Messages

/// The body of the HTTP request that sends a shard's tasks to a node, built from the tasks' journal records.
struct ShardBody: Sendable {
  /// One line per task, as written by `ShardTaskWriter`.
  private(set) var bytes: [UInt8] = []
  /// The number of tasks in the body. Tasks are added in order up to a size limit, and the remainder goes into other
  /// shards.
  private(set) var count = 0
  /// The indexes of tasks whose journal records are corrupt.
  private(set) var corruptIndexes: [Int] = []
  /// The uploaded code that the tasks refer to, by hash.
  private(set) var code: [String: ShippedCode] = [:]
  /// The indexes of tasks that were omitted because their batch lacks the code that they refer to.
  private(set) var withoutCode: [Int] = []
  private(set) var usesSecrets = false
  /// When the scheduler chose the node.
  let chosenAt: Instant

  /// The approximate number of bytes that a task's index and attempt number add to its line.
  private static let lineOverheadBytes = 32
  private static let codeMarker = Array("\"\(ShippedCode.taskType)\"".utf8)

  init(_ entries: [Shard.Entry], _ tasks: JournalTasks, code stored: BatchCode, chosenAt: Instant) {
    self.chosenAt = chosenAt
    bytes.reserveCapacity(
      min(tasks.byteCount + tasks.count * Self.lineOverheadBytes, CoordinatorLimits.maxShardBodyBytes))
    var writer = ShardTaskWriter()
    // A task that is abbreviated on the wire (a `ShardVariant`) counts at its full size, because the node's memory
    // budget counts it that way.
    var taskBytes = 0
    var isFull = false
    for entry in entries {
      guard let task = tasks[Int(entry.index)] else {
        corruptIndexes.append(Int(entry.index))
        continue
      }
      // Once a task does not fit, all later tasks are left out too, but are still checked for corruption. The first
      // task is always included, however large it is.
      isFull = isFull || count > 0 && taskBytes + task.bytes.count > CoordinatorLimits.maxShardBodyBytes
      guard !isFull else { continue }
      guard addCode(of: task.bytes, from: stored) else {
        withoutCode.append(Int(entry.index))
        continue
      }
      writer.write(index: entry.index, attempt: entry.attempt, task: task.sentBytes, into: &bytes)
      taskBytes += task.bytes.count + Self.lineOverheadBytes
      count += 1
    }
    // Search the raw bytes first, which is cheap, and parse the lines only if a secret's placeholder may be present.
    guard Secrets.areUsed(in: bytes[...]) else { return }
    usesSecrets = bytes.split(separator: 0x0a).contains {
      JSONValue(trusted: $0)["args"].map { Secrets.areUsed(in: $0.bytes) } ?? false
    }
  }

  /// Adds the uploaded code that the task refers to, if any. Returns false if some of that code is missing.
  private mutating func addCode(of bytes: ArraySlice<UInt8>, from stored: BatchCode) -> Bool {
    guard bytes.firstMatch(of: Self.codeMarker) != nil, case let task = JSONValue(trusted: bytes),
      task["task"]?.string == ShippedCode.taskType
    else { return true }
    for hash in ShippedCode.hashes(in: task["args"] ?? .null) where code[hash] == nil {
      guard let storedCode = stored[hash] else { return false }
      code[hash] = storedCode
    }
    return true
  }

  /// Removes the lines of these tasks.
  mutating func drop(_ indexes: Set<Int>) {
    var remaining: [UInt8] = []
    remaining.reserveCapacity(bytes.count)
    for line in bytes.split(separator: 0x0a) {
      let index = ShardVariant(line).map { Int($0.index) } ?? ShardLine.index(atBeginningOf: line)
      if let index, indexes.contains(index) { continue }
      remaining += line
      remaining.append(0x0a)
    }
    bytes = remaining
  }
}
