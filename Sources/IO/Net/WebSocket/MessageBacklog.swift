import Clockwork
import HTTP
import Loop

/// A queue of outgoing WebSocket messages that wait to be copied into the connection's write queue.
///
/// Each message is copied one fragment at a time, as fast as the peer reads. This keeps the write queue short even
/// during a very large message, so that pongs can be sent between fragments.
struct MessageBacklog {
  /// The maximum payload size of a fragment. `WebSocketConnection` bypasses the backlog if the backlog is empty and the
  /// message fits in one fragment.
  static let maxFragmentBytes = 128 << 10

  private struct Message {
    let isText: Bool
    /// The payload, in non-empty parts. Bytes are removed as they are sent.
    var parts: [ArraySlice<UInt8>]
    // The index of the first part that still has unsent bytes.
    var partIndex = 0
    var hasBegun = false
  }

  private var messages = FIFO<Message>()
  /// The message that is partly sent.
  private var current: Message?
  /// The number of unsent payload bytes.
  private(set) var bytes = 0

  var isEmpty: Bool { current == nil && messages.isEmpty }

  /// Adds a message to the end of the queue. Its payload is the concatenation of `parts`, and must not be empty.
  mutating func append(_ parts: [ArraySlice<UInt8>], isText: Bool) {
    let parts = parts.filter { !$0.isEmpty }
    bytes += parts.reduce(0) { $0 + $1.count }
    messages.append(Message(isText: isText, parts: parts))
  }

  /// Removes the next fragment from the backlog and appends it to `output` as a frame. Does nothing if the backlog is
  /// empty.
  mutating func writeNext(to output: inout [UInt8]) {
    guard var message = current.take() ?? messages.popFirst() else { return }
    let fragment = message.parts[message.partIndex].prefix(Self.maxFragmentBytes)
    message.parts[message.partIndex].removeFirst(fragment.count)
    if message.parts[message.partIndex].isEmpty { message.partIndex += 1 }
    let isLast = message.partIndex == message.parts.count
    WebSocketWire.appendFragment(
      fragment, isText: message.isText, isFirst: !message.hasBegun, isLast: isLast, to: &output)
    bytes -= fragment.count
    message.hasBegun = true
    if !isLast { current = message }
  }
}
