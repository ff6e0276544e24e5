internal import Loop
internal import Net
internal import Synchronization

/// Writes a response body to its destination (a file or an S3 object) in blocks, and pauses the transfer when the
/// destination cannot keep up. One block is written while the next block fills.
///
/// All downloads in the process share two limits:
/// - A fixed number of slots. A download stays paused until it has acquired a slot.
/// - A memory budget for buffered bytes. When the budget is exceeded, a download pauses until its own buffer has been
///   written. It never waits for another download to free memory, so the budget cannot cause a deadlock. In exchange,
///   each download can exceed the budget by one read from its socket.
///
/// Guarded by: the loop's thread.
final class BodyPump: @unchecked Sendable {
  /// The number of bytes that all downloads in the process have buffered.
  private static let totalBufferedBytes = Atomic(0)
  private static let slots = FairSemaphore(StoreLimits.maxActiveDownloads(within: ProcessSetup.openFileLimit))

  private let destination: any Destination
  private let loop: EventLoop
  private var transfer: HTTPTransfer?
  private var slot: FairSemaphore.Permit?
  private var buffer: [UInt8] = []
  /// The capacity to reserve for `buffer`. It allows for the read that takes the buffer past the block size.
  private var expectedBytes = 0
  /// The operation in progress: a write, or the wait for a slot.
  private var pendingOperation: Task<Void, Never>?
  private var failure: (any Error)?
  /// Whether the download can continue with a `Range` request if the pump closes the connection.
  private var isResumable = false
  /// Whether the pump closed the connection because a write took too long. The caller should resume.
  private(set) var didDisconnect = false

  init(to destination: any Destination, on loop: EventLoop) {
    self.destination = destination
    self.loop = loop
  }

  deinit { Self.totalBufferedBytes.subtract(buffer.count, ordering: .relaxed) }

  /// Starts pumping a transfer. Call this for each response head whose body should be saved, and call `settle()` when
  /// that transfer has ended.
  func attach(_ transfer: HTTPTransfer, isResumable: Bool) {
    self.transfer = transfer
    self.isResumable = isResumable
    slot = slot ?? Self.slots.tryAcquire(1)
    guard slot == nil else { return }
    transfer.pause()
    start { [self] in slot = try await Self.slots.acquire(1) }
  }

  /// Starts the download from its first byte, and discards all bytes received earlier.
  func begin(_ version: RemoteVersion) {
    Self.totalBufferedBytes.subtract(exchange(&buffer, with: []).count, ordering: .relaxed)
    expectedBytes = min(version.length ?? 0, StoreLimits.blockBytes * 3 / 2)
    destination.begin(version)
  }

  func append(_ bytes: [UInt8]) {
    Self.totalBufferedBytes.add(bytes.count, ordering: .relaxed)
    if buffer.isEmpty {
      buffer = bytes
    } else {
      if buffer.capacity < expectedBytes { buffer.reserveCapacity(expectedBytes) }
      buffer += bytes
    }
    writeIfNeeded()
  }

  /// Waits until no write is in progress, and throws the destination's error if a write failed.
  func settle() async throws {
    transfer = nil
    while let pendingOperation {
      await withTaskCancellationHandler(
        operation: { await pendingOperation.value }, onCancel: { pendingOperation.cancel() })
    }
    if let failure { throw failure }
  }

  /// Releases the slot. Call this before each request, because the request may have to wait for a connection whose
  /// current user is waiting for this slot.
  func detach() {
    slot = nil
    didDisconnect = false
  }

  /// Writes the remaining bytes and commits the file. Call `settle()` first.
  func publish() async throws -> SavedFile {
    let tail = exchange(&buffer, with: [])
    defer { Self.totalBufferedBytes.subtract(tail.count, ordering: .relaxed) }
    return try await destination.publish(tail)
  }

  /// Starts a write if a block is full or the memory budget is exceeded. Pauses the transfer if the budget is exceeded,
  /// or if the previous write is still in progress.
  private func writeIfNeeded() {
    let isOverBudget =
      !buffer.isEmpty && Self.totalBufferedBytes.load(ordering: .relaxed) > StoreLimits.maxBufferedBytes
    guard failure == nil, isOverBudget || buffer.count >= StoreLimits.blockBytes else { return }
    if isOverBudget || pendingOperation != nil { transfer?.pause() }
    guard pendingOperation == nil else { return }
    let block = exchange(&buffer, with: [])
    start { [self] in
      let timer = loop.schedule(after: StoreLimits.idleTimeout) { self.disconnect() }
      defer { timer.cancel() }
      defer { Self.totalBufferedBytes.subtract(block.count, ordering: .relaxed) }
      try await destination.write(block)
    }
  }

  /// Cancels a resumable transfer whose write is taking too long. This prevents a deadlock, because the write may be
  /// waiting for memory held by another download, which in turn waits for this connection.
  private func disconnect() {
    guard isResumable, let transfer else { return }
    didDisconnect = true
    transfer.cancel()
  }

  /// Runs `operation` as `pendingOperation`. Afterward, resumes the transfer, or cancels it if the operation failed.
  private func start(_ operation: @escaping @Sendable () async throws -> Void) {
    pendingOperation = loop.start { [self] _ in
      do { try await operation() } catch { failure = error }
      pendingOperation = nil
      guard failure == nil else { return transfer?.cancel() ?? () }
      // Start writing the next block first, because resuming the transfer can deliver more bytes immediately.
      writeIfNeeded()
      // While that next write runs, the transfer stays paused if the memory budget is exceeded.
      if pendingOperation == nil || Self.totalBufferedBytes.load(ordering: .relaxed) <= StoreLimits.maxBufferedBytes {
        transfer?.resume()
      }
    }
  }
}
