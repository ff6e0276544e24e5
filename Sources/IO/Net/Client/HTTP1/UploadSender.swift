import Loop

/// Streams a request body to a connection as fast as the server reads it. The body is sent with its declared length, or
/// with the chunked transfer coding (RFC 9112, section 7.1) if it has none.
struct UploadSender {
  enum Progress {
    /// Sending continues when the upload has more data or the connection's write buffer has drained.
    case underWay
    case over
    /// The upload ended before its declared length, so the request cannot be completed.
    case tooShort(sent: Int, of: Int)
  }

  private let upload: HTTPUpload
  /// The request head; nil once written. If the upload has a `source`, the head is held back and sent with the first
  /// block, so that a fast server cannot respond between the two.
  private var head: [UInt8]?
  private var sent = 0
  private(set) var isOver = false

  init(_ upload: HTTPUpload, head: [UInt8]) {
    (self.upload, self.head) = (upload, head)
    upload.rewind()
  }

  var hasBegun: Bool { head == nil }

  mutating func send(on connection: TCPConnection) -> Progress {
    guard hasBegun || upload.source == nil || upload.queuedBytes > 0 || upload.byteCount == 0 else { return .underWay }
    if let head = head.take() { connection.write(head) }
    while !isOver, !connection.isCongested {
      let left = upload.byteCount.map { $0 - sent } ?? .max
      if left == 0 { break }
      // An `UploadSource` limits the memory of its blocks, so they must not accumulate in the connection's write
      // buffer.
      if upload.source != nil, sent > 0, connection.queuedBytes > 0 {
        connection.requestDrainCallback()
        break
      }
      var piece = HTTPUpload.Piece.later
      let count = min(left, upload.queuedBytes, upload.source == nil ? ClientLimits.uploadPiece : .max)
      connection.write { output in
        if count > 0, upload.byteCount == nil {
          output += String(count, radix: 16).utf8
          output += "\r\n".utf8
        }
        piece = upload.take(count, into: &output)
        switch piece {
        case .bytes: if upload.byteCount == nil { output += "\r\n".utf8 }
        case .end: if upload.byteCount == nil { output += "0\r\n\r\n".utf8 }
        case .later: break
        }
      }
      switch piece {
      case .bytes(let count): sent += count
      case .end:
        if let byteCount = upload.byteCount { return .tooShort(sent: sent, of: byteCount) }
        isOver = true
      case .later: return .underWay
      }
    }
    if sent == upload.byteCount { isOver = true }
    return isOver ? .over : .underWay
  }
}
