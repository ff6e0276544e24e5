package import Clockwork
package import Messages

/// A record in one of the journal's logs, and its binary encoding.
///
/// The cases are grouped by log:
/// - A batch's task log has `accepted` to `code`. The tasks of each request are followed by an `accepted` record. Tasks
///   without one were never acknowledged to the client.
/// - A batch's result log has `node` to `paced`.
/// - A batch's `ended` log has `ended` to `read`.
/// - The remaining cases belong to a pool, a collection of input values (items) from which tasks are built.
package enum JournalRecord: Sendable {
  enum Kind: UInt8 {
    case accepted = 1, lane, task, closed, taken, keys, context, growth, code
    case node = 16, result, attempt, sent, returned, cancelled, lost, paused, suspended, changed
    case ended = 32, called, gone, read
    case pool = 48, item, itemsAccepted, poolClosed, itemsSettled
  }

  /// Commits all tasks with an index below `total`. `manifest` is the `BatchManifest` as JSON.
  case accepted(total: Int, manifest: ArraySlice<UInt8>)
  /// Defines a lane: the scheduling properties shared by all tasks that refer to `number`.
  case lane(number: UInt32, TaskTraits)
  case task(TaskRecord)
  /// The batch accepts no more tasks.
  case closed
  /// The pool items taken by the tasks from index `first` on. Each task has `width` items, in the order of the batch's
  /// pools.
  case taken(first: UInt32, width: Int, items: [ItemUse])
  /// Deduplication keys that the batch treats as already seen. A task can have such a key (`once`), and is not added if
  /// the batch has seen that key before.
  case keys([OnceKey])
  /// The batch's new context, a JSON value that all later tasks receive.
  case context(ArraySlice<UInt8>)
  /// The batch's new counts of child tasks (tasks that results add to the batch), as `BatchGrowth` JSON. In the result
  /// log, this record instead revokes counts that refer to lost results.
  case growth(ArraySlice<UInt8>)
  /// Uploaded code that the batch's tasks can refer to.
  case code(ShippedCode)
  /// Assigns a number to a node's name. Results refer to the node by that number.
  case node(number: UInt16, name: String)
  case result(ResultRecord)
  /// A failed attempt that did not end its task. `attempts` is the number of attempts counted against the task so far.
  case attempt(index: Int, attempts: UInt16, detail: ArraySlice<UInt8>)
  /// These non-repeatable tasks are about to be sent to a node, and may have side effects from this point on. `history`
  /// is the ID of the node's `ShardHistory` (its record of accepted shards), if it has one.
  case sent(shard: UUIDv7, node: String, indexes: [UInt32], history: UInt64? = nil)
  /// These tasks were recorded as `sent`, but certainly did not run.
  case returned(indexes: [UInt32])
  /// The submitter cancelled the batch.
  case cancelled
  /// The batch was paused (true) or resumed (false). Only a pause by the coordinator itself has a reason.
  case suspended(Bool, reason: String? = nil)
  /// The submitter changed the batch's settings. The payload is a `BatchChange` as JSON.
  case changed(ArraySlice<UInt8>)
  case lost(LossRecord)
  /// The task's target requested a pause with `Retry-After`. `until` is in milliseconds since 1970.
  case paused(index: UInt32, until: Int64)
  /// The task's rate limit has a long interval, and allows the next start at `until`. This record is encoded as
  /// `paused` followed by the interval in milliseconds.
  case paced(index: UInt32, until: Int64, interval: UInt32)
  /// The batch has ended. The payload is its manifest and final statistics, as JSON.
  case ended(ArraySlice<UInt8>)
  /// The result of calling the batch's callback URL, as JSON.
  case called(ArraySlice<UInt8>)
  /// The batch was deleted. Only its `ended` log remains, to preserve its idempotency key.
  case gone
  /// All of the batch's results were sent to clients, so retention may prefer it to unread batches.
  case read
  /// The pool's manifest, as JSON. A later record replaces an earlier one.
  case pool(ArraySlice<UInt8>)
  case item(number: UInt32, bytes: ArraySlice<UInt8>)
  /// Commits all items with a number below `total`. `origin` is an encoded `ItemOrigin`, which says where the newly
  /// added items came from.
  case itemsAccepted(total: Int, origin: ArraySlice<UInt8>)
  /// The pool accepts no more items.
  case poolClosed
  /// The outcomes of finished uses of items.
  case itemsSettled([ItemSettlement])

  /// A node failure that interrupted repeatable tasks. The scheduler uses these records to find tasks that crash nodes.
  package struct LossRecord: Equatable, Sendable {
    package var node: String
    /// Identifies the node process that failed.
    package var life: UInt64
    /// Milliseconds since 1970.
    package var at: Int64
    /// The number of tasks suspected of crashing nodes that were being tested together on the node, or 0 if none were.
    package var trialSize: UInt32
    package var indexes: [UInt32]
    /// For how many seconds the node survived after the tasks started. Older records lack this field, which then counts
    /// as 0.
    package var survivedSeconds: UInt32

    package init(
      node: String, life: UInt64, at: Int64, trialSize: UInt32, indexes: [UInt32], survivedSeconds: UInt32 = 0
    ) {
      self.node = node
      self.life = life
      self.at = at
      self.trialSize = trialSize
      self.indexes = indexes
      self.survivedSeconds = survivedSeconds
    }
  }

  /// Decodes a record. Returns nil if the payload is truncated or is not a valid record.
  package init?(_ payload: ArraySlice<UInt8>) {
    var reader = RecordReader(payload)
    guard let kind = Kind(rawValue: reader.uint8()) else { return nil }
    switch kind {
    case .accepted: self = .accepted(total: Int(reader.uint32()), manifest: reader.remaining)
    case .lane: self = .lane(number: reader.uint32(), TaskTraits(&reader))
    case .task: self = .task(TaskRecord(&reader))
    case .keys: self = .keys(Self.list(&reader, bytes: 8) { OnceKey(hash: $0.uint64()) })
    case .context: self = .context(reader.remaining)
    case .growth: self = .growth(reader.remaining)
    case .code: self = .code(ShippedCode(hash: reader.text(), bytes: Array(reader.remaining)))
    case .closed: self = .closed
    case .taken:
      let first = reader.uint32()
      let width = Int(reader.uint8())
      self = .taken(first: first, width: width, items: Self.list(&reader, bytes: ItemUse.byteCount) { ItemUse(&$0) })
    case .node: self = .node(number: reader.uint16(), name: reader.text())
    case .result:
      guard let result = ResultRecord(&reader) else { return nil }
      self = .result(result)
    case .attempt:
      self = .attempt(index: Int(reader.uint32()), attempts: reader.uint16(), detail: reader.remaining)
    case .sent:
      guard let shard = UUIDv7(high: reader.uint64(), low: reader.uint64()) else { return nil }
      let node = reader.text()
      let indexes = Self.indexes(&reader)
      self = .sent(
        shard: shard, node: node, indexes: indexes, history: reader.remaining.isEmpty ? nil : reader.uint64())
    case .returned: self = .returned(indexes: Self.indexes(&reader))
    case .cancelled: self = .cancelled
    case .suspended: self = .suspended(reader.uint8() != 0, reason: reader.remaining.isEmpty ? nil : reader.text())
    case .changed: self = .changed(reader.remaining)
    case .lost: self = .lost(Self.loss(&reader))
    case .paused:
      let index = reader.uint32()
      let until = Int64(bitPattern: reader.uint64())
      self =
        reader.remaining.isEmpty
        ? .paused(index: index, until: until) : .paced(index: index, until: until, interval: reader.uint32())
    case .ended: self = .ended(reader.remaining)
    case .called: self = .called(reader.remaining)
    case .gone: self = .gone
    case .read: self = .read
    case .pool: self = .pool(reader.remaining)
    case .item: self = .item(number: reader.uint32(), bytes: reader.remaining)
    case .itemsAccepted: self = .itemsAccepted(total: Int(reader.uint32()), origin: reader.remaining)
    case .poolClosed: self = .poolClosed
    case .itemsSettled:
      self = .itemsSettled(Self.list(&reader, bytes: ItemSettlement.byteCount) { ItemSettlement(&$0) })
    }
    if reader.isTruncated { return nil }
  }

  private static func loss(_ reader: inout RecordReader) -> LossRecord {
    let node = reader.text()
    let life = reader.uint64()
    let at = Int64(bitPattern: reader.uint64())
    let trialSize = reader.uint32()
    let indexes = indexes(&reader)
    let survivedSeconds = reader.remaining.isEmpty ? 0 : reader.uint32()
    return LossRecord(
      node: node, life: life, at: at, trialSize: trialSize, indexes: indexes, survivedSeconds: survivedSeconds)
  }

  private static func indexes(_ reader: inout RecordReader) -> [UInt32] {
    list(&reader, bytes: 4) { $0.uint32() }
  }

  /// Reads a 32-bit count, followed by that many elements of `bytes` bytes each.
  private static func list<Element>(
    _ reader: inout RecordReader, bytes: Int, _ element: (inout RecordReader) -> Element
  ) -> [Element] {
    let count = Int(reader.uint32())
    guard count <= reader.remaining.count / bytes else {
      // The count is impossible. Reading past the end marks the reader as truncated.
      _ = reader.bytes(.max)
      return []
    }
    return (0..<count).map { _ in element(&reader) }
  }

  package func write(into writer: inout RecordWriter) {
    switch self {
    case .accepted(let total, let manifest):
      writer.record(.accepted) {
        $0.uint32(UInt32(total))
        $0.raw(manifest)
      }
    case .lane(let number, let lane):
      writer.record(.lane) {
        $0.uint32(number)
        lane.write(into: &$0)
      }
    case .task(let task): task.write(into: &writer)
    case .keys(let keys):
      writer.record(.keys) {
        $0.uint32(UInt32(keys.count))
        for key in keys { $0.uint64(key.hash) }
      }
    case .context(let json): writer.record(.context) { $0.raw(json) }
    case .growth(let json): writer.record(.growth) { $0.raw(json) }
    case .code(let code):
      writer.record(.code) {
        $0.text(code.hash)
        $0.raw(code.bytes[...])
      }
    case .closed: writer.record(.closed) { _ in }
    case .taken(let first, let width, let items):
      writer.record(.taken) {
        $0.uint32(first)
        $0.uint8(UInt8(width))
        $0.uint32(UInt32(items.count))
        for item in items { item.write(into: &$0) }
      }
    case .node(let number, let name):
      writer.record(.node) {
        $0.uint16(number)
        $0.text(name)
      }
    case .result(let result): result.write(into: &writer)
    case .attempt(let index, let attempts, let detail):
      writer.record(.attempt) {
        $0.uint32(UInt32(index))
        $0.uint16(attempts)
        $0.raw(detail)
      }
    case .sent(let shard, let node, let indexes, let history):
      writer.record(.sent) {
        $0.uint64(shard.high)
        $0.uint64(shard.low)
        $0.text(node)
        $0.indexes(indexes)
        if let history { $0.uint64(history) }
      }
    case .returned(let indexes): writer.record(.returned) { $0.indexes(indexes) }
    case .cancelled: writer.record(.cancelled) { _ in }
    case .changed(let change): writer.record(.changed) { $0.raw(change) }
    case .suspended(let isPaused, let reason):
      writer.record(.suspended) {
        $0.uint8(isPaused ? 1 : 0)
        if let reason { $0.text(reason) }
      }
    case .lost(let loss): loss.write(into: &writer)
    case .paused(let index, let until): writer.pause(of: index, until: until, interval: nil)
    case .paced(let index, let until, let interval): writer.pause(of: index, until: until, interval: interval)
    case .ended(let detail): writer.record(.ended) { $0.raw(detail) }
    case .called(let detail): writer.record(.called) { $0.raw(detail) }
    case .gone: writer.record(.gone) { _ in }
    case .read: writer.record(.read) { _ in }
    case .pool, .item, .itemsAccepted, .poolClosed, .itemsSettled: writePoolRecord(into: &writer)
    }
  }
}

extension RecordWriter {
  fileprivate mutating func pause(of index: UInt32, until: Int64, interval: UInt32?) {
    record(.paused) {
      $0.uint32(index)
      $0.uint64(UInt64(bitPattern: until))
      if let interval { $0.uint32(interval) }
    }
  }

  fileprivate mutating func indexes(_ indexes: [UInt32]) {
    uint32(UInt32(indexes.count))
    for index in indexes { uint32(index) }
  }
}

extension JournalRecord.LossRecord {
  func write(into writer: inout RecordWriter) {
    writer.record(.lost) {
      $0.text(node)
      $0.uint64(life)
      $0.uint64(UInt64(bitPattern: at))
      $0.uint32(trialSize)
      $0.indexes(indexes)
      if survivedSeconds > 0 { $0.uint32(survivedSeconds) }
    }
  }
}
