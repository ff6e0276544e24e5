internal import HTTP
internal import JSON
internal import Net

/// Sends a JSON response that lists tasks, `{…,"tasks":[…]}`, no faster than the client reads it.
///
/// Guarded by: the task pool's event loop.
final class TaskListResponse: @unchecked Sendable {
  /// The approximate chunk size. A response that fits in one chunk is sent with a `Content-Length`.
  private static let chunkBytes = 256 << 10

  private let exchange: HTTPExchange
  private let next: () -> [ArraySlice<UInt8>]?
  private var chunk: [UInt8]
  /// The parts of a large element, which are written after `chunk` without being copied.
  private var largeElementParts: [ArraySlice<UInt8>] = []
  private var isFirst = true
  /// Whether the end of the JSON document has been generated.
  private var isComplete = false

  /// - Parameters:
  ///   - members: writes the object's members other than `tasks`.
  ///   - next: returns the next element of the list, or nil after the last element.
  init(_ exchange: HTTPExchange, _ members: (inout JSONWriter) -> Void, next: @escaping () -> [ArraySlice<UInt8>]?) {
    self.exchange = exchange
    self.next = next
    var writer = JSONWriter()
    writer.object(members)
    // Drops the closing brace, so that the `tasks` member can be appended.
    chunk = Array(writer.bytes.dropLast())
    if chunk.count > 1 { chunk.append(UInt8(ascii: ",")) }
    chunk += #""tasks":["#.utf8
  }

  /// - Parameter completion: called after the last element is written. Not called if the client disconnects earlier.
  func send(_ status: Int, _ headers: HTTPHeaders, completion: @escaping () -> Void) {
    fill()
    if isComplete {
      exchange.respond(status: status, headers: headers, body: chunk)
      return completion()
    }
    exchange.startStream(status: status, headers: headers)
    sendRemaining(completion)
  }

  private func sendRemaining(_ completion: @escaping () -> Void) {
    while exchange.isOpen {
      exchange.write(chunk)
      for part in largeElementParts { exchange.write(part) }
      chunk = []
      largeElementParts = []
      if isComplete {
        exchange.finish()
        return completion()
      }
      if exchange.isCongested { return exchange.onDrain { [self] in fillAndSend(completion) } }
      fill()
    }
  }

  private func fillAndSend(_ completion: @escaping () -> Void) {
    guard exchange.isOpen else { return }
    fill()
    sendRemaining(completion)
  }

  /// Appends elements to `chunk` until it is full, an element has several parts (is large), or the list ends.
  private func fill() {
    while chunk.count < Self.chunkBytes, largeElementParts.isEmpty {
      guard let element = next() else {
        isComplete = true
        chunk += "]}".utf8
        return
      }
      if !isFirst { chunk.append(UInt8(ascii: ",")) }
      isFirst = false
      if element.count == 1 { chunk += element[0] } else { largeElementParts = element }
    }
  }
}
