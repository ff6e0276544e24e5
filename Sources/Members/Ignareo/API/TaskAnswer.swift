internal import HTTP
internal import JSON
internal import Net

/// Sends a JSON response that lists tasks, `{…,"tasks":[…]}`, no faster than the client reads it.
///
/// Guarded by: the task pool's event loop.
final class TaskAnswer: @unchecked Sendable {
  /// The approximate chunk size. A response that fits in one chunk is sent with a `Content-Length`.
  private static let pieceBytes = 256 << 10

  private let exchange: HTTPExchange
  private let next: () -> [ArraySlice<UInt8>]?
  private var piece: [UInt8]
  /// The parts of a large element, which are written after `piece` without being copied.
  private var long: [ArraySlice<UInt8>] = []
  private var isFirst = true
  /// Whether the end of the JSON document has been generated.
  private var isWhole = false

  /// - Parameters:
  ///   - members: writes the object's members other than `tasks`.
  ///   - next: returns the next element of the list, or nil after the last element.
  init(_ exchange: HTTPExchange, _ members: (inout JSONWriter) -> Void, next: @escaping () -> [ArraySlice<UInt8>]?) {
    (self.exchange, self.next) = (exchange, next)
    var writer = JSONWriter()
    writer.object(members)
    piece = Array(writer.bytes.dropLast())
    if piece.count > 1 { piece.append(UInt8(ascii: ",")) }
    piece += #""tasks":["#.utf8
  }

  /// - Parameter sent: called after the last element is written. Not called if the client disconnects earlier.
  func send(_ status: Int, _ headers: HTTPHeaders, sent: @escaping () -> Void) {
    fill()
    if isWhole {
      exchange.respond(status: status, headers: headers, body: piece)
      return sent()
    }
    exchange.startStream(status: status, headers: headers)
    sendRest(sent)
  }

  private func sendRest(_ sent: @escaping () -> Void) {
    while exchange.isOpen {
      exchange.write(piece)
      for part in long { exchange.write(part) }
      (piece, long) = ([], [])
      if isWhole {
        exchange.finish()
        return sent()
      }
      if exchange.isCongested { return exchange.onDrain { [self] in fillAndSend(sent) } }
      fill()
    }
  }

  private func fillAndSend(_ sent: @escaping () -> Void) {
    guard exchange.isOpen else { return }
    fill()
    sendRest(sent)
  }

  private func fill() {
    while piece.count < Self.pieceBytes, long.isEmpty {
      guard let element = next() else {
        isWhole = true
        piece += "]}".utf8
        return
      }
      if !isFirst { piece.append(UInt8(ascii: ",")) }
      isFirst = false
      if element.count == 1 { piece += element[0] } else { long = element }
    }
  }
}
