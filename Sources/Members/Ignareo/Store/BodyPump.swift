internal import Loop
internal import Net
internal import Synchronization

/// Moves a response body to its destination in blocks, and applies backpressure to the transfer.
///
/// One block is written while the next one fills. A download only ever waits for its own write, so the shared memory
/// budget cannot deadlock; each download can exceed it by one read from its socket.
/// Guarded by: the loop's thread.
final class BodyPump: @unchecked Sendable {
  private static let buffered = Atomic(0)
  private static let slots = FairSemaphore(StoreLimits.activeDownloads(within: ProcessSetup.openFileLimit))

  private let destination: any Destination
  private let loop: EventLoop
  private var transfer: HTTPTransfer?
  private var slot: FairSemaphore.Share?
  private var buffer: [UInt8] = []
  private var expectedBytes = 0
  /// A write, or the wait for a slot.
  private var work: Task<Void, Never>?
  private var failure: (any Error)?
  private var isResumable = false
  /// Whether the pump closed the connection because a write took too long. The caller should resume.
  private(set) var didDisconnect = false

  init(to destination: any Destination, on loop: EventLoop) { (self.destination, self.loop) = (destination, loop) }

  deinit { Self.buffered.subtract(buffer.count, ordering: .relaxed) }

  /// Call it with each response head whose body is wanted, and `settle()` when that transfer has ended.
  func attach(_ transfer: HTTPTransfer, isResumable: Bool) {
    (self.transfer, self.isResumable) = (transfer, isResumable)
    slot = slot ?? Self.slots.acquireNow(1)
    guard slot == nil else { return }
    transfer.pause()
    start { [self] in slot = try await Self.slots.acquire(1) }
  }

  /// Drops all earlier bytes.
  func begin(_ version: RemoteVersion) {
    Self.buffered.subtract(exchange(&buffer, with: []).count, ordering: .relaxed)
    expectedBytes = min(version.length ?? 0, StoreLimits.blockBytes * 3 / 2)
    destination.begin(version)
  }

  func append(_ bytes: [UInt8]) {
    Self.buffered.add(bytes.count, ordering: .relaxed)
    if buffer.isEmpty {
      buffer = bytes
    } else {
      if buffer.capacity < expectedBytes { buffer.reserveCapacity(expectedBytes) }
      buffer += bytes
    }
    advance()
  }

  /// Waits until no write is under way, and throws the destination's failure if there was one.
  func settle() async throws {
    transfer = nil
    while let work {
      await withTaskCancellationHandler(operation: { await work.value }, onCancel: { work.cancel() })
    }
    if let failure { throw failure }
  }

  /// Call it before each request, which may wait for a connection whose holder is waiting for this slot.
  func detach() { (slot, didDisconnect) = (nil, false) }

  /// Call it after `settle()`.
  func publish() async throws -> SavedFile {
    let tail = exchange(&buffer, with: [])
    defer { Self.buffered.subtract(tail.count, ordering: .relaxed) }
    return try await destination.publish(tail)
  }

  private func advance() {
    let isOverBudget = !buffer.isEmpty && Self.buffered.load(ordering: .relaxed) > StoreLimits.bufferedBytes
    guard failure == nil, isOverBudget || buffer.count >= StoreLimits.blockBytes else { return }
    if isOverBudget || work != nil { transfer?.pause() }
    guard work == nil else { return }
    let block = exchange(&buffer, with: [])
    start { [self] in
      let timer = loop.schedule(after: StoreLimits.idleTimeout) { self.disconnect() }
      defer { timer.cancel() }
      defer { Self.buffered.subtract(block.count, ordering: .relaxed) }
      try await destination.write(block)
    }
  }

  /// The write may be waiting for memory that another download holds until it gets this connection.
  private func disconnect() {
    guard isResumable, let transfer else { return }
    didDisconnect = true
    transfer.cancel()
  }

  private func start(_ operation: @escaping @Sendable () async throws -> Void) {
    work = loop.start { [self] _ in
      do { try await operation() } catch { failure = error }
      work = nil
      guard failure == nil else { return transfer?.cancel() ?? () }
      // The next block leaves first: resuming can deliver more bytes at once.
      advance()
      if work == nil || Self.buffered.load(ordering: .relaxed) <= StoreLimits.bufferedBytes { transfer?.resume() }
    }
  }
}
