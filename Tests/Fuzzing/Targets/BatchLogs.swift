import Clockwork
import JSON

@testable import Batch

/// Fuzzes recovery from a batch's two journal logs (tasks and results). Reading must never trap or depend on how a log
/// is chunked. The recovered state must be consistent: each task has one entry and one state, and at most one result.
///
/// Records with a wrong checksum are never parsed, and mutation cannot find a correct checksum. So the input's first
/// byte selects whether the remainder is raw log bytes, or length-prefixed payloads that this target frames as records.
func fuzzBatchLogs(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  guard let form = bytes.first else { return 0 }
  checkTerm(bytes)
  checkMarks(bytes)
  var (tasks, results) = halves(Array(bytes.dropFirst()))
  if form & 1 == 0 {
    tasks = framed(tasks)
    results = framed(results)
  }
  let whole = scan(tasks, .whole)
  for chunking in [Chunking.uneven, .single] {
    require(scan(tasks, chunking) == whole, "pieces of a log are read otherwise than the whole")
  }
  checkSearch(tasks, whole)
  // Skip records with huge task indexes or counts, which cost memory without exercising more code.
  guard !(whole.records + scan(results, .whole).records).contains(where: { exceedsTaskLimit($0.payload) }) else {
    return 0
  }
  checkRecovery(tasks, results)
  return 0
}

private let maxTasks = 2_000

/// Parses the input as the journal's `term` file, which identifies the coordinator process that owns the journal.
private func checkTerm(_ bytes: [UInt8]) {
  guard let term = JournalTerm(text: String(decoding: bytes, as: UTF8.self)) else { return }
  require(JournalTerm(text: term.text) == term, "a term reads otherwise once written")
  let next = JournalTerm(identity: term.identity, after: term, now: Timestamp(milliseconds: 0), token: 1)
  require(next.epoch > term.epoch && next.descends(from: term.token), "the next term does not follow")
  require(
    next.previousTerms.count <= JournalTerm.maxPreviousTerms && next.doubt == term.doubt, "the next term's history")
}

/// Parses the input as the text of the journal's `live/stamp`.
private func checkMarks(_ bytes: [UInt8]) {
  let marks = HighWaterMarks(bytes)
  require(HighWaterMarks(marks.bytes) == marks, "marks read otherwise once written")
  require(marks.shortfall(of: marks) == nil, "marks fall short of themselves")
}

/// A search skips records without verifying them. It must still return only intact records, and must miss none in an
/// uncorrupted log.
private func checkSearch(_ log: [UInt8], _ scanned: Scanned) {
  func index(_ record: JournalRecord?) -> Int? { if case .task(let task)? = record { Int(task.index) } else { nil } }
  let indexes = scanned.records.compactMap { index(JournalRecord($0.payload[...])) }
  let wanted = Set(indexes).filter { $0 % 3 != 1 }.sorted()
  var search = RecordSearch(.task, wanted, in: wanted.map { _ in 0..<log.count })
  while case let ranges = search.nextRanges, !ranges.isEmpty {
    _ = search.search(ranges: ranges.count) { Array(log[ranges[$0]]) }
  }
  let found = search.records.compactMap(index)
  require(found == wanted.filter(Set(found).contains), "a search finds a record twice, or one that is not wanted")
  let isIntact = scanned.corruptBytes == 0 && indexes == indexes.sorted() && indexes.count == scanned.records.count
  require(!isIntact || found == wanted, "a search misses a record of a sound log")
}

/// Splits the input into two logs. The first two bytes determine where the second log begins.
private func halves(_ bytes: [UInt8]) -> ([UInt8], [UInt8]) {
  guard bytes.count >= 2 else { return (bytes, []) }
  let splitOffset = (Int(bytes[0]) << 8 | Int(bytes[1])) % (bytes.count - 1)
  return (Array(bytes[2...].prefix(splitOffset)), Array(bytes[2...].dropFirst(splitOffset)))
}

/// Converts payloads, each prefixed with a length byte, into a log of records.
private func framed(_ bytes: [UInt8]) -> [UInt8] {
  var log: [UInt8] = []
  var rest = bytes[...]
  while let length = rest.popFirst() {
    let payload = rest.prefix(Int(length))
    rest = rest.dropFirst(Int(length))
    // A length of 0 adds a stray zero byte instead of a record, which simulates corruption.
    log += payload.isEmpty ? [length] : RecordFrame.framed(Array(payload))
  }
  return log
}

extension RecordFrame {
  fileprivate static func framed(_ payload: [UInt8]) -> [UInt8] {
    func bytes(_ word: UInt32) -> [UInt8] { (0..<4).map { UInt8(truncatingIfNeeded: word >> (8 * UInt32($0))) } }
    let checked = bytes(UInt32(payload.count)) + payload
    return bytes(marker) + bytes(CRC32C.checksum(checked[...])) + checked
  }
}

private struct Scanned: Equatable {
  struct Record: Equatable {
    let offset: Int
    let payload: [UInt8]
  }

  var records: [Record] = []
  var corruption: [RecordScanner.CorruptRange] = []
  var corruptBytes = 0
  var end = 0
}

