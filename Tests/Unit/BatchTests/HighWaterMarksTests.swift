import Batch
import Clockwork
import Testing

@Suite struct HighWaterMarksTests {
  private static func id(_ time: Int64) -> UUIDv7 { UUIDv7(at: Timestamp(milliseconds: time), random: 0, 0) }

  private static func length(_ owner: Int64, _ kind: LogID.Kind, _ length: Int) -> HighWaterMarks.Mark {
    .length(LogID(id(owner), kind), length)
  }

  private static func marks(_ list: [HighWaterMarks.Mark]) -> HighWaterMarks {
    HighWaterMarks(list.flatMap(\.line.utf8))
  }

  /// Batch 1 has ended, 2 runs, and 3 is deleted. Pool 4 is in use.
  private static let history: [HighWaterMarks.Mark] = [
    .horizon(id(0)), length(1, .tasks, 10), length(1, .ended, 5), length(2, .tasks, 10), length(2, .results, 20),
    length(3, .tasks, 10),
    .deleted(id(3)), length(4, .items, 10), length(4, .uses, 20), .indispensable(id(1), true),
  ]

  @Test(
    "files fall short if they could send something again, also after a compaction",
    arguments: [
      ([length(2, .tasks, 10), length(2, .results, 20)], false),
      ([length(2, .tasks, 11), length(2, .results, 21)], false),
      ([length(2, .tasks, 10), length(2, .results, 19)], true),
      ([length(2, .tasks, 9), length(2, .results, 20)], true),
      ([length(2, .tasks, 10)], true),
      ([length(2, .tasks, 10), length(2, .ended, 1)], false),
      ([length(2, .results, 1)], false),
      ([length(1, .tasks, 10)], true),
      ([length(3, .tasks, 10)], true),
      ([length(4, .items, 10), length(4, .uses, 19)], true),
      ([length(5, .tasks, 1)], false),
      ([.indispensable(id(1), false)], true),
      ([], false),
    ])
  func shortfall(found: [HighWaterMarks.Mark], isShort: Bool) {
    var stored = Self.marks(Self.history)
    let found = Self.marks([.indispensable(Self.id(1), true)] + found)
    #expect((stored.shortfall(of: found) != nil) == isShort)
    stored.compact()
    #expect((HighWaterMarks(stored.bytes).shortfall(of: found) != nil) == isShort)
  }

  @Test("marks that a power failure has cut off anywhere cause no doubt")
  func lostTail() {
    let bytes = Self.history.flatMap(\.line.utf8)
    for end in 0...bytes.count {
      let stored = HighWaterMarks(bytes[..<end] + [0, 0] + Array(Self.length(2, .results, 99).line.utf8))
      #expect(stored.shortfall(of: Self.marks(Self.history)) == nil)
    }
  }

  @Test("only a change that lets the files fall short needs a sync")
  func changes() {
    var marks = Self.marks([.horizon(Self.id(5))])
    let steps = [
      Self.length(6, .tasks, 0), Self.length(6, .tasks, 10), Self.length(6, .tasks, 4), Self.length(4, .tasks, 0),
      Self.length(4, .tasks, 10), Self.length(3, .ended, 10), .deleted(Self.id(3)),
    ]
    #expect(
      steps.map { marks.apply($0) } == [.unchanged, .raised, .lowered, .lowered, .raised, .unchanged, .unchanged])
    let kinds = [true, true, false, false].map { marks.apply(.indispensable(Self.id(6), $0)) }
    #expect(kinds == [.raised, .unchanged, .lowered, .unchanged])
  }

  @Test("a compaction bounds the marks, and invents no horizon")
  func bounded() {
    var marks = Self.marks((2...1_000).flatMap { [Self.length($0, .tasks, 10), Self.length($0, .ended, 5)] })
    marks.compact()
    #expect(marks.bytes.isEmpty && marks.shortfall(of: Self.marks([Self.length(1, .tasks, 10)])) == nil)
    marks = HighWaterMarks(indispensable: Set((1...2_000).map(Self.id)))
    marks.compact()
    #expect(marks.indispensable == Set((1_001...2_000).map(Self.id)))
  }
}
