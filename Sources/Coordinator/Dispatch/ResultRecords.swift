import Batch
import Clockwork

/// The records of results that come next in a batch's log, as any thread can write them: of a long value that takes a
/// while, and of many results at once, too.
struct ResultRecords: Sendable {
  /// One behind the other.
  struct Written: Sendable {
    var bytes: [UInt8] = []
    /// Where each of them begins.
    var places: [Int] = []
    /// Slices of `bytes`.
    var lines: [ResultLine] = []
    var summary = ResultSummary(by: [])
  }

  private let ends: [TaskEnd]
  private let ids: [TaskEcho]
  private let nodes: [UInt16?]
  private let first: Int
  private let created: Timestamp
  private let usesItems: Bool

  /// - Parameters:
  ///   - ids: each task's; empty if the batch has none.
  ///   - batch: nothing else may be appended to its results until these are.
  init(_ ends: [TaskEnd], _ ids: [TaskEcho], of batch: BatchRecord) {
    (self.ends, self.ids) = (ends, ids)
    nodes = ends.map { batch.journal.nodeNumber(of: $0) }
    (first, created, usesItems) = (batch.journal.resultCount + 1, batch.createdAt, batch.feeder != nil)
  }

  /// Of their values and errors.
  static func byteCount(of ends: [TaskEnd]) -> Int { ends.reduce(0) { $0 + $1.detail.byteCount } }

  func write() -> Written {
    // With room for all of it at once: an array that grows copies what it has.
    var records = RecordWriter()
    records.bytes.reserveCapacity(ids.reduce(Self.byteCount(of: ends)) { $0 + $1.count } + envelopeBytes)
    var (places, ranges) = ([Int](), [Range<Int>]())
    places.reserveCapacity(ends.count)
    ranges.reserveCapacity(ends.count)
    for (place, end) in ends.enumerated() {
      places.append(records.bytes.count)
      JournalRecord.ResultRecord(
        seq: UInt32(first + place), index: UInt32(end.index), status: end.status, node: nodes[place],
        attempts: UInt16(clamping: end.attempts), durationMicroseconds: end.durationMicroseconds,
        itemsEnd: usesItems ? ItemsEnd(end) : .used, line: []
      ).write(into: &records) { bytes in
        let start = bytes.count
        TaskResult.write(
          end, seq: first + place, id: ids.isEmpty ? nil : ids[place].id[...],
          meta: ids.isEmpty ? nil : ids[place].meta[...], created: created, into: &bytes)
        ranges.append(start..<bytes.count)
      }
    }
    let lines = ends.indices.map {
      ResultLine(seq: first + $0, status: ends[$0].status, bytes: records.bytes[ranges[$0]])
    }
    return Written(bytes: records.bytes, places: places, lines: lines, summary: ResultSummary(lines, of: ends))
  }

  /// What the records have besides values and ids.
  private var envelopeBytes: Int { ends.reduce(0) { $0 + 256 + ($1.node?.utf8.count ?? 0) } }
}

extension TaskEnd {
  var durationMicroseconds: UInt64 { UInt64(max(0, min(durationMilliseconds * 1_000, 1e15))) }
}

extension TaskEnd.Detail {
  fileprivate var byteCount: Int {
    switch self {
    case .none: 0
    case .value(let bytes), .error(let bytes): bytes.count
    case .failure(_, let message): message.utf8.count
    }
  }
}
