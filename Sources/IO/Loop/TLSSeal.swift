import TLS

/// The TLS state of a `TCPConnection`: its `TLSStream`, and how much of the ciphertext has been written to the socket.
///
/// Guarded by: the event loop thread of the connection that owns it.
final class TLSSeal {
  let stream: TLSStream
  /// The offset of the first unsent byte of the stream's ciphertext.
  private(set) var start = 0
  private var agreed: (() -> Void)?

  init(_ stream: TLSStream, agreed: @escaping () -> Void) { (self.stream, self.agreed) = (stream, agreed) }

  var pendingBytes: Int { stream.sealed.count - start }
  var hasOutput: Bool { pendingBytes > 0 }

  /// Encrypts up to `LoopLimits.sealedBytes` of `queue` from offset `start`. Returns the number of bytes consumed,
  /// which is 0 during a renegotiation.
  func close(over queue: [UInt8], from start: Int) throws(LoopError) -> Int {
    let count = min(queue.count - start, LoopLimits.sealedBytes)
    guard count > 0 else { return 0 }
    do throws(TLSFailure) {
      return try stream.seal(queue.span.bytes.extracting(start..<start + count)) ? count : 0
    } catch { throw LoopError(error) }
  }

  func sent(_ count: Int) {
    start += count
    guard start == stream.sealed.count else { return }
    // Keep the capacity for the next request, unless a burst has made the buffer large.
    stream.sealed.removeAll(keepingCapacity: stream.sealed.capacity <= LoopLimits.keptSealBytes)
    start = 0
  }

  /// Releases the handshake callback to break a retain cycle: it usually captures the connection that owns this object.
  func forgetCallback() { agreed = nil }

  func tellAgreed() {
    guard stream.isOpen, let agreed else { return }
    self.agreed = nil
    agreed()
  }
}
