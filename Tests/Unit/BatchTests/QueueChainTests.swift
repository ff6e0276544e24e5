import Clockwork
import Testing

@testable import Batch

@Suite("A queue's chain of segments") struct QueueChainTests {
  @Test("with hold, each result is read once, and storage stays bounded", arguments: 1...20 as ClosedRange<UInt64>)
  func held(seed: UInt64) throws {
    var world = QueueWorld(seed: seed, holds: true)
    try world.run()
    #expect(world.read == world.produced && world.lost.isEmpty && world.expirations == 0)
    #expect(world.segments.count > 20 && world.chain.segments.map(\.number) == world.open)
  }

  @Test("without hold, a lagging consumer that acknowledges loses nothing", arguments: 1...20 as ClosedRange<UInt64>)
  func acknowledged(seed: UInt64) throws {
    var world = QueueWorld(seed: seed, holds: false)
    try world.run()
    #expect(world.read == world.produced && world.expirations == 0 && world.segments.count(where: \.isDeleted) > 20)
  }

  @Test(
    "without a cursor, no result is read twice, and none is lost silently", arguments: 1...20 as ClosedRange<UInt64>)
  func unheld(seed: UInt64) throws {
    var world = QueueWorld(seed: seed, holds: false, acknowledges: false)
    try world.run()
    #expect(world.read.union(world.lost) == world.produced && world.expirations > 0)
  }

  @Test("a cursor that is ahead of a restored chain, or from another queue, can neither read nor acknowledge")
  func foreign() throws {
    func chain(queue: Int = 1, _ segments: [(id: Int, results: Int, isFinished: Bool)]) -> QueueChain {
      var chain = QueueChain(
        id: QueueWorld.id(queue), holdsResults: true, limits: .init(storageBytes: 1 << 20), generation: 1)
      for (number, segment) in zip(1..., segments) {
        chain.insert(QueueWorld.id(segment.id), number: number)
        chain.publish(number, results: segment.results)
        if segment.isFinished { chain.finish(number, .init(counts: TaskCounts(), isCancelled: false, bytes: 1)) }
      }
      return chain
    }
    let original = chain([(1, 5, true), (2, 5, false)])
    var cursor = original.oldestCursor
    while let read = try original.nextRead(&cursor) {
      original.advance(&cursor, in: read, through: read.through, line: [])
    }
    let others = [
      chain(queue: 9, [(1, 5, true), (2, 5, false)]), chain([(1, 5, true)]), chain([(1, 5, true), (2, 4, false)]),
      chain([(1, 5, true), (7, 5, false)]), chain([(1, 3, false), (2, 5, false)]),
    ]
    for var other in others {
      #expect(throws: QueueChain.CursorError.foreign) { try other.nextRead(&cursor) }
      #expect(throws: QueueChain.CursorError.foreign) { try other.acknowledge(cursor, as: "c", at: 0) }
      #expect(other.release(upTo: 9, at: 1 << 40).isEmpty)
    }
    let text = cursor.text
    #expect((0..<text.count).allSatisfy { QueueCursor(String(text.prefix($0))) == nil })
  }
}

/// Simulates a queue's storage, producer and consumer, independently of how the chain works. A queue is a chain of
/// segments (batches). With hold, a segment is kept until the consumer acknowledges its results.
private struct QueueWorld {
  struct Segment {
    var tasks = 0
    var results = 0
    var isClosed = false
    var isFinished = false
    var isDeleted = false
    let kind: SegmentKind
    /// One task of the segment is delayed until this time.
    let delayedUntil: Int64
  }

  /// A segment's number, and a `seq`.
  typealias Result = SIMD2<Int>

  private(set) var chain: QueueChain
  /// Segment number `n` is at index `n - 1`.
  private(set) var segments: [Segment] = []
  private(set) var produced = Set<Result>()
  private(set) var read = Set<Result>()
  private(set) var lost = Set<Result>()
  private(set) var expirations = 0
  private var limits = QueueChain.Limits(storageBytes: 400)
  private let acknowledges: Bool
  /// The chain's cursors as the journal stores them.
  private var settings = QueueSettings()
  private var random: SplitMix64
  private var now: Int64 = 0
  private var cursor: QueueCursor
  /// The numbers of the released segments, which retention may delete.
  private var released: [Int] = []
  /// The number of results that were deleted unread since the consumer last got an `expired` error.
  private var unreported = 0

  static func id(_ number: Int) -> UUIDv7 { UUIDv7(at: Timestamp(milliseconds: 1), random: 0, UInt64(number) << 2) }

  private static func line(_ segment: UUIDv7, _ seq: Int) -> ArraySlice<UInt8> {
    Array("\(segment.text) \(seq)".utf8)[...]
  }

  init(seed: UInt64, holds: Bool, acknowledges: Bool = true) {
    self.acknowledges = acknowledges
    limits.maxSegmentTasks = 5
    limits.maxUnfinishedSegments = 4
    random = SplitMix64(seed: seed)
    chain = QueueChain(id: Self.id(1), holdsResults: holds, limits: limits, generation: 0)
    cursor = chain.oldestCursor
    rotate(.ordinary)
  }

  var open: [Int] { (1...segments.count).filter { !segments[$0 - 1].isClosed } }
  private var undeleted: [Int] { (1...segments.count).filter { !segments[$0 - 1].isDeleted } }

