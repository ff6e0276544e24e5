import Loop

@testable import Gossip

/// A raw TCP client that is not a cluster member.
final class Stranger: TCPConnectionDelegate, @unchecked Sendable {
  // Guarded by: the loop's thread.
  private let loop: EventLoop
  private var connection: TCPConnection?
  private var hasEnded = false
  private var received: [UInt8] = []
  private var waiting: [OnceCallback] = []

  private init(_ loop: EventLoop) { self.loop = loop }

  static func connect(to party: Party) async throws -> Stranger {
    try await connect(to: party.membership.boundAddress)
  }

  /// Connects to `address`.
  ///
  /// - Parameters:
  ///   - loop: The event loop to run on, or nil to start a new one.
  ///   - first: Bytes to send as soon as the connection is established, independent of the test's own tasks.
  ///   - reads: Whether to read from the connection. Pass false to leave responses unread.
  static func connect(
    to address: SocketAddress, on loop: EventLoop? = nil, sending first: [UInt8] = [], reads: Bool = true
  ) async throws -> Stranger {
    let stranger = Stranger(try loop ?? EventLoop.start(name: "stranger"))
    try await stranger.loop.spawn {
      try await withUnsafeThrowingContinuation { (continuation: UnsafeContinuation<Void, any Error>) in
        TCPConnection.connect(to: address, on: stranger.loop, timeout: .seconds(10)) { result in
          switch result {
          case .success(let connection):
            stranger.connection = connection
            connection.delegate = stranger
            if reads { connection.startReading() }
            connection.write(first)
            continuation.resume()
          case .failure(let error): continuation.resume(throwing: error)
          }
        }
      }
    }.value
    return stranger
  }

  func write(_ bytes: [UInt8]) async { await loop.spawn { [self] in connection?.write(bytes) }.value }

  func close() async { await loop.spawn { [self] in connection?.closeAfterFlush() }.value }

  /// Waits until the peer has closed the connection.
  func waitForEnd() async {
    // Waits on the event loop, because Thread Sanitizer does not track a continuation across threads.
    await loop.spawn { [self] in
      await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
        let call = OnceCallback { continuation.resume() }
        if hasEnded { call.call() } else { waiting.append(call) }
      }
    }.value
  }

  /// Returns the number of bytes received so far.
  func receivedBytes() async -> Int { await loop.spawn { [self] in received.count }.value }

  /// Returns the bytes received so far as text.
  func text() async -> String { await loop.spawn { [self] in String(decoding: received, as: UTF8.self) }.value }

  func stop() {
    loop.execute { [self] in connection?.close() }
    loop.stop()
  }

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    bytes.withUnsafeBufferPointer { received += $0 }
  }

  func connectionDrained(_ connection: TCPConnection) {}

  func connection(_ connection: TCPConnection, endedWith error: LoopError?) {
    hasEnded = true
    for call in waiting { call.call() }
    waiting = []
  }
}
