import Clockwork
import HTTP
import Loop

/// A queue of outgoing WebSocket messages that do not yet fit in the connection's write queue. Each is sent in
/// fragments as fast as the peer reads, so a large message, such as 60 MiB, is not copied into the write queue in one
/// step, and pongs can be sent between fragments.
struct MessageBacklog {
  /// The maximum size of a fragment. While the backlog is empty, `WebSocketConnection` writes a message of at most this
  /// size straight to the connection.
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

  /// - Parameter parts: the payload. At least one part must be non-empty.
  mutating func append(_ parts: [ArraySlice<UInt8>], isText: Bool) {
    let parts = parts.filter { !$0.isEmpty }
    bytes += parts.reduce(0) { $0 + $1.count }
    messages.append(Message(isText: isText, parts: parts))
  }

  /// Appends the frame for the next fragment to `output`.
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
