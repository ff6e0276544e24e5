import Batch
import Clockwork
import Loop
import Optimized
import Testing

@testable import Coordinator

/// The conformance checks that every storage engine of the journal must pass. `CoordinatorTests` runs them on the
/// memory and file engines, and `DatabaseTests` runs them on PostgreSQL.
enum EngineRule: CaseIterable, Sendable {
  case reads, truncation, drops, order, cumulativeCommits, smallWriteDuringLarge, readTransforms

  static let batch = UUIDv7("0197a000-0000-7000-8000-000000000001")!
  static let log = LogID(batch, .results)

  /// Must be called on the engine's event loop, with an engine that has no logs yet.
  func check(_ engine: TestEngine) async throws {
    switch self {
    case .reads: await checkReads(engine)
    case .truncation: await checkTruncation(engine)
    case .drops: await checkDrops(engine)
    case .order: await checkOrder(engine)
    case .cumulativeCommits: await checkCumulativeCommits(engine)
    case .smallWriteDuringLarge: await checkSmallWriteDuringLarge(engine)
    case .readTransforms: try await checkReadTransforms(engine)
    }
  }

  private func checkReads(_ engine: TestEngine) async {
    engine.engine.create(Self.log)
    var bytes: [UInt8] = []
    for round in 0..<40 {
      let record = [UInt8](count: 30_000) { $0 * 31 + round }
      #expect(engine.engine.append(record, to: Self.log) == bytes.count)
      bytes += record
      #expect(engine.engine.end(of: Self.log) == bytes.count)
      if round % 3 == 0 { await engine.makeDurable(Self.log) }
      for (offset, count) in [(0, 100), (bytes.count - 10, 100), (bytes.count / 2, 70_000), (0, bytes.count)] {
        let expected = Array(bytes[offset..<min(offset + count, bytes.count)])
        #expect(await engine.read(Self.log, from: offset, count: count) == expected, "\(round) \(offset)")
      }
    }
    #expect(await engine.read(Self.log, from: bytes.count, count: 10) == [])
    #expect(engine.engine.byteCount == bytes.count)
  }

  private func checkTruncation(_ engine: TestEngine) async {
    engine.engine.create(Self.log)
    engine.engine.append([1, 2, 3, 4, 5, 6], to: Self.log)
    await engine.makeDurable(Self.log)
    engine.engine.append([7, 8], to: Self.log)
    engine.engine.truncate(Self.log, at: 4) {}
    #expect(engine.engine.append([9], to: Self.log) == 4)
    await engine.makeDurable(Self.log)
    #expect(await engine.read(Self.log, from: 0, count: 100) == [1, 2, 3, 4, 9])
    #expect(engine.engine.pendingBytes == 0 && engine.engine.byteCount == 5)
  }

  private func checkDrops(_ engine: TestEngine) async {
    for kind in LogID.Kind.allCases {
      let log = LogID(Self.batch, kind)
      engine.engine.create(log)
      engine.engine.append(Array(repeating: 1, count: 1_000), to: log)
    }
    let callbacks = Notifications()
    engine.engine.makeDurable(Self.log) { callbacks.count += 1 }
    engine.engine.drop(Self.batch) {}
    #expect(callbacks.count == 1 && engine.engine.byteCount == 0)
    #expect(await engine.read(Self.log, from: 0, count: 10) == nil)
    engine.engine.create(Self.log)
    #expect(engine.engine.end(of: Self.log) == 0)
  }

  /// Durability callbacks run in the order in which they were requested.
  private func checkOrder(_ engine: TestEngine) async {
    engine.engine.create(Self.log)
    let callbacks = Notifications()
    for number in 0..<20 {
      engine.engine.append([UInt8(number)], to: Self.log)
      engine.engine.makeDurable(Self.log) {
        #expect(callbacks.count == number)
        callbacks.count += 1
      }
    }
    await engine.makeDurable(Self.log)
    #expect(callbacks.count == 20)
  }

  /// Of the commits that one write completes, only the last is reported. Other callbacks are not affected.
  private func checkCumulativeCommits(_ engine: TestEngine) async {
    let log = LogID(Self.batch, .tasks)
    engine.engine.create(log)
    var reported: [Int] = []
    for number in 0..<4 {
      engine.engine.append([UInt8(number)], to: log)
      let complete = number == 1 ? engine.engine.makeDurable : engine.engine.makeDurableCumulatively
      complete(log) { reported.append(number) }
    }
    await withUnsafeContinuation { continuation in engine.engine.makeDurableCumulatively(log) { continuation.resume() }
    }
    #expect(reported == [1])
  }

  /// A small write to one log becomes durable without waiting for a large write to another log.
  private func checkSmallWriteDuringLarge(_ engine: TestEngine) async {
    let other = LogID(UUIDv7("0197a000-0000-7000-8000-000000000002")!, .results)
    for log in [Self.log, other] { engine.engine.create(log) }
    let large = [UInt8](count: 24 << 20) { _ in 1 }
    engine.engine.append(large, to: Self.log)
    let callbacks = Notifications()
    engine.engine.makeDurable(Self.log) { callbacks.count += 1 }
    engine.engine.append([2], to: other)
    await engine.makeDurable(other)
    // The memory engine completes every write immediately.
    #expect(callbacks.count == (engine.engine is MemoryEngine ? 1 : 0))
    await engine.makeDurable(Self.log)
    #expect(callbacks.count == 1 && engine.engine.pendingBytes == 0)
    #expect(await engine.read(Self.log, from: 0, count: large.count) == large)
  }

  /// The transform of a large read runs off the event loop, and reads still complete in order.
  private func checkReadTransforms(_ engine: TestEngine) async throws {
    engine.engine.create(Self.log)
    engine.engine.append(Array(repeating: 1, count: 100_000), to: Self.log)
    let callbacks = Notifications()
    let loop = engine.loop
    engine.engine.read(Self.log, from: 0, count: 100_000, transform: { _ in loop.isCurrent }) { wasOnLoop in
      #expect(!wasOnLoop && callbacks.count == 0)
      callbacks.count += 1
    }
    engine.engine.read(Self.log, from: 0, count: 1, transform: { $0?.count }) { count in
      #expect(count == 1 && callbacks.count == 1)
      callbacks.count += 1
    }
    try await engine.until { callbacks.count == 2 }
  }
}