private func scan(_ log: [UInt8], _ chunking: Chunking) -> Scanned {
  var scanned = Scanned()
  var scanner = RecordScanner()
  func take(_ offset: Int, _ payload: ArraySlice<UInt8>) -> Bool {
    scanned.records.append(.init(offset: offset, payload: Array(payload)))
    return true
  }
  for piece in chunking.chunks(log) { _ = scanner.feed(piece, take) }
  scanned.end = scanner.finish(take)
  scanned.corruption = scanner.corruptRanges
  scanned.corruptBytes = scanner.corruptBytes
  let recordBytes = scanned.records.reduce(0) { $0 + RecordFrame.headerBytes + $1.payload.count }
  require(recordBytes + scanned.corruptBytes == scanned.end && scanned.end <= log.count, "bytes that are neither")
  require(zip(scanned.records, scanned.records.dropFirst()).allSatisfy { $0.offset < $1.offset }, "records go back")
  for record in scanned.records { checkRecord(record.payload) }
  return scanned
}

/// Checks that a record survives a round trip through its encoding.
private func checkRecord(_ payload: [UInt8]) {
  guard let record = JournalRecord(payload[...]) else { return }
  var writer = RecordWriter()
  record.write(into: &writer)
  let written = writer.bytes
  let again = unwrap(JournalRecord(written[RecordFrame.headerBytes...]), "a record does not read again: \(record)")
  writer = RecordWriter()
  again.write(into: &writer)
  require(writer.bytes == written, "\(record) reads otherwise once written")
}

/// Whether the record implies more than `maxTasks` tasks.
private func exceedsTaskLimit(_ payload: [UInt8]) -> Bool {
  switch JournalRecord(payload[...]) {
  case .task(let task)?: task.index > maxTasks
  case .accepted(let total, _)?: total > maxTasks
  case .taken(let first, let width, _)?: Int(first) * width > maxTasks
  default: false
  }
}

private func checkRecovery(_ tasks: [UInt8], _ results: [UInt8]) {
  let recovery = BatchRecovery(tasks: tasks, results: results, noteLimit: 10)
  require(recovery.committedEnd <= tasks.count, "a promise behind the log's end")

  let count = recovery.table.count
  let resultSeqs = recovery.seqs.filter { $0 > 0 }
  require(recovery.seqs.count == count && recovery.table.counts.total == count, "tasks without a place")
  require(Set(resultSeqs).count == resultSeqs.count, "one number for two results")
  require(resultSeqs.allSatisfy { $0 <= recovery.resultCount }, "a result behind the last one")
  require(recovery.table.counts.ended == resultSeqs.count, "a state that is no result's")
  require(recovery.notes.count <= 10 && recovery.lostTasks.allSatisfy { $0 < count }, "beyond the bounds")
  for index in recovery.sent.keys { require(recovery.seqs[Int(index)] == 0, "a task with a result is under way") }
  takeOver(recovery)
}

/// Hands the recovered batch to a scheduler, cancels it, and checks that every task ends with exactly one result.
private func takeOver(_ recovery: BatchRecovery) {
  guard let manifest = recovery.manifest else { return }
  let adoptedShards = recovery.sent.values.prefix(3).map {
    AdoptedShard(wireID: $0.shard, node: $0.node, indexes: Array(recovery.sent.keys))
  }
  var (table, ends) = recovery.takeOver(
    manifest.id, heldShards: Array(adoptedShards), hasReported: { $0.utf8.count % 2 == 0 })
  table.isOpen = recovery.isOpen
  table.losses = recovery.losses.map {
    NodeLossReport(
      batch: manifest.id, node: $0.node, life: $0.life, at: .zero, trialSize: Int($0.trialSize), indexes: $0.indexes,
      survivedSeconds: $0.survivedSeconds)
  }
  let total = table.count
  var results = finishedTaskCount(recovery) + ends.count
  var seen = Set(ends.map(\.index))
  require(seen.count == ends.count, "two results from the journal alone")
  var scheduler = Scheduler(seed: 1)
  var effects: [Scheduler.Effect] = []
  scheduler.handle(.batchAdded(manifest.id, table), at: .zero, into: &effects)
  scheduler.handle(.cancel(manifest.id), at: .zero, into: &effects)
  for name in Set(adoptedShards.map(\.node)) { scheduler.handle(.nodeGone(name: name), at: .zero, into: &effects) }
  var second = Instant.zero
  while results < total, second < .zero + .seconds(100) {
    for case .taskEnded(let end) in effects {
      require(seen.insert(end.index).inserted && recovery.seqs[end.index] == 0, "a second result of \(end.index)")
      results += 1
    }
    for case .attach(let shard, _) in effects {
      var more: [Scheduler.Effect] = []
      scheduler.handle(.shardEnded(shard.id, .broken), at: second, into: &more)
      for case .taskEnded(let end) in more {
        require(seen.insert(end.index).inserted, "a second result of \(end.index)")
        results += 1
      }
    }
    effects = []
    second = second + .seconds(1)
    scheduler.handle(.wake, at: second, into: &effects)
  }
  require(results == total, "\(results) results of \(total) tasks")
}

/// The number of tasks that have a result. `seqs` holds each task's result sequence number, or 0 if it has no result.
private func finishedTaskCount(_ recovery: BatchRecovery) -> Int { recovery.seqs.count { $0 > 0 } }
