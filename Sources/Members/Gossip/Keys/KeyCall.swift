import Loop
import Swim

/// The client side of one key request, which lists or changes the keys that another cluster member encrypts gossip
/// with. The request and the response are memberlist user messages on an encrypted TCP stream, and the whole call has a
/// deadline. The call opens its own connection, and uses `transport` only for its keys and its `envelope`, which
/// encodes and encrypts messages.
///
/// Guarded by: the loop's thread.
final class KeyCall: TCPConnectionDelegate, @unchecked Sendable {
  private enum State {
    case connecting
    case awaitingResponse(TCPConnection)
    case finished
  }

  private let transport: GossipTransport
  private let address: SocketAddress
  private let request: KeyRequest
  private let completion: (KeyResponse) -> Void
  /// The keys to try, in order. The first one encrypts the current attempt. The others are fallbacks in case the peer
  /// cannot decrypt the request.
  private var keys: [GossipKey]
  private var decoder = StreamDecoder(readsLabel: false)
  private var state = State.connecting
  private var deadline: LoopTimer?

  private init(
    _ request: KeyRequest, _ address: SocketAddress, _ transport: GossipTransport,
    _ completion: @escaping (KeyResponse) -> Void
  ) {
    self.request = request
    self.address = address
    self.transport = transport
    self.completion = completion
    keys = transport.keys(for: Swim.Address(address))
  }

  /// Sends a key request and returns the response. A transport failure or a timeout is returned as `.refused` with the
  /// reason.
  static func send(
    _ request: KeyRequest, to address: SocketAddress, within timeout: Duration, through transport: GossipTransport,
    on loop: EventLoop
  ) async -> KeyResponse {
    await withUnsafeContinuation { (continuation: UnsafeContinuation<KeyResponse, Never>) in
      let call = KeyCall(request, address, transport) { continuation.resume(returning: $0) }
      call.start(within: timeout, on: loop)
    }
  }

  private func start(within timeout: Duration, on loop: EventLoop) {
    deadline = loop.schedule(after: timeout) { [self] in finish(.refused("no response within \(timeout)")) }
    connect(within: timeout, on: loop)
  }

  private func connect(within timeout: Duration, on loop: EventLoop) {
    TCPConnection.connect(to: address, on: loop, timeout: timeout) { [self] result in
      switch (state, result) {
      case (.connecting, .success(let connection)):
        state = .awaitingResponse(connection)
        connection.delegate = self
        connection.startReading()
        connection.write(transport.envelope.request(.user(request.bytes), key: keys.first))
      case (.connecting, .failure(let error)): fail(error)
      case (_, .success(let connection)): connection.close()
      case (_, .failure): break
      }
    }
  }

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    bytes.withUnsafeBufferPointer { decoder.append($0) }  // The pointer is valid only during this call.
    do throws(WireError) {
      guard let event = try decoder.next() else {
        guard decoder.estimatedMemoryBytes <= 2 * GossipLimits.maxKeyRequestBytes else {
          throw WireError(.tooLarge, at: 0)
        }
        return
      }
      handle(event)
    } catch {
      finish(.refused("sent a malformed response: \(error)"))
    }
  }

  private func handle(_ event: StreamDecoder.Event) {
    // Only an encrypted response is authenticated, so any other is rejected.
    guard case .encrypted(let header, let frame) = event else {
      return finish(.refused("responded unencrypted: it has none of the required keys"))
    }
    do throws(EnvelopeError) {
      let opened = try transport.envelope.open(frame: frame, header: header)
      handle(opened.message, in: opened.key)
    } catch {
      if error == .decryptionFailed(.noMatchingKey), tryNextKey() { return }
      finish(.refused(Self.text(of: error)))
    }
  }

  /// Retries on a new connection, and returns whether it did so. The peer may need another key if it was down when the
  /// cluster changed its primary key (the one that normally encrypts).
  ///
  /// - Parameter key: the only key to retry with, or nil for the next untried key. There is no retry if `key` is not
  ///   among the untried keys, or if none are left.
  private func tryNextKey(restrictedTo key: GossipKey? = nil) -> Bool {
    let remaining = keys.dropFirst().filter { key == nil || $0 == key }
    guard case .awaitingResponse(let connection) = state, !remaining.isEmpty else { return false }
    connection.close()
    keys = remaining
    decoder = StreamDecoder(readsLabel: false)
    state = .connecting
    connect(within: GossipLimits.keyRequestTimeout, on: connection.loop)
    return true
  }

  /// Handles a response that `key` decrypted.
  private func handle(_ message: StreamMessage, in key: GossipKey) {
    switch message {
    // A peer that cannot decrypt the request responds with an error encrypted with a key of its own. Retry with that
    // key.
    case .error where key != keys.first && tryNextKey(restrictedTo: key): break
    case .user(let bytes): finish(KeyResponse(bytes) ?? .refused("did not respond like an Ignareo member"))
    case .error(let text): finish(.refused(text))
    case .ping, .ack, .pushPull: finish(.refused("did not respond like an Ignareo member"))
    }
  }

  private static func text(of error: EnvelopeError) -> String {
    switch error {
    case .decryptionFailed(.noMatchingKey): "has none of the required keys"
    case .decryptionFailed(.badFrame(let code)): "sent a malformed response: \(WireError(code, at: 0))"
    case .malformed(let error): "sent a malformed response: \(error)"
    case .label(let detail): detail
    }
  }

  func connection(_ connection: TCPConnection, endedWith error: LoopError?) {
    if let error { fail(error) } else { finish(.refused("closed the connection without a response")) }
  }

  func connectionDrained(_ connection: TCPConnection) {}

  private func fail(_ error: LoopError) {
    finish(.refused("cannot be reached: \(error.errno == 0 ? "\(error)" : LoopError.text(of: error.errno))"))
  }

  private func finish(_ response: KeyResponse) {
    deadline?.cancel()
    switch state {
    case .finished: return
    case .connecting: break
    case .awaitingResponse(let connection): connection.close()
    }
    state = .finished
    completion(response)
  }
}
