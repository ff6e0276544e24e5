import Clockwork
import Loop

/// A queue of response body bytes that the request handler has written but that do not yet fit in the connection's
/// write queue. Each `HTTPExchange` (one request and its response) has one. The bytes are moved to the write queue in
/// chunks, because copying a large body, such as 60 MiB, in one step would block every other connection on the event
/// loop.
struct ResponseBacklog {
  /// The maximum size of a chunk. A write of at most this size bypasses an empty backlog: `HTTPExchange` passes it
  /// straight to the connection.
  static let maxChunkBytes = 128 << 10

  private var parts = FIFO<ArraySlice<UInt8>>()
  /// The number of bytes of the first part that have already been dequeued.
  private var firstPartOffset = 0
  /// The number of bytes in the backlog.
  private(set) var byteCount = 0

  var isEmpty: Bool { byteCount == 0 }

  mutating func append(_ part: ArraySlice<UInt8>) {
    parts.append(part)
    byteCount += part.count
  }

  /// Removes and returns the next chunk, or nil if the backlog is empty.
  mutating func next() -> ArraySlice<UInt8>? {
    guard let first = parts.first else { return nil }
    let chunk = first.dropFirst(firstPartOffset).prefix(Self.maxChunkBytes)
    firstPartOffset += chunk.count
    byteCount -= chunk.count
    if firstPartOffset == first.count {
      _ = parts.popFirst()
      firstPartOffset = 0
    }
    return chunk
  }
}
