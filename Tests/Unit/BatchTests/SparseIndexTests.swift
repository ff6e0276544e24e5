import Batch
import Clockwork
import Testing

@Suite struct SparseIndexTests {
  @Test("the index finds exactly the large records", arguments: UInt64(1)...5)
  func largeRecords(seed: UInt64) {
    var generator = SplitMix64(seed: seed)
    let large = 1 << 20
    let sizes = (0..<300).map { _ in [100, 100, 100, 3_000, 50_000, 3 * large].randomElement(using: &generator) ?? 0 }
    var index = SparseIndex()
    var length = 0
    for (number, size) in sizes.enumerated() {
      index.add(number, at: length)
      length += size
    }
    let end = SparseIndex.Entry(number: sizes.count, offset: length)
    for first in sizes.indices {
      let expected = sizes[first...].firstIndex { $0 > large }
      let found = index.firstRecord(largerThan: large, from: first, within: length, end: end)
      #expect(found?.number == expected)
      if let found { #expect((3 * large...3 * large + RecordLimits.indexSpacing).contains(found.bytes)) }
      let near = index.firstRecord(largerThan: large, from: first, within: 0, end: end)
      #expect((near?.number == first) == (expected == first))
    }
  }
}
