import CLinux
import Glibc
package import TLS

/// Receives the events of a `TCPConnection`, on the event loop's thread.
package protocol TCPConnectionDelegate: AnyObject {
  /// Called when data arrives. `bytes` points into the event loop's shared receive buffer and is valid only during the
  /// call, so copy whatever is not consumed.
  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>)
  /// Called when the send queue has drained to `LoopLimits.lowWatermark`, if the connection was congested (see
  /// `isCongested`) or `requestDrainCallback()` was called.
  func connectionDrained(_ connection: TCPConnection)
  /// Called at EOF (`error` is nil), and when the connection fails, at most once for each. After EOF the connection is
  /// half-closed: writing still works until `close()`, or until it fails because the peer has closed completely.
  func connection(_ connection: TCPConnection, endedWith error: LoopError?)
}

/// A non-blocking TCP connection on an event loop, with optional TLS. Received data is pushed to the delegate; writes
/// are buffered until the event loop's next flush.
///
/// The owner must close the connection explicitly: until then, the event loop retains the connection and the connection
/// retains its delegate. These references are strong for speed. A weak reference moves its target's reference counts to
/// a side table, which slows down every retain and release, and each message causes several of those.
///
/// Guarded by: the event loop's thread; each entry point asserts it.
package final class TCPConnection: @unchecked Sendable {
  private enum State {
    case open
    /// `closeAfterFlush` was called, and the send queue is being flushed.
    case closing
    /// The send queue is flushed and FIN is sent. The connection briefly discards input until the peer closes.
    case lingering
    case closed
  }

  package let loop: EventLoop
  package let peer: SocketAddress
  /// The connection's owner, retained until the connection is closed.
  @exclusivity(unchecked) package var delegate: (any TCPConnectionDelegate)?
  let descriptor: Int32
  private var state = State.open
  private(set) var watch: Watch?
  private var interest: Readiness = []
  /// Whether EOF and hangups go unreported while no output is pending. Set by `stopReading()` and cleared by
  /// `startReading()`.
  private var ignoresEOF = false
  private var hasReportedEOF = false
  // Exclusivity checks can be disabled: the closure passed to `write` receives only the byte array, not the connection,
  // so it does not access `sendQueue` reentrantly.
  @exclusivity(unchecked) private var sendQueue = SendQueue()
  private var isFlushScheduled = false
  private var wasCongested = false
  /// The timer that limits the `closing` or `lingering` state. Its closure retains the connection, which the owner may
  /// have released by then.
  private var closingTimer: LoopTimer?
  private var onFlushed: (() -> Void)?
  /// The shared limit on the number of lingering connections, or nil for no limit. This connection holds one slot while
  /// it lingers.
  private var lingerSlots: LingerSlots?
  /// The total number of bytes written to the socket, including TLS overhead.
  package private(set) var sentBytes = 0
  /// The TLS layer between the send queue and the socket; nil for a plaintext connection.
  private var tlsState: TLSConnectionState?
  /// Whether closing sends a TCP RST instead of FIN, so that the peer can detect truncation. The exception is a
  /// `closeAfterFlush` that has sent all data: it resets this property and closes normally.
  package var resetsUnlessFlushed = false { didSet { if state != .closed { setResetOnClose(resetsUnlessFlushed) } } }

  /// Takes ownership of a connected socket. Nothing is read until `startReading()` is called.
  init(loop: EventLoop, descriptor: Int32, peer: SocketAddress) throws(LoopError) {
    self.loop = loop
    self.descriptor = descriptor
    self.peer = peer
    // Writes are already coalesced until the next flush, so Nagle's algorithm would only add latency.
    Socket.setOption(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, 1)
    // A host that vanishes sends no FIN or RST. Without keepalive, a connection that is only waiting for data, such as
    // a response, would stay open forever.
    Socket.enableKeepAlive(descriptor)
    do throws(LoopError) {
      watch = try loop.watch(descriptor, []) { [self] in handle($0) }
    } catch {
      state = .closed  // The caller still owns the file descriptor and closes it.
      throw error
    }
  }

  deinit {
    guard state != .closed else { return }
    // Remove the socket from epoll before closing it, and do both on the event loop. Once closed, its file descriptor
    // number may be reused, so a later removal could affect another socket.
    let end = { @Sendable [descriptor, watch] in
      watch?.cancel()
      Glibc.close(descriptor)
    }
    if loop.isCurrent { end() } else { loop.execute { _ = end() } }
  }

  /// Connects to `address` on `loop`. Calls `completion` once, within `timeout`.
  package static func connect(
    to address: SocketAddress, on loop: EventLoop, timeout: Duration,
    completion: @escaping (Result<TCPConnection, LoopError>) -> Void
  ) {
    TCPConnector.start(address, loop, timeout, completion)
  }

  package var localAddress: SocketAddress? { try? Socket.localAddress(descriptor) }

  // MARK: Reading

  package func startReading() {
    ignoresEOF = false
    setInterest([.read, .peerClosed], true)
    // Report a `close_notify` that arrived while reading was paused. Defer it, to avoid reentering the delegate.
    if hasUnreportedCloseNotify { loop.execute { [self] in reportCloseNotify() } }
  }

  /// Stops reading until `startReading()`, which applies backpressure: the socket's receive buffer fills, and TCP flow
  /// control slows the peer. If the peer closes meanwhile, the delegate receives the EOF at once, even if unread data
  /// remains.
  package func pauseReading() { setInterest(.read, false) }

  /// Like `pauseReading()`, but the EOF is held back too. After `startReading()`, the delegate receives all remaining
  /// data and then the EOF. While output is pending, a connection failure is still reported.
  package func stopReading() {
    ignoresEOF = true
    setInterest([.read, .peerClosed], false)
  }

  private func handle(_ readiness: Readiness) {
    if ignoresEOF, interest.isEmpty, state == .open {
      // No events are requested, so this event is `EPOLLHUP` or `EPOLLERR`. Those two cannot be masked and would wake
      // the event loop forever, so remove the socket from epoll. `setInterest` adds it again when events are requested.
      watch?.cancel()
      watch = nil
      return
    }
    if readiness.contains(.write) { flush() }
    if state == .lingering { return discardInput() }
    guard state == .open else {
      if !readiness.isDisjoint(with: .failed) { close() }
      return
    }
    if interest.contains(.read), !readiness.isDisjoint(with: [.read, .peerClosed, .failed]) {
      read()
    } else if !readiness.isDisjoint(with: .failed) {
      end(with: LoopError(errno: Socket.pendingError(descriptor), "connection with \(peer)"))
    } else if readiness.contains(.peerClosed), !interest.contains(.read) {
      // Reading is paused, so report only the EOF. Unread data may remain in the socket's receive buffer.
      setInterest(.peerClosed, false)
      end(with: nil)
    }
  }

  private func read() {
    for _ in 0..<LoopLimits.maxReadsPerEvent {
      let count = recv(descriptor, loop.receiveBuffer.baseAddress, loop.receiveBuffer.count, 0)
      if count > 0 {
        if let tlsState {
          receiveTLS(tlsState, count)
        } else {
          delegate?.connection(self, received: Span(_unsafeElements: UnsafeBufferPointer(loop.receiveBuffer)[..<count]))
        }
        guard state == .open, interest.contains(.read), count == loop.receiveBuffer.count else { return }
      } else if count == 0 {
        setInterest([.read, .peerClosed], false)
        end(with: nil)
        return
      } else {
        switch errno {
        case EAGAIN: return
        case EINTR: continue
        default:
          end(with: LoopError(errno: errno, "read from \(peer)"))
          return
        }
      }
    }
  }

  // MARK: TLS

  /// Starts TLS, as the client or the server. Data written before the handshake completes is buffered until it does.
  ///
  /// - Parameter onHandshake: called once when the handshake completes, before any application data is delivered. If
  ///   the handshake fails, the delegate receives an error with the code `tls` instead.
  package func startTLS(with stream: TLSStream, onHandshake: @escaping () -> Void = {}) {
    tlsState = TLSConnectionState(stream, onHandshake: onHandshake)
    scheduleFlush()
  }

  package var tls: TLSStream? { tlsState?.stream }

  /// Whether an EOF can be trusted to come from the peer. With TLS, it is true only once `close_notify` has arrived,
  /// because an attacker can forge a FIN to truncate the data. Always true without TLS.
  package var isCleanEOF: Bool { tlsState?.stream.receivedCloseNotify ?? true }

  /// Decrypts the first `count` bytes of the receive buffer and delivers the plaintext to the delegate.
  private func receiveTLS(_ tlsState: TLSConnectionState, _ count: Int) {
    let plaintext = loop.plaintextBuffer
    let plaintextCount: Int
    do throws(TLSFailure) {
      plaintextCount = try tlsState.stream.receive(
        UnsafeRawBufferPointer(start: loop.receiveBuffer.baseAddress, count: count), into: plaintext)
    } catch {
      // Try to send the output that the TLS stream produced for this failure: a TLS alert, or a plaintext error
      // response if the client does not speak TLS.
      _ = try? send(tlsState)
      return end(
        with: LoopError(error), sentErrorResponse: error.cause == .notTLS && tlsState.stream.respondsToPlaintext)
    }
    guard tlsState.pendingBytes <= LoopLimits.highWatermark else {
      return end(with: LoopError(TLSFailure(.other, "it sends TLS messages but does not read the responses")))
    }
    if tlsState.hasOutput || queuedBytes > 0 { scheduleFlush() }
    tlsState.notifyHandshakeIfComplete()
    guard state == .open else { return }
    if plaintextCount > 0 {
      // The event loop owns the buffer, which is valid until the delegate returns.
      let bytes = UnsafeRawBufferPointer(plaintext)[..<plaintextCount]
      delegate?.connection(self, received: Span(_unsafeBytes: bytes))
    }
    reportCloseNotify()
  }

  /// Whether the peer has sent `close_notify` and the delegate has not been notified yet.
  private var hasUnreportedCloseNotify: Bool {
    tlsState?.stream.receivedCloseNotify == true && !hasReportedEOF && state == .open
  }

  private func reportCloseNotify() {
    guard hasUnreportedCloseNotify, interest.contains(.read) else { return }
    setInterest([.read, .peerClosed], false)
    end(with: nil)
  }

  /// Encrypts and sends the send queue until it is empty or the socket buffer is full. Each chunk is encrypted only
  /// after all earlier ciphertext has been sent. During the handshake, only handshake messages are sent.
  private func send(_ tlsState: TLSConnectionState) throws(LoopError) {
    repeat {
      tlsState.markSent(try send(tlsState.stream.pendingOutput, from: tlsState.start))
      guard !tlsState.hasOutput, tlsState.stream.isHandshakeComplete else { return }
      sendQueue.removeFirst(try tlsState.encrypt(bytes: sendQueue.bytes, from: sendQueue.start))
      if case .closing = state, sendQueue.count == 0 { tlsState.stream.sendCloseNotify() }
    } while tlsState.hasOutput
  }

  // MARK: Writing

  /// The number of buffered bytes that have not yet been written to the socket.
  package var queuedBytes: Int { sendQueue.count + (tlsState?.pendingBytes ?? 0) }
  /// Whether the send queue is above `LoopLimits.highWatermark`. If so, the owner should wait for `connectionDrained`
  /// before it writes more.
  ///
  /// Bytes that `write(slices:)` sent without queuing count as queued until the next flush. If they did not, a
  /// connection to a fast peer would never be congested, and an owner that writes until congestion would never return
  /// to the event loop.
  package var isCongested: Bool { queuedBytes + sendQueue.bypassedBytes > LoopLimits.highWatermark }

  /// Requests a `connectionDrained` callback even if the connection is not congested. It comes from the next flush that
  /// leaves at most `LoopLimits.lowWatermark` bytes queued. This method does not schedule a flush.
  package func requestDrainCallback() { wasCongested = true }

  package func write(_ bytes: [UInt8]) { write { $0.append(contentsOf: bytes) } }

  /// Writes `slices` in order. They are normally copied to the send queue. If one has at least
  /// `LoopLimits.directWriteThreshold` bytes and a plaintext socket is writable, they are sent at once with one
  /// `sendmsg`, and only the unsent rest is copied.
  package func write(slices: [ArraySlice<UInt8>]) {
    loop.assertCurrent()
    let hasLargeSlice = slices.contains { $0.count >= LoopLimits.directWriteThreshold }
    guard hasLargeSlice, state == .open, tlsState == nil, !interest.contains(.write) else {
      return write { for slice in slices { $0 += slice } }
    }
    sentBytes += sendQueue.send(followedBy: slices, to: descriptor)
    scheduleFlush()
  }

  /// Lets `body` append directly to the send queue, which is flushed by the end of the current event loop iteration.
  /// Does not call `body` if the connection is closing or closed.
  package func write(_ body: (inout [UInt8]) -> Void) {
    loop.assertCurrent()
    guard state == .open else { return }
    body(&sendQueue.bytes)
    scheduleFlush()
  }

  private func scheduleFlush() {
    if isCongested { wasCongested = true }
    guard !isFlushScheduled else { return }
    isFlushScheduled = true
    loop.scheduleFlush(self)
  }

  func flush() {
    isFlushScheduled = false
    guard state != .closed else { return }
    do throws(LoopError) {
      if let tlsState {
        try send(tlsState)
      } else {
        sendQueue.removeFirst(try send(sendQueue.bytes, from: sendQueue.start))
      }
    } catch { return writeFailed(error) }
    afterFlush()
  }

  /// Sends the bytes from offset `start`, and returns the number written to the socket.
  private func send(_ bytes: [UInt8], from start: Int) throws(LoopError) -> Int {
    let count = Socket.send(bytes, from: start, to: descriptor)
    guard count >= 0 else { throw LoopError(errno: errno, "write to \(peer)") }
    sentBytes += count
    return count
  }

  /// Fails the connection after a write error. Reads first, because the peer may have sent an error response before it
  /// closed.
  private func writeFailed(_ error: LoopError) {
    if state == .open, interest.contains(.read) { read() }
    if state != .closed { end(with: error) }
  }

  private func afterFlush() {
    sendQueue.compact()
    // Request `EPOLLOUT` only if there is data that can be sent. Plaintext that is waiting for the TLS handshake cannot
    // be sent yet.
    setInterest(.write, queuedBytes > 0 && (tlsState?.hasOutput ?? true))
    if queuedBytes == 0, case .closing = state { return startLingering() }
    if wasCongested, queuedBytes <= LoopLimits.lowWatermark, state == .open {
      wasCongested = false
      delegate?.connectionDrained(self)
    }
  }

  // MARK: Closing

  /// Closes gracefully: flushes the send queue, sends FIN, and lingers. A peer that accepts no data for
  /// `LoopLimits.closeStallTimeout` is disconnected. The delegate receives no further callbacks.
  ///
  /// Lingering means reading and discarding input until the peer closes, for at most `LoopLimits.lingerTimeout`.
  /// Closing a socket with unread input would send RST, which can make the peer discard data that it has not read yet.
  ///
  /// - Parameters:
  ///   - slots: limits the number of lingering connections. If no slot is free, the connection closes right after the
  ///     flush.
  ///   - onFlushed: called once, when all data has been written to the socket or the connection is closed before that.
  ///     It is called immediately if the connection is already closing or closed.
  package func closeAfterFlush(lingeringIn slots: LingerSlots? = nil, onFlushed: (() -> Void)? = nil) {
    loop.assertCurrent()
    guard state == .open else {
      onFlushed?()
      return
    }
    state = .closing
    delegate = nil
    self.onFlushed = onFlushed
    lingerSlots = slots
    setInterest([.read, .peerClosed], false)
    startStallTimer()
    scheduleFlush()
  }

  /// Closes the connection if a whole `LoopLimits.closeStallTimeout` passes in which no data is sent.
  private func startStallTimer() {
    let sent = sentBytes
    closingTimer = loop.schedule(after: LoopLimits.closeStallTimeout) { [self] in
      if sentBytes == sent { close() } else { startStallTimer() }
    }
  }

  private func startLingering() {
    if resetsUnlessFlushed { resetsUnlessFlushed = false }
    guard lingerSlots?.tryAcquire() ?? true else { return close() }
    state = .lingering
    notifyFlushed()
    shutdown(descriptor, Int32(SHUT_WR))
    setInterest(.read, true)
    closingTimer?.cancel()
    closingTimer = loop.schedule(after: LoopLimits.lingerTimeout) { [self] in close() }
  }

  private func notifyFlushed() { if let onFlushed = onFlushed.take() { onFlushed() } }

  private func discardInput() {
    for _ in 0..<LoopLimits.maxReadsPerEvent {
      let count = recv(descriptor, loop.receiveBuffer.baseAddress, loop.receiveBuffer.count, 0)
      if count > 0 { continue }
      if count == 0 || (errno != EAGAIN && errno != EINTR) { close() }
      return
    }
  }

  /// Closes immediately and discards queued data. The delegate is not notified.
  package func close() {
    guard state != .closed else { return }
    loop.assertCurrent()
    if state == .lingering { lingerSlots?.release() }
    if state == .open, let tlsState, tlsState.stream.isHandshakeComplete, queuedBytes == 0, !resetsUnlessFlushed {
      // Send `close_notify`, so that the peer can distinguish this close from truncation.
      tlsState.stream.sendCloseNotify()
      _ = try? send(tlsState.stream.pendingOutput, from: 0)
    }
    state = .closed
    watch?.cancel()
    watch = nil
    Glibc.close(descriptor)
    sendQueue = SendQueue()
    closingTimer.take()?.cancel()
    tlsState?.releaseHandshakeCallback()
    delegate = nil
    notifyFlushed()
  }

  package var isOpen: Bool { state == .open }

  /// Reports EOF or an error to the delegate. An error also closes the connection, which releases the delegate.
  ///
  /// - Parameter sentErrorResponse: whether a plaintext error response was sent to a peer that does not speak TLS. If
  ///   so, the connection closes gracefully, because RST could make the peer discard that response.
  private func end(with error: LoopError?, sentErrorResponse: Bool = false) {
    let delegate = self.delegate
    if sentErrorResponse { closeAfterFlush() } else if error != nil { close() }
    if error == nil, exchange(&hasReportedEOF, with: true) { return }
    delegate?.connection(self, endedWith: error)
  }

  private func setInterest(_ readiness: Readiness, _ isEnabled: Bool) {
    loop.assertCurrent()
    let newInterest = isEnabled ? interest.union(readiness) : interest.subtracting(readiness)
    guard newInterest != interest || watch == nil else { return }
    interest = newInterest
    if let watch { return watch.update(interest) }
    guard state != .closed, !interest.isEmpty else { return }
    reregister()
  }

  private func reregister() {
    do throws(LoopError) {
      watch = try loop.watch(descriptor, interest) { [self] in handle($0) }
    } catch {
      // Defer the error, to avoid reentering the delegate.
      loop.execute { [self] in end(with: error) }
    }
  }
}
