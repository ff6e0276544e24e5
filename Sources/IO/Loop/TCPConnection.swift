import CLinux
import Glibc
package import TLS

/// What a connection tells its owner, on the loop's thread.
package protocol TCPConnectionDelegate: AnyObject {
  /// Bytes arrived. They live in the loop's receive buffer until the call returns: keep a copy of what is left over.
  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>)
  /// What was queued has gone below the low mark after `isCongested`.
  func connectionDrained(_ connection: TCPConnection)
  /// The peer sends no more (`error` nil), or the connection broke. Called at most once. After a plain end the other
  /// direction still works until `close()`.
  func connection(_ connection: TCPConnection, endedWith error: LoopError?)
}

/// A TCP stream on a loop, plain or under TLS: reads are pushed to the delegate, writes are queued and sent once a
/// turn.
///
/// The loop keeps it alive until it is closed, and it its delegate: an owner that lets go of one must close it. (Weak
/// references would make every retain of either take the slow path, several times a message.)
/// Guarded by: the loop's thread; each entry asserts it.
package final class TCPConnection: @unchecked Sendable {
  private enum State {
    case open
    /// The queue is still to be sent; then this side says so and waits a moment for the peer to close.
    case closing
    case lingering
    case closed
  }

  package let loop: EventLoop
  package let peer: SocketAddress
  /// Its owner, kept alive until the connection is closed.
  @exclusivity(unchecked) package var delegate: (any TCPConnectionDelegate)?
  let descriptor: Int32
  private var state = State.open
  private(set) var watch: Watch?
  private var interest: Readiness = []
  /// Since `stopReading()`.
  private var ignoresEnd = false
  private var hasEnded = false
  // Unchecked: what fills it is handed nothing that could come back here.
  @exclusivity(unchecked) private var output = SendQueue()
  private var flushIsDue = false
  private var wasCongested = false
  /// Of a connection that closes; it also keeps it alive, whose owner may have let go.
  private var closingTimer: LoopTimer?
  private var flushed: (() -> Void)?
  /// Where it may linger, and whence it has its place while it does; nil asks nobody.
  private var lingerPlaces: LingerPlaces?
  /// Bytes that the kernel has taken so far, as they go over the wire.
  package private(set) var sentBytes = 0
  /// Stands between the queue and the wire; nil: nothing does.
  private var seal: TLSSeal?
  /// Whether every end but a completed `closeAfterFlush` is a TCP reset, so that the peer can detect truncation.
  package var resetsUnlessFlushed = false { didSet { if state != .closed { setResetOnClose(resetsUnlessFlushed) } } }

  /// Takes over a connected descriptor. Nothing is read before `startReading()`.
  init(loop: EventLoop, descriptor: Int32, peer: SocketAddress) throws(LoopError) {
    (self.loop, self.descriptor, self.peer) = (loop, descriptor, peer)
    // Answers are written whole, once a turn: waiting for more to fill a segment only costs the peer time.
    Socket.set(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, 1)
    // A machine that vanishes says nothing: without these an answer that waits would hold its connection for ever.
    Socket.keepAlive(descriptor)
    do throws(LoopError) {
      watch = try loop.watch(descriptor, []) { [self] in handle($0) }
    } catch {
      state = .closed  // The descriptor stays the caller's, to close once.
      throw error
    }
  }

  deinit {
    guard state != .closed else { return }
    // In this order and on the loop: a number that is closed first may be another's when it is taken out of the epoll.
    let end = { @Sendable [descriptor, watch] in
      watch?.cancel()
      Glibc.close(descriptor)
    }
    if loop.isCurrent { end() } else { loop.execute { _ = end() } }
  }

  /// Connects on `loop`; `completion` is called once, within `timeout`.
  package static func connect(
    to address: SocketAddress, on loop: EventLoop, timeout: Duration,
    completion: @escaping (Result<TCPConnection, LoopError>) -> Void
  ) {
    TCPConnector.start(address, loop, timeout, completion)
  }

  package var localAddress: SocketAddress? { try? Socket.localAddress(descriptor) }

  // MARK: Reading

  package func startReading() {
    ignoresEnd = false
    setInterest([.read, .peerClosed], true)
    // Held back while nobody read. Not from within the owner's call.
    if endIsUntold { loop.execute { [self] in tellPeersEnd() } }
  }

  /// Back-pressure: the kernel's buffer fills and the peer is slowed down. Its going away is still noticed.
  package func pauseReading() { setInterest(.read, false) }

  /// As `pauseReading()`, and the peer's going away is not noticed either, unless something is still to be written: for
  /// an owner who wants all that it has sent before, at some later time.
  package func stopReading() {
    ignoresEnd = true
    setInterest([.read, .peerClosed], false)
  }

  private func handle(_ readiness: Readiness) {
    if ignoresEnd, interest.isEmpty, state == .open {
      // An end cannot be masked: it would wake the loop for ever.
      watch?.cancel()
      watch = nil
      return
    }
    if readiness.contains(.write) { flush() }
    if state == .lingering { return dropInput() }
    guard state == .open else {
      if !readiness.isDisjoint(with: .failed) { close() }
      return
    }
    if interest.contains(.read), !readiness.isDisjoint(with: [.read, .peerClosed, .failed]) {
      read()
    } else if !readiness.isDisjoint(with: .failed) {
      end(with: LoopError(errno: Socket.pendingError(descriptor), "connection with \(peer)"))
    } else if readiness.contains(.peerClosed), !interest.contains(.read) {
      // Unread bytes may still wait in the kernel; who has paused reading learns only that no more will come.
      setInterest(.peerClosed, false)
      end(with: nil)
    }
  }

  private func read() {
    for _ in 0..<LoopLimits.readsPerEvent {
      let count = recv(descriptor, loop.scratch.baseAddress, loop.scratch.count, 0)
      if count > 0 {
        if let seal {
          open(seal, count)
        } else {
          delegate?.connection(self, received: Span(_unsafeElements: UnsafeBufferPointer(loop.scratch)[..<count]))
        }
        guard state == .open, interest.contains(.read), count == loop.scratch.count else { return }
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

  /// Speaks TLS from here on, as its first words or the peer's. What is written before both sides agree waits for that.
  ///
  /// - Parameter agreed: called once, before anything that the peer says then. Where they do not agree the delegate is
  ///   told of an end with the code `tls`.
  package func secure(by stream: TLSStream, agreed: @escaping () -> Void = {}) {
    seal = TLSSeal(stream, agreed: agreed)
    flushSoon()
  }

  package var tls: TLSStream? { seal?.stream }

  /// Whether the peer has said itself that no more comes. Under TLS an end without that may be anybody's.
  package var endIsPeers: Bool { seal?.stream.peerHasEnded ?? true }

  /// Reads what has come under the seal, `count` bytes of the receive buffer.
  private func open(_ seal: TLSSeal, _ count: Int) {
    let clear = loop.clearText
    let readable: Int
    do throws(TLSFailure) {
      readable = try seal.stream.receive(
        UnsafeRawBufferPointer(start: loop.scratch.baseAddress, count: count), into: clear)
    } catch {
      // The peer is told why, as far as that can still be sent.
      _ = try? send(seal)
      return end(with: LoopError(error), isTold: error.cause == .notTLS && seal.stream.answersOthers)
    }
    guard seal.pendingBytes <= LoopLimits.congestedBytes else {
      return end(with: LoopError(TLSFailure(.other, "it sends TLS messages but does not read the responses")))
    }
    if seal.hasOutput || queuedBytes > 0 { flushSoon() }
    seal.tellAgreed()
    guard state == .open else { return }
    if readable > 0 {
      // Guarded by: the loop's own buffer, until the call returns.
      let bytes = UnsafeRawBufferPointer(clear)[..<readable]
      delegate?.connection(self, received: Span(_unsafeBytes: bytes))
    }
    tellPeersEnd()
  }

  /// The peer has ended its TLS, and the owner has not heard of it.
  private var endIsUntold: Bool { seal?.stream.peerHasEnded == true && !hasEnded && state == .open }

  private func tellPeersEnd() {
    guard endIsUntold, interest.contains(.read) else { return }
    setInterest([.read, .peerClosed], false)
    end(with: nil)
  }

  /// Sends what is sealed, and seals no more of the queue at a time than is sent soon.
  private func send(_ seal: TLSSeal) throws(LoopError) {
    repeat {
      seal.sent(try send(seal.stream.sealed, from: seal.start))
      guard !seal.hasOutput, seal.stream.isOpen else { return }
      output.removeFirst(try seal.close(over: output.bytes, from: output.start))
      if case .closing = state, output.count == 0 { seal.stream.end() }
    } while seal.hasOutput
  }

  // MARK: Writing

  /// Bytes written but not yet taken by the kernel.
  package var queuedBytes: Int { output.count + (seal?.pendingBytes ?? 0) }
  /// Whether the owner should wait for `connectionDrained` before it writes more. What has bypassed the queue counts
  /// until the next flush, or a fast reader would keep the turn from ending.
  package var isCongested: Bool { queuedBytes + output.bypassedBytes > LoopLimits.congestedBytes }

  /// Has a flush call `connectionDrained` as if the connection had been congested.
  package func requestDrainNotice() { wasCongested = true }

  package func write(_ bytes: [UInt8]) { write { $0.append(contentsOf: bytes) } }

  /// Like `write` for a few parts. If one is long, they leave at once and without a copy, as far as they fit.
  package func write(slices: [ArraySlice<UInt8>]) {
    loop.assertCurrent()
    let hasLong = slices.contains { $0.count >= LoopLimits.unqueuedBytes }
    guard hasLong, state == .open, seal == nil, !interest.contains(.write) else {
      return write { for slice in slices { $0 += slice } }
    }
    sentBytes += output.send(followedBy: slices, to: descriptor)
    flushSoon()
  }

  /// Writes straight into the queue, which is sent when this turn ends. Ignored once the connection closes.
  package func write(_ body: (inout [UInt8]) -> Void) {
    loop.assertCurrent()
    guard state == .open else { return }
    body(&output.bytes)
    flushSoon()
  }

  private func flushSoon() {
    if isCongested { wasCongested = true }
    guard !flushIsDue else { return }
    flushIsDue = true
    loop.flushAtTurnEnd(self)
  }

  func flush() {
    flushIsDue = false
    guard state != .closed else { return }
    do throws(LoopError) {
      if let seal { try send(seal) } else { output.removeFirst(try send(output.bytes, from: output.start)) }
    } catch { return writeFailed(error) }
    afterFlush()
  }

  /// Returns how many of the bytes behind `start` the kernel has taken.
  private func send(_ bytes: [UInt8], from start: Int) throws(LoopError) -> Int {
    let count = Socket.send(bytes, from: start, to: descriptor)
    guard count >= 0 else { throw LoopError(errno: errno, "write to \(peer)") }
    sentBytes += count
    return count
  }

  /// A peer that takes no more may have said why: what it sent before is read first.
  private func writeFailed(_ error: LoopError) {
    if state == .open, interest.contains(.read) { read() }
    if state != .closed { end(with: error) }
  }

  private func afterFlush() {
    output.compact()
    // What waits for both sides to agree on TLS does not wait for the kernel.
    setInterest(.write, queuedBytes > 0 && (seal?.hasOutput ?? true))
    if queuedBytes == 0, case .closing = state { return waitForPeer() }
    if wasCongested, queuedBytes <= LoopLimits.drainedBytes, state == .open {
      wasCongested = false
      delegate?.connectionDrained(self)
    }
  }

  // MARK: Ending

  /// Sends what is queued, then closes; a peer that takes nothing of it for a while is cut off. The delegate is told
  /// nothing more. What the peer still sends is read and dropped for a moment, because closing on unread bytes is a
  /// reset, which can destroy the answer before the peer has read it.
  ///
  /// - Parameters:
  ///   - places: where it takes a place for that moment; without one it closes at once.
  ///   - flushed: called once, when the kernel has taken everything or the connection broke first.
  package func closeAfterFlush(lingeringIn places: LingerPlaces? = nil, flushed: (() -> Void)? = nil) {
    loop.assertCurrent()
    guard state == .open else {
      flushed?()
      return
    }
    state = .closing
    delegate = nil
    self.flushed = flushed
    lingerPlaces = places
    setInterest([.read, .peerClosed], false)
    watchProgress()
    flushSoon()
  }

  private func watchProgress() {
    let sent = sentBytes
    closingTimer = loop.schedule(after: LoopLimits.closingStall) { [self] in
      if sentBytes == sent { close() } else { watchProgress() }
    }
  }

  private func waitForPeer() {
    if resetsUnlessFlushed { resetsUnlessFlushed = false }
    guard lingerPlaces?.take() ?? true else { return close() }
    state = .lingering
    notifyFlushed()
    shutdown(descriptor, Int32(SHUT_WR))
    setInterest(.read, true)
    closingTimer?.cancel()
    closingTimer = loop.schedule(after: LoopLimits.linger) { [self] in close() }
  }

  private func notifyFlushed() { if let flushed = flushed.take() { flushed() } }

  private func dropInput() {
    for _ in 0..<LoopLimits.readsPerEvent {
      let count = recv(descriptor, loop.scratch.baseAddress, loop.scratch.count, 0)
      if count > 0 { continue }
      if count == 0 || (errno != EAGAIN && errno != EINTR) { close() }
      return
    }
  }

  /// Closes at once; what is queued is lost. The delegate is not told.
  package func close() {
    guard state != .closed else { return }
    loop.assertCurrent()
    if state == .lingering { lingerPlaces?.giveBack() }
    if state == .open, let seal, seal.stream.isOpen, queuedBytes == 0, !resetsUnlessFlushed {
      // So that the peer knows that nobody else has cut it off.
      seal.stream.end()
      _ = try? send(seal.stream.sealed, from: 0)
    }
    state = .closed
    watch?.cancel()
    watch = nil
    Glibc.close(descriptor)
    output = SendQueue()
    closingTimer.take()?.cancel()
    seal?.forgetCallback()
    delegate = nil
    notifyFlushed()
  }

  package var isOpen: Bool { state == .open }

  /// - Parameter isTold: the peer has got an answer, which a reset would take from it.
  private func end(with error: LoopError?, isTold: Bool = false) {
    let delegate = self.delegate
    if isTold { closeAfterFlush() } else if error != nil { close() }
    guard !hasEnded else { return }
    hasEnded = true
    delegate?.connection(self, endedWith: error)
  }

  private func setInterest(_ readiness: Readiness, _ isWanted: Bool) {
    loop.assertCurrent()
    let wanted = isWanted ? interest.union(readiness) : interest.subtracting(readiness)
    guard wanted != interest || watch == nil else { return }
    interest = wanted
    if let watch { return watch.update(interest) }
    guard state != .closed, !interest.isEmpty else { return }
    watchAgain()
  }

  private func watchAgain() {
    do throws(LoopError) {
      watch = try loop.watch(descriptor, interest) { [self] in handle($0) }
    } catch {
      // Not from within the owner's call.
      loop.execute { [self] in end(with: error) }
    }
  }
}
