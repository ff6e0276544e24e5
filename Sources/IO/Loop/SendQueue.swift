/// The send buffer of a connection: bytes that are not yet written to the socket, or encrypted.
struct SendQueue {
  var bytes: [UInt8] = []
  /// The bytes before this offset have left.
  private(set) var start = 0
  /// The bytes that were sent without being queued since the last `compact()`.
  private(set) var bypassedBytes = 0

  var count: Int { bytes.count - start }

  mutating func removeFirst(_ count: Int) { start += count }

  /// Sends the queue and then `more` in one call, and copies only the part that the kernel has no room for. A failure
  /// is left to the next flush, which meets it again.
  ///
  /// - Returns: how many bytes the kernel has taken.
  mutating func send(followedBy more: [ArraySlice<UInt8>], to descriptor: Int32) -> Int {
    let sent = max(0, Socket.send([bytes[start...]] + more, to: descriptor))
    var bypassed = max(0, sent - count)
    (start, bypassedBytes) = (start + sent - bypassed, bypassedBytes + bypassed)
    for part in more {
      bytes += part.dropFirst(bypassed)
      bypassed = max(0, bypassed - part.count)
    }
    return sent
  }

  /// Frees the room of what has left. A burst's buffer is given back; that of a usual response is kept.
  mutating func compact() {
    bypassedBytes = 0
    if count == 0 {
      bytes.removeAll(keepingCapacity: bytes.capacity <= LoopLimits.drainedBytes)
      start = 0
    } else if start > bytes.count / 2 {
      bytes.removeFirst(exchange(&start, with: 0))
    }
  }
}
