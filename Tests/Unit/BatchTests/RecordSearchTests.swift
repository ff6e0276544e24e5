import Batch
import Clockwork
import Seeds
import Testing

@Suite struct RecordSearchTests {
  /// A pool's log, with a record of another kind after every third item.
  private struct Log {
    var bytes: [UInt8] = []
    var offsets = SparseIndex()
    var items: [[UInt8]] = []
    /// The byte range of each item's record.
    var ranges: [Range<Int>] = []

    init(sizes: [Int]) {
      var writer = RecordWriter()
      for (number, size) in sizes.enumerated() {
        let start = writer.bytes.count
        items.append(Array("\(number):".utf8) + [UInt8](repeating: UInt8(ascii: "I"), count: size))
        JournalRecord.item(number: UInt32(number), bytes: items[number][...]).write(into: &writer)
        offsets.add(number, at: start)
        ranges.append(start..<writer.bytes.count)
        if number % 3 == 0 { JournalRecord.itemsAccepted(total: number + 1, origin: []).write(into: &writer) }
      }
      bytes = writer.bytes
    }

    /// - Returns: the finished search, and the byte ranges that were read in each step.
    func search(
      _ wanted: [Int], byteLimit: Int = .max, from known: SparseIndex.Entry? = nil
    ) -> (search: RecordSearch, steps: [[Range<Int>]]) {
      let spans = offsets.spans(of: wanted, from: known, to: bytes.count)
      var search = RecordSearch(.item, wanted, in: spans, byteLimit: byteLimit)
      var steps: [[Range<Int>]] = []
      while case let ranges = search.nextRanges, !ranges.isEmpty {
        var read: [Range<Int>] = []
        let isReadable = search.search(ranges: ranges.count) {
          read.append(ranges[$0])
          return Array(bytes[ranges[$0]])
        }
        #expect(isReadable)
        steps.append(read)
      }
      return (search, steps)
    }

    /// The numbers of the items found. An item whose bytes differ from those written yields -1.
    func numbers(in search: RecordSearch) -> [Int] {
      search.records.compactMap { record in
        guard case .item(let number, let bytes) = record, bytes.elementsEqual(items[Int(number)]) else { return -1 }
        return Int(number)
      }
    }
  }

  @Test("scattered records are read in one step, without the log between them")
  func scattered() {
    let log = Log(sizes: Array(repeating: 100, count: 20_000))
    let wanted = Array(stride(from: 7, to: 20_000, by: 1_000))
    let (search, steps) = log.search(wanted)
    #expect(log.numbers(in: search) == wanted)
    #expect(steps.count == 1 && steps[0].count == wanted.count)
    #expect(search.byteCount < wanted.count * (RecordLimits.indexSpacing + 200))
  }

  @Test("consecutive records take few reads, and the next search begins where the previous one ended")
  func consecutive() {
    let log = Log(sizes: Array(repeating: 100, count: 5_000))
    let (first, steps) = log.search(Array(0..<4_000))
    #expect(log.numbers(in: first) == Array(0..<4_000))
    #expect(steps.joined().count == 2)
    let (second, later) = log.search([4_000], from: first.end)
    #expect(log.numbers(in: second) == [4_000])
    #expect(later[0][0].lowerBound == log.ranges[3_999].upperBound)
  }

  @Test("a record that is longer than a step is read in pieces, and only if it is wanted")
  func longRecord() {
    let log = Log(sizes: [10, 3 * RecordLimits.maxStepBytes, 10])
    let (all, steps) = log.search([0, 1, 2])
    #expect(log.numbers(in: all) == [0, 1, 2])
    #expect(steps.allSatisfy { $0.reduce(0) { $0 + $1.count } <= RecordLimits.maxStepBytes })
    let (short, few) = log.search([0, 2])
    #expect(log.numbers(in: short) == [0, 2])
    #expect(few.joined().count == 2)
  }

  @Test("the search ends with the record that exceeds its byte limit")
  func byteLimit() {
    let log = Log(sizes: Array(repeating: 1_000, count: 100))
    let (search, steps) = log.search([1, 2, 50, 99], byteLimit: 1_500)
    #expect(log.numbers(in: search) == [1, 2] && search.isTruncated)
    #expect(steps.joined().count == 1)
    #expect(!log.search([1, 2], byteLimit: 1_500).search.isTruncated)
    #expect(RecordSearch(.item, [0], in: [0..<100 << 20], byteLimit: 1_500).byteCount < 2 << 20)
  }

  @Test("an unreadable range fails the search, instead of its records being treated as lost")
  func unreadable() {
    var search = RecordSearch(.item, [0], in: [0..<100])
    let isReadable = search.search(ranges: 1) { _ in nil }
    #expect(!isReadable)
  }

  @Test("corruption loses exactly the records that it touches", arguments: Seeds.of(UInt64(0)..<40))
  func corruption(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    var log = Log(sizes: (0..<300).map { _ in .random(in: 0...400, using: &random) })
    var lost: Set<Int> = []
    for _ in 0..<12 {
      let number = Int.random(in: 0..<300, using: &random)
      guard lost.insert(number).inserted else { continue }
      // The marker, the checksum, the length, the kind, the number, or the first byte of the item.
      let offset = log.ranges[number].lowerBound + .random(in: 0..<18, using: &random)
      log.bytes[offset] ^= 1 << UInt8.random(in: 0..<8, using: &random)
    }
    let count = [5, 50, 600][Int(seed % 3)]
    let wanted = (0..<count).map { _ in Int.random(in: 0..<310, using: &random) }.sorted()
    let expected = Set(wanted).filter { $0 < 300 && !lost.contains($0) }.sorted()
    #expect(log.numbers(in: log.search(wanted).search) == expected)
  }
}
