/// Splits the byte stream from a PostgreSQL server into messages. A message body is copied only once, from the input
/// into `body`; a decoded row then keeps that array as its storage.
struct BackendDecoder {
  /// The size of a message header: a type byte, and a 4-byte length that includes itself.
  private static let headerBytes = 5

  private var header: [UInt8] = []
  private var body: [UInt8] = []
  /// The body size that the current message's header announces.
  private var bodyBytes = 0

  /// Consumes `input` up to the end of the next message and returns the message. Returns nil if all input was consumed
  /// and the message is still incomplete.
  ///
  /// - Parameter expectsRows: whether DataRow is allowed. Only rows can be large, so an unrequested one is rejected
  ///   before memory is reserved for it.
  mutating func next(from input: inout ArraySlice<UInt8>, expectsRows: Bool) throws(PostgresError) -> BackendMessage? {
    if header.count < Self.headerBytes {
      guard Self.fill(&header, to: Self.headerBytes, from: &input) else { return nil }
      guard let limit = BackendMessage.maximumSize(ofType: header[0]), expectsRows || header[0] != UInt8(ascii: "D")
      else { throw .protocolViolation("unexpected message type 0x\(String(header[0], radix: 16))") }
      bodyBytes = header.dropFirst().reduce(0) { $0 << 8 | Int($1) } - 4
      guard (0...limit).contains(bodyBytes) else { throw .protocolViolation("a message has \(bodyBytes) bytes") }
      body.reserveCapacity(bodyBytes)
    }
    guard Self.fill(&body, to: bodyBytes, from: &input) else { return nil }
    defer {
      header.removeAll(keepingCapacity: true)
      body = []
    }
    return try BackendMessage(type: header[0], body: body)
  }

  /// Moves bytes from `input` to `buffer` until `buffer` has `count` bytes, and returns whether it has that many.
  private static func fill(_ buffer: inout [UInt8], to count: Int, from input: inout ArraySlice<UInt8>) -> Bool {
    let chunk = input.prefix(count - buffer.count)
    buffer += chunk
    input = input.dropFirst(chunk.count)
    return buffer.count == count
  }
}
