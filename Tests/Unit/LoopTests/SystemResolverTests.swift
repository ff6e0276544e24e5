import Clockwork
import Glibc
import Testing

@testable import Loop

@Suite("The getaddrinfo thread pool") struct SystemResolverTests {
  /// A fake `getaddrinfo` that blocks until the gate is opened, and counts the threads that are blocked in it.
  private final class Gate: Sendable {
    struct State {
      var isOpen = false
      var standing = 0
      var most = 0
    }

    let state = Lock(State())

    func lookUp(_ host: String, _ port: UInt16) -> Result<[SocketAddress], LoopError> {
      state.withLock {
        $0.standing += 1
        $0.most = max($0.most, $0.standing)
      }
      while !state.withLock(\.isOpen) { usleep(200) }
      state.withLock { $0.standing -= 1 }
      let number = UInt8(truncatingIfNeeded: Int(host.dropFirst(5)) ?? 0)
      return host == "host-13"
        ? .failure(LoopError(.unresolved, "resolve \(host)"))
        : .success([
          SocketAddress(ipBytes: [10, 0, 0, number], port: port)!
        ])
    }
  }

  @Test("ten thousand concurrent lookups use a bounded number of threads, and each gets its own result")
  func many() async throws {
    let loop = try EventLoop.start(name: "resolver-test")
    defer { loop.stop() }
    let gate = Gate()
    let resolver = SystemResolver { gate.lookUp($0, 1) }
    let lookups = (0..<10_000).map { number in
      loop.spawn { () async -> UInt8? in
        try? await resolver.resolve(host: "host-\(number)", on: loop).first?.ipBytes[3]
      }
    }
    while gate.state.withLock({ $0.standing < LoopLimits.maxResolverThreads }) { await loop.spawn {}.value }
    gate.state.withLock { $0.isOpen = true }
    for (number, lookup) in lookups.enumerated() {
      #expect(await lookup.value == (number == 13 ? nil : UInt8(truncatingIfNeeded: number)))
    }
    #expect(gate.state.withLock(\.most) == LoopLimits.maxResolverThreads)
  }

  @Test("a blocked lookup fails with a timeout error, and later lookups still succeed")
  func timeout() async throws {
    let loop = try EventLoop.start(name: "resolver-test")
    defer { loop.stop() }
    let gate = Gate()
    let resolver = SystemResolver { gate.lookUp($0, 1) }
    do throws(LoopError) {
      _ = try await resolver.resolve(host: "host-1", on: loop, timeout: .milliseconds(20))
      Issue.record("the gate is closed")
    } catch {
      #expect(error.code == .timeout && error.context.contains("resolve host-1 within"))
    }
    gate.state.withLock { $0.isOpen = true }
    #expect(try await resolver.resolve(host: "host-2", on: loop).first?.ipBytes == [10, 0, 0, 2])
  }
}

extension SystemResolver {
  fileprivate func resolve(
    host: String, on loop: EventLoop, timeout: Duration = .seconds(10)
  ) async throws(LoopError) -> [SocketAddress] {
    let result = await withUnsafeContinuation { (continuation: UnsafeContinuation<Outcome, Never>) in
      loop.execute { self.lookUp(host, on: loop, timeout: timeout) { continuation.resume(returning: $0) } }
    }
    return try result.get()
  }
}
