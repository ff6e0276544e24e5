/// A streamed request body, sent as fast as the server reads it. The caller either writes it in chunks or supplies an
/// `UploadSource` to read it from.
///
/// Guarded by: the event loop of the client that sends it; `HTTPTransfer.uploadDataAvailable` asserts this.
package final class HTTPUpload: @unchecked Sendable {
  enum ReadResult: Equatable {
    case bytes(Int)
    case end
    /// No bytes are available yet.
    case wouldBlock
  }

  /// The content length, or nil if the body is sent with chunked transfer coding.
  let byteCount: Int?
  let source: (any UploadSource)?
  /// The offset of the next block to read from `source`.
  private var sourceOffset = 0
  private var isReading = false
  private var queue: [UInt8] = []
  private var readIndex = 0
  private var isFinished = false
  private var wasCongested = false
  /// The HTTP request in progress that sends this body; nil until that request needs a connection.
  weak var transfer: HTTPTransfer?
  /// The callback that runs when the queue falls to its low watermark after `isCongested` was true.
  package var onDrain: (() -> Void)?

  /// Creates an upload that the caller feeds with `write` and ends with `finish`.
  ///
  /// - Parameter byteCount: the total number of bytes that will be written, if known. If fewer are written before
  ///   `finish`, the request is aborted. If more are written, the excess is not sent.
  package init(byteCount: Int? = nil) {
    self.byteCount = byteCount
    source = nil
  }

  /// Creates an upload that reads from `source`. It buffers at most one block, and reads the first block only once the
  /// request has a connection.
  package init(source: any UploadSource) {
    byteCount = source.byteCount
    self.source = source
  }

  /// Whether the writer should wait for `onDrain`.
  package var isCongested: Bool { queuedBytes > ClientLimits.uploadHighWatermark }

  package func write(_ bytes: [UInt8]) {
    precondition(!isFinished, "write after finish")
    queue.append(contentsOf: bytes)
    if isCongested { wasCongested = true }
    transfer?.uploadDataAvailable()
  }

  package func finish() {
    isFinished = true
    transfer?.uploadDataAvailable()
  }

  var queuedBytes: Int { queue.count - readIndex }

  /// Restarts the body from its first byte. Returns false if the upload has no `source`: such a body cannot be
  /// restarted, because bytes passed to `write` are discarded once sent.
  @discardableResult
  func rewind() -> Bool {
    guard source != nil else { return false }
    queue = []
    readIndex = 0
    sourceOffset = 0
    isFinished = byteCount == 0
    readBlock()
    return true
  }

  /// Refills the queue with the next block from `source`, asynchronously.
  private func readBlock() {
    guard let source, !isReading, !isFinished else { return }
    isReading = true
    source.read(at: sourceOffset) { [self, offset = sourceOffset] block in
      isReading = false
      guard let transfer, transfer.isActive, case .upload = transfer.request.body else { return }
      // If the upload was rewound during the read, this block is from the wrong offset, so the read is repeated.
      guard offset == sourceOffset else { return readBlock() }
      guard let block else { return _ = transfer.fail(.badRequest, "the request body cannot be read") }
      queue = block
      sourceOffset = offset + block.count
      isFinished = sourceOffset == byteCount
      transfer.uploadDataAvailable()
    }
  }

  /// Moves as many bytes as fit from the queue to `buffer`.
  func read(into buffer: UnsafeMutableRawBufferPointer) -> ReadResult {
    let count = min(buffer.count, queuedBytes)
    guard count > 0 else { return isFinished ? .end : .wouldBlock }
    queue.withUnsafeBytes {
      buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: $0[readIndex..<readIndex + count]))
    }
    consume(count)
    return .bytes(count)
  }

  /// Moves `count` bytes from the queue to `output`. `count` must not exceed `queuedBytes`.
  func read(_ count: Int, into output: inout [UInt8]) -> ReadResult {
    guard count > 0 else { return isFinished ? .end : .wouldBlock }
    output += queue[readIndex..<readIndex + count]
    consume(count)
    return .bytes(count)
  }

  private func consume(_ count: Int) {
    readIndex += count
    if readIndex == queue.count {
      queue.removeAll(keepingCapacity: source == nil)
      readIndex = 0
      readBlock()
    } else if source == nil, readIndex > queue.count / 2 {
      queue.removeFirst(readIndex)
      readIndex = 0
    }
  }

  /// Whether `onDrain` must be called now. Reading this property has a side effect: after it returns true, it returns
  /// false until the queue has been congested again.
  var shouldNotifyDrain: Bool {
    guard wasCongested, queuedBytes <= ClientLimits.uploadLowWatermark else { return false }
    wasCongested = false
    return true
  }
}
