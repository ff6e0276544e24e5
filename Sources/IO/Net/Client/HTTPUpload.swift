/// A streamed request body: written in pieces or pulled from a source, and sent as fast as the server takes it.
///
/// Guarded by: the loop of the client that sends it; the transfer asserts it.
package final class HTTPUpload: @unchecked Sendable {
  enum Piece: Equatable {
    case bytes(Int)
    case end
    /// Nothing is there yet.
    case later
  }

  /// nil: sent chunked.
  let byteCount: Int?
  let source: (any UploadSource)?
  /// Where the source's next block begins.
  private var sourceOffset = 0
  private var isReading = false
  private var queue: [UInt8] = []
  private var start = 0
  private var isFinished = false
  private var wasCongested = false
  weak var transfer: HTTPTransfer?
  /// Called when the queue has gone below its low mark after `isCongested`.
  package var onDrain: (() -> Void)?

  /// - Parameter byteCount: how much will be written in all, if that is known; a body that ends earlier breaks the
  ///   request off, and what goes beyond is not sent.
  package init(byteCount: Int? = nil) { (self.byteCount, source) = (byteCount, nil) }

  /// Holds at most one block, and none before the request has a connection.
  package init(source: any UploadSource) { (byteCount, self.source) = (source.byteCount, source) }

  /// Whether the writer should wait for `onDrain`.
  package var isCongested: Bool { queuedBytes > ClientLimits.uploadCongestedBytes }

  package func write(_ bytes: [UInt8]) {
    precondition(!isFinished, "write after finish")
    queue.append(contentsOf: bytes)
    if isCongested { wasCongested = true }
    transfer?.uploadHasMore()
  }

  package func finish() {
    isFinished = true
    transfer?.uploadHasMore()
  }

  var queuedBytes: Int { queue.count - start }

  /// Starts a transmission from the first byte. Fails without a source, because written bytes are gone once sent.
  @discardableResult
  func rewind() -> Bool {
    guard source != nil else { return false }
    (queue, start, sourceOffset, isFinished) = ([], 0, 0, byteCount == 0)
    readBlock()
    return true
  }

  private func readBlock() {
    guard let source, !isReading, !isFinished else { return }
    isReading = true
    source.read(at: sourceOffset) { [self, offset = sourceOffset] block in
      isReading = false
      guard let transfer, transfer.isActive, case .upload = transfer.request.body else { return }
      // It was rewound during the read.
      guard offset == sourceOffset else { return readBlock() }
      guard let block else { return _ = transfer.fail(.badRequest, "the request body cannot be read") }
      (queue, sourceOffset) = (block, offset + block.count)
      isFinished = sourceOffset == byteCount
      transfer.uploadHasMore()
    }
  }

  func take(into space: UnsafeMutableRawBufferPointer) -> Piece {
    let count = min(space.count, queuedBytes)
    guard count > 0 else { return isFinished ? .end : .later }
    queue.withUnsafeBytes { space.copyMemory(from: UnsafeRawBufferPointer(rebasing: $0[start..<start + count])) }
    taken(count)
    return .bytes(count)
  }

  /// - Parameter count: of bytes that are there.
  func take(_ count: Int, into output: inout [UInt8]) -> Piece {
    guard count > 0 else { return isFinished ? .end : .later }
    output += queue[start..<start + count]
    taken(count)
    return .bytes(count)
  }

  private func taken(_ count: Int) {
    start += count
    if start == queue.count {
      queue.removeAll(keepingCapacity: source == nil)
      start = 0
      readBlock()
    } else if source == nil, start > queue.count / 2 {
      queue.removeFirst(start)
      start = 0
    }
  }

  /// Whether `onDrain` is due.
  var drainIsDue: Bool {
    guard wasCongested, queuedBytes <= ClientLimits.uploadDrainedBytes else { return false }
    wasCongested = false
    return true
  }
}
