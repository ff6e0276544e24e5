import Loop

/// Streams a request body for `HTTP1Connection`, as fast as the server reads it. The body is an `HTTPUpload`: a queue
/// of bytes that the caller writes to, or that is filled on demand from an `UploadSource`, such as a file. It is sent
/// with its declared length, or with the chunked transfer coding (RFC 9112, section 7.1) if it has none.
struct UploadSender {
  enum Progress {
    /// The body is not completely written. Call `send` again when the upload has more data or the connection's write
    /// buffer has drained.
    case inProgress
    case finished
    /// The upload ended before its declared length, so the request cannot be completed.
    case tooShort(sent: Int, of: Int)
  }

  private let upload: HTTPUpload
  /// The request head; nil once written. If the upload reads its data on demand from an `UploadSource`, the head is
  /// held back until the first block of the body is available. Both are then sent together, so that a fast server
  /// cannot respond before the body has started.
  private var head: [UInt8]?
  private var sent = 0
  private(set) var isFinished = false

  init(_ upload: HTTPUpload, head: [UInt8]) {
    self.upload = upload
    self.head = head
    upload.rewind()
  }

  var hasBegun: Bool { head == nil }

  mutating func send(on connection: TCPConnection) -> Progress {
    guard hasBegun || upload.source == nil || upload.queuedBytes > 0 || upload.byteCount == 0 else {
      return .inProgress
    }
    if let head = head.take() { connection.write(head) }
    while !isFinished, !connection.isCongested {
      let remaining = upload.byteCount.map { $0 - sent } ?? .max
      if remaining == 0 { break }
      // An upload from an `UploadSource` is meant to hold only one block in memory. The next block therefore waits
      // until the previous one has left the connection's write buffer.
      if upload.source != nil, sent > 0, connection.queuedBytes > 0 {
        connection.requestDrainCallback()
        break
      }
      var readResult = HTTPUpload.ReadResult.wouldBlock
      let count = min(remaining, upload.queuedBytes, upload.source == nil ? ClientLimits.uploadChunkBytes : .max)
      connection.write { output in
        if count > 0, upload.byteCount == nil {
          output += String(count, radix: 16).utf8
          output += "\r\n".utf8
        }
        readResult = upload.read(count, into: &output)
        switch readResult {
        case .bytes: if upload.byteCount == nil { output += "\r\n".utf8 }
        case .end: if upload.byteCount == nil { output += "0\r\n\r\n".utf8 }
        case .wouldBlock: break
        }
      }
      switch readResult {
      case .bytes(let count): sent += count
      case .end:
        if let byteCount = upload.byteCount { return .tooShort(sent: sent, of: byteCount) }
        isFinished = true
      case .wouldBlock: return .inProgress
      }
    }
    if sent == upload.byteCount { isFinished = true }
    return isFinished ? .finished : .inProgress
  }
}