  mutating func run() throws {
    if !chain.holdsResults { try acknowledge() }
    for _ in 0..<1_500 {
      now += 1
      switch roll(40) {
      case 0..<8: add()
      case 8..<28: complete()
      // Without hold, the consumer lags, so that retention deletes results before they are read.
      case 28..<39: if chain.holdsResults || now % 200 < 120 { try consume(upTo: 1 + roll(8)) }
      default: restart()
      }
      release()
    }
    now += 1_000
    while segments.contains(where: { $0.results < $0.tasks || $0.isClosed && !$0.isFinished }) { complete() }
    for _ in 0..<2 { try consume(upTo: .max) }
    release()
    #expect(unreported == 0)
  }

  private mutating func roll(_ sides: Int) -> Int { Int.random(in: 0..<sides, using: &random) }

  private func head(_ kind: SegmentKind) -> Int? { segments.lastIndex { $0.kind == kind } }

  private mutating func rotate(_ kind: SegmentKind) {
    if let index = head(kind) { segments[index].isClosed = true }
    let isDelayed = kind == .delayed || roll(5) == 0
    segments.append(Segment(kind: kind, delayedUntil: isDelayed ? now + 150 : 0))
    chain.insert(Self.id(segments.count), number: segments.count, kind: kind)
  }

  /// Adds tasks to the queue. Each task counts as one byte.
  private mutating func add() {
    let heads = PerKind { kind in
      head(kind).map { segments[$0] }.map {
        QueueRotation.Head(tasks: $0.tasks, results: $0.results, bytes: $0.tasks, age: 0, isPaused: false)
      }
    }
    var kind: SegmentKind = roll(8) == 0 ? .delayed : .ordinary
    switch chain.rotation(of: heads).step(for: kind) {
    case .refuse: return
    case .add(let chosen): kind = chosen
    case .create(let chosen):
      kind = chosen
      rotate(kind)
    }
    let unfinished = segments.filter { !$0.isFinished }
    #expect(unfinished.count <= 4)
    guard let index = head(kind),
      !chain.exceedsUnacknowledgedLimit(unfinishedBytes: unfinished.reduce(0) { $0 + $1.tasks })
    else {
      return
    }
    segments[index].tasks += 1 + roll(4)
    let unread = undeleted.reduce(0) { $0 + segments[$1 - 1].tasks } - read.count { !segments[$0.x - 1].isDeleted }
    #expect(!chain.holdsResults || unread <= 400 / 4 + 4)
  }

  private mutating func complete() {
    let number = chain.unfinished[roll(chain.unfinished.count)]
    let segment = segments[number - 1]
    if segment.results < segment.tasks - (now < segment.delayedUntil ? 1 : 0) {
      segments[number - 1].results += 1
      produced.insert([number, segment.results + 1])
    } else if segment.isClosed, segment.results == segment.tasks {
      segments[number - 1].isFinished = true
    }
    report(number)
  }

  private mutating func report(_ number: Int) {
    let segment = segments[number - 1]
    chain.publish(number, results: segment.results)
    if segment.isFinished {
      chain.finish(number, .init(counts: TaskCounts(), isCancelled: false, bytes: segment.tasks))
    }
  }

  private mutating func restart() {
    chain = QueueChain(id: Self.id(1), holdsResults: chain.holdsResults, limits: limits, generation: UInt32(now))
    released = []
    for number in undeleted.shuffled(using: &random) {
      chain.insert(Self.id(number), number: number, kind: segments[number - 1].kind)
      report(number)
    }
    chain.restore(settings.cursors)
  }

  private mutating func acknowledge() throws {
    guard acknowledges else { return }
    try chain.acknowledge(cursor, as: "consumer", at: now)
    #expect(chain.unreadCounts.map(\.unread) == [produced.count - read.count])
    settings.merge(settings.change(storing: chain.cursors))
  }

  private mutating func consume(upTo count: Int) throws {
    var left = count
    let (marks, verified) = chain.verification(of: cursor)
    #expect(marks.allSatisfy { $0.matches(Self.line($0.segment, $0.seq)) && !$0.matches(Self.line($0.segment, 0)) })
    #expect(chain.verification(of: verified).marks.isEmpty)
    cursor = verified
    do throws(QueueChain.CursorError) {
      while left > 0, let next = try chain.nextRead(&cursor) {
        let last = next.after + min(left, next.through - next.after)
        for seq in next.after + 1...last { #expect(read.insert([Int(next.segment.low & 0xffff), seq]).inserted) }
        left -= last - next.after
        chain.advance(&cursor, in: next, through: last, line: Self.line(next.segment, last))
      }
      #expect(unreported == 0, "a page has skipped deleted results")
      if left > 0 { #expect(read.union(lost) == produced, "a result is held up") }
    } catch {
      guard case .expired(let resume) = error else { throw error }
      cursor = resume
      expirations = expirations + 1
      unreported = 0
    }
    #expect(QueueCursor(cursor.text) == cursor && cursor.positions.count <= 5)
    // Some acknowledgements are lost.
    if count == .max || roll(4) > 0 { try acknowledge() }
  }

  private mutating func release() {
    released += chain.release(upTo: .max, at: now).map { Int($0.low & 0xffff) }
    let due = chain.holdsResults || roll(10) == 0 ? exchange(&released, with: []) : []
    for number in due {
      let successor = segments[number...].first { $0.kind == segments[number - 1].kind }
      #expect(segments[number - 1].isFinished && successor != nil)
      let unread = produced.filter { $0.x == number }.subtracting(read)
      lost = lost.union(unread)
      unreported = unreported + unread.count
      segments[number - 1].isDeleted = true
      chain.remove(number)
    }
    let finished = undeleted.filter { segments[$0 - 1].isFinished }
    #expect(chain.finished.bytes == finished.reduce(0) { $0 + segments[$1 - 1].tasks })
  }
}
