import HTTP
import Loop

/// A relay that hands a response over from the built-in engine (`HTTPClient`'s own HTTP/1.1 implementation) to libcurl.
/// libcurl connects to a local socket as if it were the server, sends its request there, and receives the bytes of the
/// real server's response.
///
/// This lets libcurl parse what the built-in engine does not support, such as a body compressed with `br`, without the
/// server receiving the request a second time. The transfer (`HTTPTransfer`, the caller's request in progress) then
/// gets the response from libcurl.
///
/// Guarded by: the event loop of its client.
final class CurlRelay: TCPConnectionDelegate, @unchecked Sendable {
  /// The reason why the built-in engine hands a response over.
  enum Reason {
    /// The content coding is `br` or `zstd`.
    case encoding
    /// The built-in parser rejects the response head, which libcurl's more lenient parser may accept.
    case malformed
    /// The response is an unsolicited 101 (Switching Protocols).
    case switchingProtocols

    /// Returns nil for a response that needs no relay. Never returns `.malformed`, since `head` was parsed
    /// successfully.
    init?(_ head: HTTPResponseHead, for transfer: HTTPTransfer) {
      if head.status == 101 {
        self = .switchingProtocols
      } else if transfer.request.acceptsCompression, ResponseCoding(head.headers) == .unsupported {
        self = .encoding
      } else {
        return nil
      }
    }
  }

  private enum State {
    /// libcurl has not connected yet. `bytes` buffers the response until it does, and `closesAfterFlush` says whether
    /// the server has closed its connection in the meantime.
    case waiting(InProcessListener, bytes: [UInt8], closesAfterFlush: Bool)
    case open(TCPConnection)
    case closed
  }

  /// The connection to the server; nil once the whole response has been received.
  private var upstream: HTTP1Connection?
  /// The address that `upstream` is connected to.
  let peer: SocketAddress
  /// The timing of the request up to the handover, as measured by the built-in engine.
  let timing: HTTPClientTiming
  /// Whether the response began before the server had the whole request body. The rest of that body is not sent.
  var isEarlyResponse = false
  private var state = State.closed

  init(from upstream: HTTP1Connection, timing: HTTPClientTiming, on loop: EventLoop) throws(LoopError) {
    self.upstream = upstream
    peer = upstream.peer
    self.timing = timing
    let listener = try InProcessListener(on: loop) { [unowned self] in didAccept($0) }
    state = .waiting(listener, bytes: [], closesAfterFlush: false)
  }

  /// The local socket address that libcurl must connect to. Read it only before libcurl has connected; it traps
  /// afterward.
  var address: [UInt8] {
    guard case .waiting(let listener, _, _) = state else { preconditionFailure("a relay is dialed twice") }
    return listener.address
  }

  /// Passes bytes of the server's response to libcurl. Reading from the server is paused while libcurl is not connected
  /// or not keeping up.
  func write(_ bytes: Span<UInt8>) {
    switch state {
    case .waiting(let listener, var buffered, let closesAfterFlush):
      // The bytes are valid during this call, which copies them.
      bytes.withUnsafeBufferPointer { buffered.append(contentsOf: $0) }
      state = .waiting(listener, bytes: buffered, closesAfterFlush: closesAfterFlush)
      upstream?.pauseForRelay()
    case .open(let connection):
      // The bytes are valid during this call, which copies them.
      connection.write { output in bytes.withUnsafeBufferPointer { output.append(contentsOf: $0) } }
      if connection.isCongested { upstream?.pauseForRelay() }
    case .closed: break
    }
  }

  private func didAccept(_ result: Result<TCPConnection, LoopError>) {
    guard case .waiting(_, let buffered, let closesAfterFlush) = state else { return }
    guard case .success(let connection) = result else {
      // Accepting failed. No error is reported here: the kernel closes libcurl's side of the connection, and libcurl
      // then reports the failure.
      state = .closed
      return
    }
    state = .open(connection)
    connection.delegate = self
    connection.startReading()
    connection.write(buffered)
    if closesAfterFlush { connection.closeAfterFlush() } else { upstream?.resumeForRelay() }
  }

  /// Handles the end of the server's response.
  ///
  /// - Parameter byClosingConnection: whether the response ended because the server closed the connection. If so, the
  ///   connection to libcurl is closed too, once the buffered bytes have been written to it.
  func responseDidEnd(byClosingConnection: Bool) {
    upstream = nil
    guard byClosingConnection else { return }
    switch state {
    case .waiting(let listener, let buffered, _): state = .waiting(listener, bytes: buffered, closesAfterFlush: true)
    case .open(let connection): connection.closeAfterFlush()
    case .closed: break
    }
  }

  /// Tears the relay down. If the response is incomplete, this also closes the connection to the server. Call it after
  /// the transfer has ended and libcurl's socket is closed.
  func end() {
    switch state {
    case .waiting(let listener, _, _): listener.close()
    case .open(let connection): connection.close()
    case .closed: break
    }
    state = .closed
    let upstream = self.upstream
    self.upstream = nil
    upstream?.release(self)
  }

  /// Discards libcurl's request, which the server has already received from the built-in engine.
  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {}

  func connectionDrained(_ connection: TCPConnection) { upstream?.resumeForRelay() }

  /// Closes the relay's end of the local connection after libcurl has closed the other end. libcurl reports the
  /// transfer's result itself.
  func connection(_ connection: TCPConnection, endedWith error: LoopError?) { connection.close() }
}
