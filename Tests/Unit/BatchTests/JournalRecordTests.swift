import Clockwork
import JSON
import Messages
import Testing

@testable import Batch

/// Tests the encoding of journal records, and how a scan handles corrupt records.
@Suite struct JournalRecordTests {
  static let samples: [JournalRecord] = [
    .lane(
      number: 1,
      .init(NodeConstraint(type: "http"), priority: -3, key: TaskKey("k".utf8), limit: TaskLimit(ratePerSecond: 2.5))),
    .lane(number: 2, .init(NodeConstraint(type: ""), priority: 100, key: nil, limit: TaskLimit(concurrency: 7))),
    .lane(
      number: 3,
      .init(
        NodeConstraint(type: "http", tags: [NodeTag(name: "disk", value: ""), NodeTag(name: "zone", value: "eu")]),
        host: HostAddress(key: TaskKey(hash: .max), port: .max), delay: 1, deadline: .max)),
    .lane(
      number: 4, .init(NodeConstraint(type: "http"), key: TaskKey(hash: 1), limit: TaskLimit(isAuto: true), host: 1)),
    .lane(
      number: 5,
      .init(NodeConstraint(type: "http"), limit: TaskLimit(concurrency: 2, isAuto: true, outageTimeout: .seconds(9)))),
    .paused(index: 7, until: -1), .paced(index: 7, until: 5, interval: .max),
    .task(.init(index: 9, lane: 3, attempts: 1, isRepeatable: false, followsType: true, id: [], bytes: [0x7b, 0x7d])),
    .task(
      .init(index: 7, lane: 1, attempts: 3, isRepeatable: false, id: Array("\"a\"".utf8)[...], bytes: [0x7b, 0x7d])),
    .accepted(total: 8, manifest: Array("{}".utf8)[...]), .closed,
    .node(number: 3, name: "n3"),
    .result(
      .init(
        seq: 1, index: 7, status: .error, node: 3, attempts: 2, durationMicroseconds: 1 << 40, line: [0x7b, 0x7d, 0x0a])
    ),
    .result(.init(seq: 2, index: 6, status: .unknown, node: nil, attempts: 0, durationMicroseconds: 0, line: [0x0a])),
    .attempt(index: 5, attempts: 1, detail: Array("{}".utf8)[...]),
    .sent(shard: UUIDv7("0197a000-0000-7000-8000-000000000001")!, node: "n3", indexes: [1, 2, .max]),
    .sent(shard: UUIDv7("0197a000-0000-7000-8000-000000000001")!, node: "n3", indexes: [1], history: .max),
    .returned(indexes: [9]), .cancelled, .suspended(false), .suspended(true, reason: "denied"),
    .lost(.init(node: "n3", life: .max, at: -1, trialSize: 64, indexes: [0, .max])),
    .lost(.init(node: "n3", life: 1, at: 2, trialSize: 0, indexes: [7], survivedSeconds: 20)),
    .ended(Array("{}".utf8)[...]),
    .called(Array("{}".utf8)[...]), .gone, .read,
  ]

  @Test("every record reads back as it was written")
  func roundTrip() {
    for record in Self.samples {
      var writer = RecordWriter()
      record.write(into: &writer)
      var found: [String] = []
      var scanner = RecordScanner()
      _ = scanner.feed(writer.bytes) {
        found.append(Self.text($1)); return true
      }
      #expect(found == [Self.text(of: record)])
      #expect(scanner.finish { _, _ in true } == writer.bytes.count)
    }
  }

  @Test(
    "a stored rate is clamped to the range that the API accepts",
    arguments: [(2.5, 2.5), (1e-5, 1e-5), (1e300, 1e6), (.infinity, 1e6), (1e-300, 1e-5), (-1, 1e-5), (.nan, 1e-5)]
      as [(Double, Double)])
  func rates(stored: Double, read: Double) {
    var writer = RecordWriter()
    let traits = TaskTraits(NodeConstraint(type: "http"), limit: TaskLimit(ratePerSecond: stored))
    JournalRecord.lane(number: 1, traits).write(into: &writer)
    guard case .lane(_, let found)? = JournalRecord(writer.bytes[RecordFrame.headerBytes...]) else {
      Issue.record("the record is not read")
      return
    }
    #expect(found.limit?.ratePerSecond == read)
  }

