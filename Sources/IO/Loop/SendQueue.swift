/// A connection's send buffer: the bytes that are waiting to be written to the socket or, with TLS, to be encrypted.
struct SendQueue {
  var bytes: [UInt8] = []
  /// The offset of the first unsent byte.
  private(set) var start = 0
  /// The number of bytes that `send` has written to the socket without first copying them into `bytes`.
  /// `TCPConnection.isCongested` counts them as if they were queued. `compact()` resets the number to 0.
  private(set) var bypassedBytes = 0

  var count: Int { bytes.count - start }

  mutating func removeFirst(_ count: Int) { start += count }

  /// Sends the queued bytes and then `more` in one `sendmsg`, and queues only the part of `more` that was not sent. An
  /// error counts as 0 bytes sent: the data stays queued, so the connection encounters the error again when it next
  /// writes to the socket.
  ///
  /// - Returns: the number of bytes written to the socket.
  mutating func send(followedBy more: [ArraySlice<UInt8>], to descriptor: Int32) -> Int {
    let sent = max(0, Socket.send([bytes[start...]] + more, to: descriptor))
    var bypassed = max(0, sent - count)
    start = start + sent - bypassed
    bypassedBytes += bypassed
    for part in more {
      bytes += part.dropFirst(bypassed)
      bypassed = max(0, bypassed - part.count)
    }
    return sent
  }

  /// Discards the bytes already sent, if they make up more than half of the buffer. If everything was sent, the buffer
  /// keeps its capacity for later writes, unless that capacity exceeds `LoopLimits.lowWatermark`.
  mutating func compact() {
    bypassedBytes = 0
    if count == 0 {
      bytes.removeAll(keepingCapacity: bytes.capacity <= LoopLimits.lowWatermark)
      start = 0
    } else if start > bytes.count / 2 {
      bytes.removeFirst(exchange(&start, with: 0))
    }
  }
}
