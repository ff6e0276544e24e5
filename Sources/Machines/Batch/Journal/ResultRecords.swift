package import Clockwork
import Messages

/// Results of one batch that arrived together. A result can carry additions, which are child tasks to add to the batch.
package struct ResultGroup: Sendable {
  /// The tasks' final results.
  package private(set) var ends: [TaskEnd]
  package private(set) var counts = TaskCounts()
  /// The total size of the results' values, errors, output and additions.
  package private(set) var byteCount = 0
  /// The longest time from the batch's acceptance until one of the results' tasks was added to the batch.
  package private(set) var latestArrivalMilliseconds: Int64 = 0
  /// Whether `ends` still contains additions that `stageAdditions` has to encode.
  private var hasAdditions = false
  /// The encoded additions to include in each result's record, by task index.
  private(set) var additions: [Int: [UInt8]] = [:]

  package init(_ ends: [TaskEnd]) {
    self.ends = ends
    for end in ends {
      counts.count(end.status)
      byteCount += end.detail.byteCount + (end.worker?.byteCount ?? 0)
      hasAdditions = hasAdditions || end.additions != nil
      latestArrivalMilliseconds = max(latestArrivalMilliseconds, end.arrivalMilliseconds)
    }
  }

  /// Moves each result's additions into `additions`, in encoded form.
  ///
  /// - Parameter transform: receives the additions, their result and the result's position in the group. It returns the
  ///   JSON to record, or nil to drop the additions.
  /// - Returns: the number of results whose additions were dropped.
  mutating func stageAdditions(_ transform: (TaskAdditions, TaskEnd, _ position: Int) -> [UInt8]?) -> Int {
    guard exchange(&hasAdditions, with: false) else { return 0 }
    var dropped = 0
    for position in ends.indices {
      guard let pending = ends[position].additions else { continue }
      ends[position] = ends[position].withoutAdditions
      let json = transform(pending, ends[position], position)
      additions[ends[position].index] = json
      byteCount += json?.count ?? 0
      if json == nil { dropped += 1 }
    }
    return dropped
  }

  mutating func append(_ later: ResultGroup) {
    ends += later.ends
    counts.add(later.counts)
    byteCount += later.byteCount
    latestArrivalMilliseconds = max(latestArrivalMilliseconds, later.latestArrivalMilliseconds)
    if !later.additions.isEmpty { additions.merge(later.additions) { $1 } }
  }
}

/// The `id` and `meta` of a task as JSON, which are echoed in its result. Each is empty if the task has none.
package struct TaskEcho: Sendable {
  private let id: [UInt8]
  private let meta: [UInt8]

  package init(id: [UInt8] = [], meta: [UInt8] = []) {
    self.id = id
    self.meta = meta
  }

  package var byteCount: Int { id.count + meta.count }

  fileprivate func write(_ end: TaskEnd, seq: Int, created: Timestamp, into bytes: inout [UInt8]) {
    TaskResult.write(end, seq: seq, id: id[...], meta: meta[...], created: created, into: &bytes)
  }
}

/// One result in the form in which clients read it.
package struct ResultLine: Sendable {
  /// The result's sequence number in its batch.
  package let seq: Int
  package let status: TaskState
  /// NDJSON, line break included.
  package let bytes: ArraySlice<UInt8>

  package init(seq: Int, status: TaskState, bytes: ArraySlice<UInt8>) {
    self.seq = seq
    self.status = status
    self.bytes = bytes
  }
}

/// The next results to append to a batch's result log, with their sequence numbers assigned. They can be encoded on any
/// thread, because large values and large groups would block the event loop for too long.
package struct ResultRecords: Sendable {
  package struct Encoded: Sendable {
    let chunk: LogChunk
    /// The results' lines, whose bytes are slices of the chunk.
    package let lines: [ResultLine]
  }

  package let batch: UUIDv7
  package let group: ResultGroup
  /// For each result, the number that stands for its node in the log.
  let nodes: [UInt16?]
  let firstSeq: Int
  /// When the batch was created.
  let created: Timestamp
  /// Whether the batch's tasks take items from pools (shared lists of values).
  let usesItems: Bool

  /// - Parameter echoes: one for each result, or empty if no task of the batch has an `id` or a `meta`.
  package func encode(_ echoes: [TaskEcho]) -> Encoded {
    let ends = group.ends
    // Reserve the full size up front, to avoid copying as the array grows.
    var records = RecordWriter()
    records.bytes.reserveCapacity(echoes.reduce(group.byteCount) { $0 + $1.byteCount } + envelopeBytes)
    var offsets = [SparseIndex.Entry]()
    var ranges = [Range<Int>]()
    ranges.reserveCapacity(ends.count)
    for (position, end) in ends.enumerated() {
      let seq = firstSeq + position
      offsets.sample(seq, at: records.bytes.count)
      JournalRecord.ResultRecord(
        seq: UInt32(seq), index: UInt32(end.index), status: end.status, node: nodes[position],
        attempts: UInt16(clamping: end.attempts), durationMicroseconds: end.durationMicroseconds,
        itemOutcome: usesItems ? ItemOutcome(end) : .used,
        additions: group.additions.isEmpty ? [] : group.additions[end.index]?[...] ?? [], line: []
      ).write(into: &records) { bytes in
        let start = bytes.count
        if echoes.isEmpty {
          TaskResult.write(end, seq: seq, id: nil, created: created, into: &bytes)
        } else {
          echoes[position].write(end, seq: seq, created: created, into: &bytes)
        }
        ranges.append(start..<bytes.count)
      }
    }
    return Encoded(
      chunk: LogChunk(
        log: LogID(batch, .results), bytes: records.bytes, total: firstSeq + ends.count - 1, offsets: offsets,
        indexes: ends.map { UInt32($0.index) }),
      lines: ends.indices.map {
        ResultLine(seq: firstSeq + $0, status: ends[$0].status, bytes: records.bytes[ranges[$0]])
      })
  }

  /// An estimate of the records' size, excluding the results' values and the tasks' `id` and `meta`.
  private var envelopeBytes: Int { group.ends.reduce(0) { $0 + 256 + ($1.node?.utf8.count ?? 0) } }
}

extension TaskEnd {
  /// Clamped, so that the conversion to an integer cannot trap.
  package var durationMicroseconds: UInt64 { UInt64(max(0, min(durationMilliseconds * 1_000, 1e15))) }
}

extension TaskEnd.Detail {
  var byteCount: Int {
    switch self {
    case .none: 0
    case .value(let bytes), .error(let bytes): bytes.count
    case .failure(_, let message): message.utf8.count
    }
  }
}