  @Test("a log can be read in chunks of any size")
  func pieces() {
    let (bytes, offsets) = Self.log()
    for size in [1, 2, 11, 12, 13, 64, bytes.count] {
      var scanner = RecordScanner()
      var found: [Int] = []
      for start in stride(from: 0, to: bytes.count, by: size) {
        _ = scanner.feed(Array(bytes[start..<min(start + size, bytes.count)])) { offset, _ in
          found.append(offset)
          return true
        }
      }
      #expect(
        scanner.finish { offset, _ in
          found.append(offset); return true
        } == bytes.count)
      #expect(found == offsets && scanner.corruptRanges.isEmpty)
    }
  }

  @Test("a log that is truncated at any byte ends after its last complete record")
  func torn() {
    let (bytes, offsets) = Self.log()
    for count in 0..<bytes.count {
      let (found, end, scanner) = Self.scan(Array(bytes[..<count]))
      let completeEnd = offsets.last { $0 <= count } ?? 0
      let expected = offsets.filter { $0 < completeEnd }
      #expect(found == expected && end == completeEnd && scanner.corruptRanges.isEmpty, "\(count) bytes")
    }
  }

  @Test("a flipped bit loses only its own record and is reported, even in the last record")
  func flipped() {
    let (bytes, offsets) = Self.log()
    let ends = offsets.dropFirst() + [bytes.count]
    for byteOffset in bytes.indices {
      var corrupted = bytes
      corrupted[byteOffset] ^= 1 << UInt8(byteOffset % 8)
      let (found, end, scanner) = Self.scan(corrupted)
      let hit = offsets.lastIndex { $0 <= byteOffset }!
      #expect(found == offsets.enumerated().filter { $0.offset != hit }.map(\.element), "byte \(byteOffset)")
      let length = ends[ends.startIndex + hit] - offsets[hit]
      #expect(scanner.corruptRanges == [.init(offset: offsets[hit], bytes: length)] && end == bytes.count)
      #expect(scanner.corruptionEnd == offsets[hit] + length)
    }
  }

  @Test("decoding a truncated or invalid payload never traps")
  func shortPayloads() {
    for record in Self.samples {
      var writer = RecordWriter()
      record.write(into: &writer)
      let payload = writer.bytes[RecordFrame.headerBytes...]
      for count in 0..<payload.count {
        // Some truncated payloads are valid records with shorter content. Decoding must never trap.
        _ = JournalRecord(payload.prefix(count))
      }
    }
    #expect(JournalRecord([]) == nil && JournalRecord([200]) == nil)
    #expect(JournalRecord([17, 0, 0, 0, 0, 0, 0, 0, 0, 2]) == nil, "a result that is still running")
    #expect(JournalRecord([20, 0xff, 0xff, 0xff, 0xff]) == nil, "more indexes than bytes")
  }

  private static func log() -> (bytes: [UInt8], offsets: [Int]) {
    var writer = RecordWriter()
    var offsets: [Int] = []
    for record in samples {
      offsets.append(writer.bytes.count)
      record.write(into: &writer)
    }
    return (writer.bytes, offsets)
  }

  private static func scan(_ bytes: [UInt8]) -> (found: [Int], end: Int, RecordScanner) {
    var scanner = RecordScanner()
    var found: [Int] = []
    _ = scanner.feed(bytes) { offset, _ in
      found.append(offset); return true
    }
    let end = scanner.finish { offset, _ in
      found.append(offset); return true
    }
    return (found, end, scanner)
  }

  private static func text(of record: JournalRecord) -> String {
    // Compares encoded bytes, because equal slices may have different start indexes.
    var writer = RecordWriter()
    record.write(into: &writer)
    return "\(Array(writer.bytes[RecordFrame.headerBytes...]))"
  }

  private static func text(_ payload: ArraySlice<UInt8>) -> String {
    JournalRecord(payload).map(text(of:)) ?? "no record: \(Array(payload))"
  }
}
