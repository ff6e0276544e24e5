import Loop
import Swim

/// A gossip stream (TCP connection) that a peer opened. It carries one request and at most one response, within a
/// deadline. `GossipTransport` owns the stream, handles the decoded request and supplies the response, under the ID
/// `exchange`.
final class IncomingStream: TCPConnectionDelegate, @unchecked Sendable {
  // Guarded by: the loop's thread, like the transport that owns the stream.
  let exchange: Swim.IncomingExchange
  let connection: TCPConnection
  private unowned let transport: GossipTransport
  private var decoder = StreamDecoder(readsLabel: true)
  /// The label (a cluster name that must match this member's) that the peer sent; empty until it arrives, or if the
  /// peer sends none.
  var label: [UInt8] = []
  /// The key that decrypted the request. The response is encrypted with it too, since the peer is known to have it.
  var key: GossipKey?
  private(set) var receivedBytes = 0
  private(set) var hasResponded = false
  /// The number of bytes buffered for this stream: the incomplete request or the unsent part of the response.
  var bufferedBytes: Int { decoder.estimatedMemoryBytes + connection.queuedBytes }
  private var deadline: LoopTimer?

  init(_ exchange: Swim.IncomingExchange, _ connection: TCPConnection, _ transport: GossipTransport) {
    self.exchange = exchange
    self.connection = connection
    self.transport = transport
  }

  func start(timeout: Duration) {
    deadline = connection.loop.schedule(after: timeout) { [self] in
      if receivedBytes > 0 {
        transport.recordDrop("stream_timeout", from: connection.peer, "a stream took longer than \(timeout)")
      }
      transport.end(self)
    }
    connection.delegate = self
    connection.startReading()
  }

  /// Sends the response, and closes the stream once the response is flushed or the deadline passes. `slots` limits how
  /// many connections may then linger, waiting for the peer to close.
  ///
  /// Until then, the stream still counts toward the transport's stream and buffer limits. If it did not, peers that
  /// never read could make this process buffer any number of responses.
  func finish(with bytes: [UInt8], lingeringIn slots: LingerSlots) {
    decoder = StreamDecoder(readsLabel: true)
    hasResponded = true
    connection.write(bytes)
    connection.closeAfterFlush(lingeringIn: slots) { [weak self] in
      guard let self else { return }
      transport.detach(self)
    }
    transport.enforceBufferLimit()
  }

  /// Cancels the deadline but leaves the connection to finish closing on its own. The transport calls this once the
  /// response has been written to the socket.
  func detach() { deadline?.cancel() }

  func close() {
    deadline?.cancel()
    connection.close()
  }

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    receivedBytes += bytes.count
    bytes.withUnsafeBufferPointer { decoder.append($0) }  // The pointer is valid only during this call.
    do throws(WireError) {
      while let event = try decoder.next() {
        transport.handle(event, of: self)
        guard connection.isOpen else { return }
      }
    } catch {
      return transport.refuse(self, because: error)
    }
    transport.enforceBufferLimit()
  }

  func connection(_ connection: TCPConnection, endedWith error: LoopError?) {
    // A peer may half-close the connection after sending its request, and still expects the response.
    if error == nil, transport.isAwaitingReply(exchange) { return }
    if receivedBytes > 0, !transport.isAwaitingReply(exchange) {
      transport.recordDrop("truncated", from: connection.peer, "a stream ended mid-message")
    }
    transport.end(self)
  }

  func connectionDrained(_ connection: TCPConnection) {}
}
