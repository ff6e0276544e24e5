import Batch
import Clockwork
import Loop

/// One period in which this coordinator is active, from its election until it steps down.
///
/// Coordinators that share a PostgreSQL journal compete for a lease in the database. The holder is active, and the
/// others are standbys. An active coordinator that cannot reach any node offers its lease to a standby that can.
///
/// Guarded by: the loop's thread.
final class ActiveTerm: @unchecked Sendable {
  private let writer: FencedWriter
  private let database: JournalDatabase
  private let loop: EventLoop
  private let log: Log
  private var service: CoordinatorService?
  private var view: ClusterView?
  private var watchdog: LoopTimer?
  /// Whether an offer of the lease is being written to the database.
  private var isOffering = false
  /// Since when a standby has continuously accepted the offer.
  private var offerAcceptedSince: Instant?
  private var isOver = false
  private var onOver: (() -> Void)?

  init(_ writer: FencedWriter, _ database: JournalDatabase, on loop: EventLoop, log: Log) {
    self.writer = writer
    self.database = database
    self.loop = loop
    self.log = log
    writer.onDeposed = { [weak self] in self?.stepDown($0) }
  }

  /// Calls `check` once a second, and steps down if it returns a reason.
  func watch(_ store: PostgresStore, check: @escaping (StepDownPolicy.Health) -> StepDownPolicy.Reason?) {
    watchdog = loop.schedule(after: DatabaseLimits.renewalInterval) { [weak self] in
      guard let self else { return }
      let reachesNode = loop.now - (view?.nodesSilentSince ?? loop.now) < DatabaseLimits.lease
      // Offer the lease only if no node is reachable and the database is still writable.
      if reachesNode || writer.failure != nil { offerAcceptedSince = nil } else { offerLease() }
      let health = StepDownPolicy.Health(
        leaseEnd: writer.leaseEnd, isObstructed: writer.obstacle != nil,
        reachesNode: reachesNode, offerAcceptedSince: offerAcceptedSince, cacheStalledSince: store.cacheStalledSince)
      if let reason = check(health) { stepDown(reason.rawValue) } else { watch(store, check: check) }
    }
  }

  private func offerLease() {
    guard !exchange(&isOffering, with: true) else { return }
    loop.spawn { [self] in
      let isAccepted = await database.record(.offered, owner: writer.token) == .accepted
      isOffering = false
      offerAcceptedSince = isAccepted ? offerAcceptedSince ?? loop.now : nil
    }
  }

  private func stepDown(_ reason: String) {
    log.error("deposed", ["cause": reason, "effect": "this coordinator stands by"])
    end()
  }

  /// Calls `start`, and waits until another coordinator takes over, this one steps down, or the task is cancelled. Then
  /// closes the service and releases the lease, even if `start` throws.
  func run(_ start: () async throws -> Void) async throws {
    do {
      try await withTaskCancellationHandler {
        try await start()
        if !isOver { await withUnsafeContinuation { continuation in onOver = { continuation.resume() } } }
      } onCancel: {
        loop.execute { [self] in end() }
      }
    } catch {
      await close()
      throw error
    }
    await close()
  }

  /// Takes ownership of the service, which is closed when this term ends.
  func adopt(_ service: CoordinatorService) {
    self.service = service
    service.leases.mayBeReplaced = { [writer] in writer.mayBeReplaced }
    service.onDeposed = { [weak self] in self?.end() }
  }

  /// Starts serving clients.
  ///
  /// - Parameter cache: the local copy of the journal. `term` is also written there, so that backups include it.
  func serve(_ view: ClusterView, _ term: JournalTerm, cache: JournalDirectory) {
    self.view = view
    let writeTermToCache = TermFile(directory: cache.path).raiseEpoch(on: loop)
    writeTermToCache(term) { _ in }
    // The closure stores an updated term: first in the database, and then in the cache.
    service?.serve(view.apiEnvironment, term: term) { [writer] term, then in
      writer.commit([.term(term)]) { result in
        if case .success = result { writeTermToCache(term) { _ in then(nil) } }
      }
    }
  }

  private func end() {
    isOver = true
    // Also abort a takeover that is still waiting for the database.
    if service == nil { writer.abandon("the coordinator is stopping") }
    onOver.take()?()
  }

  private func close() async {
    watchdog?.cancel()
    view?.close()
    let deadline = loop.schedule(after: DatabaseLimits.closeWait) { [writer] in
      writer.abandon("the database has not confirmed the last commits in time")
    }
    await service?.close(within: DatabaseLimits.closeWait / 4)
    deadline.cancel()
    await writer.resign()
    service = nil
    view = nil
  }
}
