import Testing

@testable import Batch

@Suite("Which segment of a queue receives added tasks") struct QueueRotationTests {
  private typealias Head = QueueRotation.Head

  private func head(
    tasks: Int = 99_999, results: Int = 0, bytes: Int = (64 << 20) - 1, age: Int64 = 86_399_999, isPaused: Bool = false
  ) -> Head {
    Head(tasks: tasks, results: results, bytes: bytes, age: age, isPaused: isPaused)
  }

  private func rotation(_ ordinary: Head?, _ delayed: Head?, unfinished: Int = 99) -> QueueRotation {
    let heads = PerKind { $0 == .ordinary ? ordinary : delayed }
    return QueueRotation(heads, unfinishedSegments: unfinished, limits: .init(storageBytes: 20 << 30))
  }

  @Test("a segment rotates by task count, bytes or age, but not while it is paused", arguments: SegmentKind.allCases)
  func limits(kind: SegmentKind) {
    func step(_ own: Head, unfinished: Int = 99) -> QueueRotation.Step {
      let (ordinary, delayed) = kind == .ordinary ? (own, head()) : (head(), own)
      return rotation(ordinary, delayed, unfinished: unfinished).step(for: kind)
    }
    for full in [head(tasks: 100_000), head(bytes: 64 << 20), head(age: 86_400_000)] {
      #expect([step(full), step(full, unfinished: 100)] == [.create(kind), .refuse])
    }
    #expect(step(head()) == .add(to: kind) && step(head(), unfinished: 100) == .add(to: kind))
    #expect(step(head(tasks: 100_000, isPaused: true)) == .add(to: kind))
  }

  @Test("a segment of each kind is created on demand, and the other kind's segment is used while none may be created")
  func onDemand() {
    #expect(rotation(head(), nil).step(for: .delayed) == .create(.delayed))
    #expect(rotation(head(), nil).kindDueForRotation(isPinned: false) == nil)
    #expect(rotation(head(isPaused: true), nil).step(for: .delayed) == .add(to: .ordinary))
    #expect(rotation(head(), nil, unfinished: 100).step(for: .delayed) == .add(to: .ordinary))
    #expect(rotation(head(isPaused: true), head(tasks: 100_000)).step(for: .delayed) == .add(to: .delayed))
    // A coordinator of an earlier release has closed the ordinary segment.
    #expect(rotation(nil, head()).kindDueForRotation(isPinned: false) == .ordinary)
    #expect(rotation(nil, head(isPaused: true)).kindDueForRotation(isPinned: false) == nil)
    #expect(rotation(nil, head(isPaused: true)).step(for: .ordinary) == .add(to: .delayed))
    #expect(rotation(nil, nil, unfinished: 100).step(for: .delayed) == .refuse)
  }

  @Test("a segment rotates even when no tasks are added, if that allows it to be freed")
  func due() {
    let empty = head(tasks: 0, age: 86_400_000)
    let idle = head(tasks: 9, results: 9, bytes: 8 << 20)
    #expect(rotation(empty, head(age: 86_400_000)).kindDueForRotation(isPinned: false) == .delayed)
    #expect(rotation(empty, empty).kindDueForRotation(isPinned: true) == nil)
    #expect([true, false].map(rotation(idle, head()).kindDueForRotation) == [.ordinary, nil])
    #expect(rotation(head(tasks: 9, results: 9, bytes: 1 << 20), head()).kindDueForRotation(isPinned: true) == nil)
  }

  @Test("added tasks go to the delayed segment only if all of them are delayed by at least ten minutes")
  func kinds() throws {
    func kind(_ delays: Double...) throws -> SegmentKind {
      let tasks = try delays.map { try TaskSpec(parsing: Array(#"{"task":"echo","delay_s":\#($0)}"#.utf8)[...]) }
      return SegmentKind(for: TaskOffer(tasks))
    }
    #expect(
      try [kind(600, 86_400), kind(599), kind(600, 0), kind(0, 600)] == [.delayed, .ordinary, .ordinary, .ordinary])
  }
}
