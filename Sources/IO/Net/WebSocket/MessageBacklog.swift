import Clockwork
import HTTP
import Loop

/// Messages that do not fit into their connection's queue. Each is sent in fragments, as fast as the peer takes them:
/// a value of 60 MiB is copied nowhere at once, and the answers to pings may stand between its parts.
struct MessageBacklog {
  /// A message that is not longer is queued as it comes, and so long is a fragment.
  static let pieceBytes = 128 << 10

  private struct Message {
    let isText: Bool
    /// None is empty; what has left of them is taken away.
    var parts: [ArraySlice<UInt8>]
    var next = 0
    var hasBegun = false
  }

  private var messages = FIFO<Message>()
  /// The one that is being sent.
  private var current: Message?
  private(set) var bytes = 0

  var isEmpty: Bool { current == nil && messages.isEmpty }

  /// - Parameter parts: not all of them empty.
  mutating func append(_ parts: [ArraySlice<UInt8>], isText: Bool) {
    let parts = parts.filter { !$0.isEmpty }
    bytes += parts.reduce(0) { $0 + $1.count }
    messages.append(Message(isText: isText, parts: parts))
  }

  /// Appends the frame of the next fragment.
  mutating func writeNext(to output: inout [UInt8]) {
    guard var message = current.take() ?? messages.popFirst() else { return }
    let piece = message.parts[message.next].prefix(Self.pieceBytes)
    message.parts[message.next].removeFirst(piece.count)
    if message.parts[message.next].isEmpty { message.next += 1 }
    let isLast = message.next == message.parts.count
    WebSocketWire.appendPart(piece, isText: message.isText, isFirst: !message.hasBegun, isLast: isLast, to: &output)
    bytes -= piece.count
    message.hasBegun = true
    if !isLast { current = message }
  }
}
