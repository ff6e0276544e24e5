import Loop
import Swim

/// A gossip stream (TCP connection) that this member opens to a peer. It carries one request and one response. It has
/// only a connect timeout: the SWIM state machine enforces the deadline for the response.
///
/// Guarded by: the loop's thread, like the transport that owns the stream.
final class OutgoingStream: TCPConnectionDelegate, @unchecked Sendable {
  private enum State {
    case connecting
    case awaitingResponse(TCPConnection)
    case closed
  }

  /// The ID under which the state machine tracks this request and its response.
  let exchange: Swim.OutgoingExchange
  let address: Swim.Address
  let request: StreamMessage
  /// The gossip encryption keys to try, in order. The first encrypts this stream's request. If the peer cannot decrypt
  /// the request, `GossipTransport` retries on a new stream with one of the other keys. Empty if gossip is unencrypted.
  let keys: [GossipKey]
  private unowned let transport: GossipTransport
  private var decoder = StreamDecoder(readsLabel: false)
  private var state = State.connecting

  init(
    _ exchange: Swim.OutgoingExchange, _ address: Swim.Address, _ request: StreamMessage, _ keys: [GossipKey],
    _ transport: GossipTransport
  ) {
    self.exchange = exchange
    self.address = address
    self.request = request
    self.keys = keys
    self.transport = transport
  }

  func start(to address: SocketAddress, request: [UInt8], timeout: Duration, on loop: EventLoop) {
    TCPConnection.connect(to: address, on: loop, timeout: timeout) { [self] result in
      switch (state, result) {
      case (.connecting, .success(let connection)):
        state = .awaitingResponse(connection)
        connection.delegate = self
        connection.startReading()
        connection.write(request)
      case (.connecting, .failure(let error)): fail(error)
      case (_, .success(let connection)): connection.close()
      case (_, .failure): break
      }
    }
  }

  func close() {
    if case .awaitingResponse(let connection) = state { connection.close() }
    state = .closed
  }

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    bytes.withUnsafeBufferPointer { decoder.append($0) }  // The pointer is valid only during this call.
    do throws(WireError) {
      while let event = try decoder.next() { transport.handle(event, of: self, from: connection.peer) }
    } catch {
      transport.fail(self, StreamFailure(.invalidResponse, "sent malformed data: \(error)"))
    }
  }

  func connection(_ connection: TCPConnection, endedWith error: LoopError?) {
    if let error {
      fail(error)
    } else {
      let text = "closed the connection without a complete response: does it have another --gossip-label?"
      transport.fail(self, StreamFailure(.closed, text))
    }
  }

  func connectionDrained(_ connection: TCPConnection) {}

  private func fail(_ error: LoopError) {
    let text = error.errno == 0 ? "\(error)" : LoopError.text(of: error.errno)
    transport.fail(self, StreamFailure(.unreachable, text))
  }
}
