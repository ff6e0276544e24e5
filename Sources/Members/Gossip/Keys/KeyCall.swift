import Loop
import Swim

/// The client side of one key request to another member. The request and the response are memberlist user messages on
/// an encrypted stream, and the exchange has a deadline.
///
/// Guarded by: the loop's thread.
final class KeyCall: TCPConnectionDelegate, @unchecked Sendable {
  private enum State {
    case connecting
    case awaitingAnswer(TCPConnection)
    case over
  }

  private let transport: GossipTransport
  private let address: SocketAddress
  private let order: KeyOrder
  private let done: (KeyAnswer) -> Void
  /// The keys to try, in order. The first encrypts the current attempt; the rest are fallbacks in case the peer cannot
  /// decrypt it.
  private var keys: [GossipKey]
  private var decoder = StreamDecoder(readsLabel: false)
  private var state = State.connecting
  private var deadline: LoopTimer?

  private init(
    _ order: KeyOrder, _ address: SocketAddress, _ transport: GossipTransport, _ done: @escaping (KeyAnswer) -> Void
  ) {
    (self.order, self.address, self.transport, self.done) = (order, address, transport, done)
    keys = transport.keys(for: Swim.Address(address))
  }

  /// Sends a key request and returns the response. A transport failure or a timeout is returned as `.refused` with the
  /// reason.
  static func ask(
    _ order: KeyOrder, of address: SocketAddress, within timeout: Duration, through transport: GossipTransport,
    on loop: EventLoop
  ) async -> KeyAnswer {
    await withUnsafeContinuation { (continuation: UnsafeContinuation<KeyAnswer, Never>) in
      let call = KeyCall(order, address, transport) { continuation.resume(returning: $0) }
      call.start(within: timeout, on: loop)
    }
  }

  private func start(within timeout: Duration, on loop: EventLoop) {
    deadline = loop.schedule(after: timeout) { [self] in end(.refused("no response within \(timeout)")) }
    connect(within: timeout, on: loop)
  }

  private func connect(within timeout: Duration, on loop: EventLoop) {
    TCPConnection.connect(to: address, on: loop, timeout: timeout) { [self] result in
      switch (state, result) {
      case (.connecting, .success(let connection)):
        state = .awaitingAnswer(connection)
        connection.delegate = self
        connection.startReading()
        connection.write(transport.envelope.request(.user(order.bytes), key: keys.first))
      case (.connecting, .failure(let error)): fail(error)
      case (_, .success(let connection)): connection.close()
      case (_, .failure): break
      }
    }
  }

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    bytes.withUnsafeBufferPointer { decoder.append($0) }  // Guarded by: the bytes live until this call returns.
    do throws(WireError) {
      guard let event = try decoder.next() else {
        guard decoder.bufferedBytes <= 2 * GossipLimits.keyOrderBytes else { throw WireError(.tooLarge, at: 0) }
        return
      }
      take(event)
    } catch {
      end(.refused("sent a malformed response: \(error)"))
    }
  }

  private func take(_ event: StreamDecoder.Event) {
    // Only an encrypted response is authenticated, so any other is rejected.
    guard case .encrypted(let header, let frame) = event else {
      return end(.refused("responded unencrypted: it has none of the required keys"))
    }
    do throws(EnvelopeError) {
      let opened = try transport.envelope.open(frame: frame, header: header)
      take(opened.message, in: opened.key)
    } catch {
      if error == .sealed(.noKeyFits), tryNextKey() { return }
      end(.refused(Self.text(of: error)))
    }
  }

  /// Retries on a new connection with `key`, or else with the next key: the peer may have been down when the cluster
  /// changed its primary key. Returns false if there is no key left to try.
  private func tryNextKey(preferring key: GossipKey? = nil) -> Bool {
    let rest = keys.dropFirst().filter { key == nil || $0 == key }
    guard case .awaitingAnswer(let connection) = state, !rest.isEmpty else { return false }
    connection.close()
    keys = rest
    decoder = StreamDecoder(readsLabel: false)
    state = .connecting
    connect(within: GossipLimits.keyCall, on: connection.loop)
    return true
  }

  private func take(_ message: StreamMessage, in key: GossipKey) {
    switch message {
    case .error where key != keys.first && tryNextKey(preferring: key): break
    case .user(let bytes): end(KeyAnswer(bytes) ?? .refused("did not respond like an Ignareo member"))
    case .error(let text): end(.refused(text))
    case .ping, .ack, .pushPull: end(.refused("did not respond like an Ignareo member"))
    }
  }

  private static func text(of error: EnvelopeError) -> String {
    switch error {
    case .sealed(.noKeyFits): "has none of the required keys"
    case .sealed(.badFrame(let code)): "sent a malformed response: \(WireError(code, at: 0))"
    case .malformed(let error): "sent a malformed response: \(error)"
    case .label(let detail): detail
    }
  }

  func connection(_ connection: TCPConnection, endedWith error: LoopError?) {
    if let error { fail(error) } else { end(.refused("closed the connection without a response")) }
  }

  func connectionDrained(_ connection: TCPConnection) {}

  private func fail(_ error: LoopError) {
    end(.refused("cannot be reached: \(error.errno == 0 ? "\(error)" : LoopError.text(of: error.errno))"))
  }

  private func end(_ answer: KeyAnswer) {
    deadline?.cancel()
    switch state {
    case .over: return
    case .connecting: break
    case .awaitingAnswer(let connection): connection.close()
    }
    state = .over
    done(answer)
  }
}
