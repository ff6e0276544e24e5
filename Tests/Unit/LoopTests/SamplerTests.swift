import Dispatch
import Testing

@testable import Loop

@Suite(.timeLimit(.minutes(1))) struct SamplerTests {
  @Test("a hung measurement does not block readers; the last value expires, and sampling resumes when it returns")
  func hang() async throws {
    let gate = DispatchSemaphore(value: 0)
    let hangs = Lock(false)
    let sampler = Sampler("test", every: .milliseconds(20), state: 0) { count in
      if hangs.withLock({ $0 }) { gate.wait() }
      count += 1
      return count
    }
    func wait(until holds: (Int?) -> Bool) async throws {
      while !holds(sampler.latest) { try await Task.sleep(for: .milliseconds(2)) }
    }
    try await wait { $0 ?? 0 >= 2 }
    hangs.withLock { $0 = true }
    try await wait { $0 == nil }
    hangs.withLock { $0 = false }
    gate.signal()
    try await wait { $0 ?? 0 >= 3 }
  }

  @Test("the thread ends when the sampler is released")
  func release() async {
    final class Witness: Sendable {
      let released: AsyncStream<Void>.Continuation
      init(_ released: AsyncStream<Void>.Continuation) { self.released = released }
      deinit { released.yield() }
    }
    let (events, released) = AsyncStream.makeStream(of: Void.self)
    _ = Sampler("test", every: .milliseconds(1), state: Witness(released)) { _ in 1 }
    #expect(await events.first { true } != nil)
  }
}
