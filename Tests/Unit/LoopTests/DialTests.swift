import Clockwork
import Glibc
import Testing

@testable import Loop

@Suite("Dialing") struct DialTests {
  private func on(_ body: @escaping @Sendable (EventLoop) async throws -> Void) async throws {
    let loop = try EventLoop.start(name: "dial-test")
    defer { loop.stop() }
    try await loop.spawn { try await body(loop) }.value
  }

  private static func local(_ port: UInt16, _ ip: String = "127.0.0.1") -> SocketAddress {
    SocketAddress(ip: ip, port: port)!
  }

  private func dial(
    _ addresses: [SocketAddress], on loop: EventLoop, timeout: Duration = .seconds(20)
  ) async -> Result<TCPConnection, LoopError> {
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Result<TCPConnection, LoopError>, Never>) in
      _ = HappyEyeballsConnector(addresses, on: loop, timeout: timeout) { continuation.resume(returning: $0) }
    }
  }

  @Test("address families are interleaved, starting with the family of the first address")
  func turns() {
    let v4 = ["1.0.0.1", "1.0.0.2", "1.0.0.3"]
    let v6 = ["::1", "::2"]
    let order = HappyEyeballsConnector.interleaveFamilies((v6 + v4).map { Self.local(1, $0) }).map(\.ip)
    #expect(order == ["::1", "1.0.0.1", "::2", "1.0.0.2", "1.0.0.3"])
    #expect(HappyEyeballsConnector.interleaveFamilies((v4 + v6).map { Self.local(1, $0) }).first?.ip == "1.0.0.1")
  }

  @Test("a refused connection falls back to the next address, and the error is reported if all are refused")
  func refused() async throws {
    try await on { loop in
      let listener = try TCPListener(loop: loop, address: Self.local(0)) { $0.close() }
      let open = listener.localAddress.port
      let closed = try TCPListener(loop: loop, address: Self.local(0)) { _ in }
      let port = closed.localAddress.port
      closed.close()
      let connection = try await dial([Self.local(port), Self.local(open)], on: loop).get()
      #expect(connection.peer.port == open)
      connection.close()
      listener.close()
      guard case .failure(let error) = await dial([Self.local(port), Self.local(open)], on: loop) else {
        return #expect(Bool(false), "nobody listens")
      }
      #expect(error.code == .unreachable && error.errno == ECONNREFUSED)
    }
  }

  @Test(
    "an unresponsive address falls back to the next, and its attempt is closed when that one connects")
  func quiet() async throws {
    try await on { loop in
      let full = try FullListener()
      let listener = try TCPListener(loop: loop, address: Self.local(0)) { $0.close() }
      defer { listener.close() }
      let before = Self.descriptors
      let connection = try await dial([Self.local(full.port), listener.localAddress], on: loop).get()
      #expect(connection.peer == listener.localAddress)
      connection.close()
      #expect(Self.descriptors == before)
    }
  }

  @Test("one timeout covers all attempts, and a canceled dial never calls back and leaks no descriptor")
  func bounds() async throws {
    try await on { loop in
      let full = try FullListener()
      let before = Self.descriptors
      let addresses = [Self.local(full.port), Self.local(full.port)]
      guard case .failure(let error) = await dial(addresses, on: loop, timeout: .milliseconds(30)) else {
        return #expect(Bool(false), "nobody answers")
      }
      #expect(error.code == .timeout && Self.descriptors == before)
      let cancelled = HappyEyeballsConnector(addresses, on: loop, timeout: .seconds(20)) { _ in
        #expect(Bool(false), "a cancelled dial tells nobody")
      }
      cancelled.cancel()
      await loop.yield()
      #expect(Self.descriptors == before)
    }
  }

  /// The number of sockets that this process has open.
  private static var descriptors: Int {
    (0..<1024).count { descriptor in
      var status = stat()
      return fstat(Int32(descriptor), &status) == 0 && status.st_mode & S_IFMT == S_IFSOCK
    }
  }

  @Test("OwnListener accepts a connection from this process, which stays usable after the listener closes")
  func ownListener() async throws {
    try await on { loop in
      let before = Self.descriptors
      var accepted: [TCPConnection] = []
      let listener = try InProcessListener(on: loop) {
        if case .success(let connection) = $0 { accepted.append(connection) }
      }
      let dialler = InProcessListener.openClientSocket()
      let result = listener.address.withUnsafeBytes { bytes in
        connect(dialler, bytes.baseAddress!.assumingMemoryBound(to: sockaddr.self), socklen_t(bytes.count))
      }
      #expect(result == 0)
      while accepted.isEmpty { await loop.yield() }
      listener.close()
      let probe = Echo()
      accepted[0].delegate = probe
      accepted[0].startReading()
      #expect(write(dialler, "ping", 4) == 4)
      while probe.received.isEmpty { await loop.yield() }
      #expect(probe.received == Array("ping".utf8))
      accepted[0].close()
      close(dialler)
      #expect(Self.descriptors == before)
    }
  }

  /// Guarded by: the loop's thread.
  private final class Echo: TCPConnectionDelegate, @unchecked Sendable {
    var received: [UInt8] = []
    func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
      bytes.withUnsafeBufferPointer { received += $0 }
    }
    func connectionDrained(_ connection: TCPConnection) {}
    func connection(_ connection: TCPConnection, endedWith error: LoopError?) {}
  }
}

@Suite("Inbox") struct InboxTests {
  @Test("all jobs submitted by many threads run, in each thread's submission order")
  func order() async throws {
    let loop = try EventLoop.start(name: "inbox-test")
    defer { loop.stop() }
    let threads = 8
    let perThread = 5000
    // Guarded by: the loop's thread, until the last job has run.
    final class Seen: @unchecked Sendable { var numbers: [[Int]] = Array(repeating: [], count: 8) }
    let seen = Seen()
    await withTaskGroup(of: Void.self) { group in
      for thread in 0..<threads {
        group.addTask { for number in 0..<perThread { loop.execute { seen.numbers[thread].append(number) } } }
      }
    }
    // This job is submitted after all the others, so it runs last.
    await withUnsafeContinuation { (done: UnsafeContinuation<Void, Never>) in loop.execute { done.resume() } }
    #expect(seen.numbers == Array(repeating: Array(0..<perThread), count: threads))
  }

  @Test("only a push to an empty inbox has to wake the event loop")
  func wakeUps() {
    let inbox = Inbox()
    #expect(inbox.isEmpty)
    #expect(inbox.push(.call {}))
    #expect(!inbox.push(.call {}))
    #expect(inbox.takeAll().count == 2 && inbox.takeAll().isEmpty)
    #expect(inbox.push(.call {}))
  }
}
