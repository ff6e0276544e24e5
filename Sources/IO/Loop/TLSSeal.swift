import TLS

/// A connection's TLS, and how much of what it made the kernel has taken.
///
/// Guarded by: the connection that holds it.
final class TLSSeal {
  let stream: TLSStream
  /// Where the unsent part of the stream's output begins.
  private(set) var start = 0
  private var agreed: (() -> Void)?

  init(_ stream: TLSStream, agreed: @escaping () -> Void) { (self.stream, self.agreed) = (stream, agreed) }

  var pendingBytes: Int { stream.sealed.count - start }
  var hasOutput: Bool { pendingBytes > 0 }

  /// Seals what is queued behind `start`, or a piece of it: returns how much; nothing while TLS begins anew.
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
    // A burst's buffer is given back; a usual request's is kept for the next one.
    stream.sealed.removeAll(keepingCapacity: stream.sealed.capacity <= LoopLimits.keptSealBytes)
    start = 0
  }

  /// The callback usually captures the connection, which holds this seal.
  func forgetCallback() { agreed = nil }

  func tellAgreed() {
    guard stream.isOpen, let agreed else { return }
    self.agreed = nil
    agreed()
  }
}
