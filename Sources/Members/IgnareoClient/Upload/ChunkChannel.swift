package import Loop

/// Passes the chunks of a body from a producer's Swift task to a `ReplayableBody`. It holds one chunk, so the producer
/// runs only as fast as the upload.
///
/// Guarded by: the loop's thread.
package final class ChunkChannel: @unchecked Sendable {
  private let loop: EventLoop
  private var pending: [UInt8]?
  private var isFinished = false
  private var isClosed = false
  private var onReadable: (() -> Void)?
  private var onWritable: (() -> Void)?

  package init(first: [UInt8], on loop: EventLoop) {
    self.loop = loop
    pending = first
  }

  /// Waits until the previous chunk has been read.
  ///
  /// - Parameter chunk: nil to end the body.
  /// - Returns: false if the upload has ended, or the Swift task is cancelled.
  package func write(_ chunk: [UInt8]?) async -> Bool {
    while pending != nil, !isClosed {
      guard await wait(for: \.onWritable) else { return false }
    }
    pending = chunk
    isFinished = chunk == nil
    onReadable?()
    return !isClosed
  }

  /// Returns the next chunk, or nil at the end. A cancelled call takes nothing, so the next attempt gets that chunk.
  package func read() async throws(ClientError) -> [UInt8]? {
    while pending == nil, !isFinished {
      guard await wait(for: \.onReadable) else { throw .cancelled }
    }
    onWritable?()
    return pending.take()
  }

  /// Notifies the producer that the upload has ended.
  package func close() {
    isClosed = true
    onWritable?()
  }

  private func wait(for callback: ReferenceWritableKeyPath<ChunkChannel, (() -> Void)?>) async -> Bool {
    await CallbackWait.until(on: loop) { resume in
      self[keyPath: callback] = resume
      return { self[keyPath: callback] = nil }
    }
  }
}
