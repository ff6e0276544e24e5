import TLS

/// The TLS state of a `TCPConnection`: its `TLSStream`, and how much of the ciphertext has been written to the socket.
///
/// Guarded by: the event loop thread of the connection that owns it.
final class TLSConnectionState {
  let stream: TLSStream
  /// The offset in `stream.pendingOutput` of the first ciphertext byte that has not been written to the socket.
  private(set) var start = 0
  private var onHandshake: (() -> Void)?

  init(_ stream: TLSStream, onHandshake: @escaping () -> Void) {
    self.stream = stream
    self.onHandshake = onHandshake
  }

  var pendingBytes: Int { stream.pendingOutput.count - start }
  var hasOutput: Bool { pendingBytes > 0 }

  /// Encrypts up to `LoopLimits.tlsChunkBytes` of the plaintext in `queue`, beginning at the given offset, and appends
  /// the ciphertext to `stream.pendingOutput`.
  ///
  /// - Returns: the number of plaintext bytes consumed. It is 0 if none are left or a TLS renegotiation is in progress.
  func encrypt(bytes queue: [UInt8], from offset: Int) throws(LoopError) -> Int {
    let count = min(queue.count - offset, LoopLimits.tlsChunkBytes)
    guard count > 0 else { return 0 }
    do throws(TLSFailure) {
      return try stream.encrypt(queue.span.bytes.extracting(offset..<offset + count)) ? count : 0
    } catch { throw LoopError(error) }
  }

  func markSent(_ count: Int) {
    start += count
    guard start == stream.pendingOutput.count else { return }
    // Keep the buffer's capacity for later output, unless a burst has made the buffer large.
    stream.pendingOutput.removeAll(
      keepingCapacity: stream.pendingOutput.capacity <= LoopLimits.maxRetainedCiphertextBytes)
    start = 0
  }

  /// Releases the handshake callback to break a retain cycle. The callback usually captures the connection, which owns
  /// this object.
  func releaseHandshakeCallback() { onHandshake = nil }

  func notifyHandshakeIfComplete() {
    guard stream.isHandshakeComplete, let onHandshake else { return }
    self.onHandshake = nil
    onHandshake()
  }
}
