import Clockwork
import Loop
import Net
import Postgres

/// The active coordinator's connection to its journal in PostgreSQL. It groups write requests into commits, sends them
/// one at a time and in order, and renews the coordinator's lease with empty commits while idle. Each commit is fenced:
/// the database applies it only while this coordinator's election token owns the journal.
///
/// The reserve is a filler table that is emptied to free some space when the database is full.
///
/// Guarded by: the loop's thread.
final class FencedWriter: @unchecked Sendable {
  /// Receives the number of the commit, or the reason why the request was not committed and will not be retried.
  typealias Completion = (Result<Int, Failure>) -> Void

  struct Failure: Error {
    let text: String
  }

  private struct Request {
    let operations: [FencedCommit.Operation]
    /// Whether the request fails if the database is full, so that it does not hold up deletions that would free space.
    /// Other requests are retried.
    let mayFail: Bool
    let completion: Completion
  }

  /// The reason why commits are stalled or the lease may have expired; nil while the writer is healthy.
  private(set) var failure: String?
  /// Called when `failure` changes.
  var onFailureChanged: () -> Void = {}
  /// Called once, with the reason, if a commit shows that this coordinator no longer owns the journal.
  var onDeposed: (String) -> Void = { _ in }
  /// The total time that coordinators have run with this journal, in milliseconds. It is stored with the next commit.
  var uptime: Int64
  /// The random token with which this coordinator won the election.
  let token: String
  /// The cause of the last failed commit, if that cause would block any other coordinator too. It is used to decide
  /// whether this coordinator should step down.
  private(set) var obstacle: DatabaseObstacle?
  /// No other coordinator can be elected before this time.
  private(set) var leaseEnd: Instant

  private let hosts: DatabaseHosts
  private let client: PostgresClient
  private let loop: EventLoop
  /// The journal's row ID and name, and how many times the database had lost commits when this writer was created.
  private let journal: (id: Int, name: String, losses: Int)
  /// Decides the size limit, timeout and retry delay of commits, from the durations and failures of earlier ones.
  private var pacing = CommitPacing()
  /// The number of the last durable commit.
  private var seq: Int
  /// The highest commit number that was sent. The number of a rejected commit is not reused, because a copy of that
  /// commit may still be in transit.
  private var usedSeq: Int
  private var queue = FIFO<Request>()
  /// The requests of the commit that is in flight or waits for its retry; nil if there is no such commit.
  private var inFlight: [Request]?
  /// The reason why the writer has stopped sending commits; nil while it is open.
  private var closeReason: String?
  /// The cause of the last failed commit, which becomes `failure` if the lease expires. Nil after a success.
  private var lastError: String?
  /// The error text while a request that must not fail is blocked by a full database. Lease renewals still succeed in
  /// that state.
  private var diskFullCause: String?
  /// Whether the reserve was emptied and has not been refilled yet.
  private var isReserveReleased = false
  /// When the database was last found to be full even though the reserve had been emptied. The reserve is not emptied
  /// again for a while after that.
  private var reserveFailedAt: Instant?
  /// The timer for the next lease renewal or retry.
  private var nextSend: LoopTimer?
  private var leaseTimer: LoopTimer?

  /// - Parameter head: the journal's row after this coordinator has won the election.
  init(_ database: JournalDatabase, head: JournalHead, token: String, on loop: EventLoop) throws(PostgresError) {
    hosts = database.hosts
    client = try database.hosts.makeClient()
    self.loop = loop
    self.token = token
    journal = (head.id, database.name, head.lossCount)
    seq = head.seq
    usedSeq = head.seq
    uptime = head.uptime
    leaseEnd = loop.now
    watchLease(renewedAt: loop.now)
    sendNext()
  }

  /// Creates a random token that identifies one run for election. An election number is not unique enough, because a
  /// promoted replica may issue the same number again.
  static func makeToken() -> String { String(UInt64.random(in: .min ... .max), radix: 36) }

  var isOpen: Bool { closeReason == nil }
  /// Whether another coordinator may have been elected. Failing commits count too, because on a newly promoted replica
  /// the lease may expire before `leaseEnd`.
  var mayBeReplaced: Bool { !isOpen || pacing.isFailing || loop.now >= leaseEnd }
  /// The size at which no more requests are added to a commit.
  var groupBytes: Int { pacing.groupBytes }

  /// Queues operations for the next commit.
  ///
  /// - Parameter mayFail: whether to fail the request, instead of retrying it, if the database is full.
  func commit(_ operations: [FencedCommit.Operation], mayFail: Bool = false, _ completion: @escaping Completion) {
    loop.assertCurrent()
    queue.append(Request(operations: operations, mayFail: mayFail, completion: completion))
    // Send at the end of this event loop iteration, so that requests made in the same iteration share a commit.
    guard inFlight == nil, queue.count == 1 else { return }
    nextSend?.cancel()
    loop.execute { [self] in if inFlight == nil { sendNext() } }
  }

  /// Returns once the operations are durable. Throws if the database is full or the writer has stopped.
  func commit(_ operations: [FencedCommit.Operation]) async throws(Failure) {
    let result = await withUnsafeContinuation { continuation in
      commit(operations, mayFail: true) { continuation.resume(returning: $0) }
    }
    _ = try result.get()
  }

  /// Fails all requests that are not committed yet, and gives up the lease so that a standby takes over at once.
  func resign() async {
    abandon("the coordinator is no longer active")
    defer { client.close() }
    let release = PostgresStatement(
      "UPDATE ignareo_journals SET token = NULL, lease_expires = '-infinity' WHERE id = $1 AND token = $2",
      [.integer(journal.id), .text(token)])
    // If this fails, the lease expires by itself.
    _ = try? await client.execute([release], timeout: DatabaseLimits.closeWait)
  }

  // MARK: Sending

  /// Sends the next queued requests as one commit. A commit without requests only renews the lease.
  private func sendNext(maxRequests: Int = .max) {
    guard closeReason == nil else { return failQueued() }
    nextSend?.cancel()
    var requests = [Request]()
    var operations = [FencedCommit.Operation]()
    var bytes = 0
    while requests.count < maxRequests, bytes < groupBytes, operations.count < DatabaseLimits.maxGroupChanges,
      let next = queue.popFirst()
    {
      requests.append(next)
      operations += next.operations
      for case .change(.write(let write)) in next.operations { bytes += write.byteCount }
    }
    inFlight = requests
    pacing.beginCommit()
    // An empty commit only renews the lease, and so needs no new number.
    if !operations.isEmpty { usedSeq += 1 }
    send(
      FencedCommit(
        journal: journal.id, token: token, previous: seq, seq: operations.isEmpty ? seq : usedSeq,
        operations: operations, uptime: uptime))
  }

  /// Makes one attempt at a commit, and handles its outcome.
  private func send(_ commit: FencedCommit) {
    let start = MonotonicClock.now
    // On a retry, wait at most a second for locks, so that `handleLockTimeout` can find out what blocks the commit.
    let statements = (pacing.failures > 0 ? [.limitLockWait] : []) + commit.statements
    client.execute(statements, timeout: pacing.timeout(isRenewal: commit.operations.isEmpty)) { [self] result in
      guard closeReason == nil else { return }
      if !commit.operations.isEmpty { pacing.record(duration: MonotonicClock.now - start) }
      if case .failure(let error) = result, error.isLockTimeout { return handleLockTimeout(commit, after: error) }
      obstacle = nil
      switch result {
      case .success(let result):
        if let warning = pacing.retryCause(in: result.warnings) { return retry(commit, cause: warning) }
        finish(commit, result.rows, sentAt: start)
      case .failure(let error) where error.isDiskFull: handleDiskFull(error.messageWithAdvice)
      case .failure(let error): retry(commit, cause: error.messageWithAdvice)
      }
    }
  }

  /// Finds out what blocks the commit, tries to end a stuck session that holds the row lock, and retries. A commit that
  /// waits for the replica keeps the row lock, so its own retry also ends up here.
  private func handleLockTimeout(_ commit: FencedCommit, after error: PostgresError) {
    client.execute([DatabaseObstacle.query], timeout: DatabaseLimits.timeout) { [self] result in
      guard closeReason == nil else { return }
      obstacle = DatabaseObstacle((try? result.get().rows) ?? [])
      let eviction = PostgresStatement.evictLockHolder(of: journal.name, token: token)
      client.execute([.limitLockWait, eviction], timeout: DatabaseLimits.timeout) { _ in }
      retry(commit, cause: obstacle?.text ?? error.messageWithAdvice)
    }
  }

  /// Stops the writer, and reports that this coordinator no longer owns the journal.
  private func depose(_ reason: String) {
    abandon(reason)
    onDeposed(reason)
  }

  /// Handles the database's response to a commit. If the commit is durable, completes its requests and schedules the
  /// next commit. Any other outcome ends this coordinator's ownership.
  private func finish(_ commit: FencedCommit, _ rows: [PostgresRow], sentAt start: Instant) {
    switch commit.outcome(rows) {
    case .durable: break
    case .deposed(let reason): return depose(reason)
    case .commitsLost:
      // Record the loss before the lease is released. If this fails, `JournalFollower` records it when it finds that
      // the local copy is ahead of the database.
      client.execute([.reportLoss(of: journal.id, after: journal.losses)], timeout: DatabaseLimits.closeWait) { _ in }
      return depose(
        "the database has lost acknowledged commits: an asynchronous replica was promoted, or a dump restored")
    }
    seq = commit.seq
    lastError = nil
    watchLease(renewedAt: start)
    refillReserve()
    if !commit.operations.isEmpty { diskFullCause = nil }
    // A confirmation that arrives after the renewed lease has already expired does not clear the failure.
    if MonotonicClock.now < leaseEnd { setFailure(diskFullCause) }
    for request in inFlight.take() ?? [] { request.completion(.success(commit.seq)) }
    // A completion may have started the next commit. If not, send at once unless the writer is idle and healthy.
    guard inFlight == nil else { return }
    guard queue.isEmpty, failure == nil else { return sendNext() }
    nextSend = loop.schedule(after: DatabaseLimits.renewalInterval) { [weak self] in self?.sendNext() }
  }

  /// Records a failed attempt, and schedules another attempt at the same commit.
  private func retry(_ commit: FencedCommit, cause: String) {
    lastError = cause
    pacing.recordFailure()
    if pacing.isFailing { setFailure(cause) }
    nextSend = loop.schedule(after: pacing.retryDelay) { [weak self] in self?.resend(commit) }
  }

  /// Selects the database host again, in case of a failover, and then sends the commit again.
  private func resend(_ commit: FencedCommit) {
    hosts.select { [self] failure in
      guard closeReason == nil else { return }
      if let failure { retry(commit, cause: failure.messageWithAdvice) } else { send(commit) }
    }
  }

  /// Handles a commit that was rolled back because the database is full. Fails the requests that may fail, and queues
  /// the others again.
  private func handleDiskFull(_ cause: String) {
    lastError = cause
    let requests = inFlight ?? []
    var newQueue = FIFO<Request>()
    for request in requests where !request.mayFail { newQueue.append(request) }
    let requeuedCount = newQueue.count
    while let next = queue.popFirst() { newQueue.append(next) }
    queue = newQueue
    // An empty array, unlike nil, keeps `commit` from sending before the timer below fires.
    inFlight = []
    if isReserveReleased { reserveFailedAt = loop.now }
    refillReserve()
    // Empty the reserve for the requests that must not fail, unless that has recently proved useless.
    if requeuedCount > 0, reserveFailedAt.map({ loop.now - $0 > DatabaseLimits.reserveInterval }) ?? true {
      isReserveReleased = true
      client.execute([.limitLockWait, JournalSchema.releaseReserve], timeout: DatabaseLimits.timeout) { _ in }
      nextSend = loop.schedule(after: .zero) { [weak self] in self?.sendNext(maxRequests: requeuedCount) }
    } else {
      // Alternate between lease renewals and requests, so that the lease is renewed even while requests keep failing.
      // `maxRequests: 0` sends an empty commit, which is a renewal.
      nextSend = loop.schedule(after: DatabaseLimits.retryDelay) { [weak self, wasRenewal = requests.isEmpty] in
        if wasRenewal { self?.sendNext() } else { self?.sendNext(maxRequests: 0) }
      }
      if requeuedCount > 0 {
        diskFullCause = cause
        setFailure(cause)
      }
    }
    for request in requests where request.mayFail { request.completion(.failure(Failure(text: cause))) }
  }

  /// Refills the reserve if it was released. This must precede the next commit, which would use up the space.
  private func refillReserve() {
    guard exchange(&isReserveReleased, with: false) else { return }
    client.execute([.limitLockWait, JournalSchema.fillReserve], timeout: DatabaseLimits.timeout) { _ in }
  }

  // MARK: The lease

  /// Restarts the lease timer. Counting from the time the commit was sent is safe, because the database cannot have
  /// renewed the lease any earlier.
  private func watchLease(renewedAt start: Instant) {
    leaseTimer?.cancel()
    leaseEnd = start + (DatabaseLimits.lease - DatabaseLimits.leaseMargin)
    leaseTimer = loop.schedule(at: leaseEnd) { [weak self] in
      self?.setFailure(self?.lastError ?? "the database has not confirmed this coordinator's lease in time")
    }
  }

  private func setFailure(_ new: String?) {
    guard new != failure else { return }
    failure = new
    onFailureChanged()
  }

  /// Fails all requests that are not committed yet, and sends no more.
  func abandon(_ reason: String) {
    guard closeReason == nil else { return }
    closeReason = reason
    nextSend?.cancel()
    leaseTimer?.cancel()
    setFailure(reason)
    for request in inFlight.take() ?? [] { request.completion(.failure(Failure(text: reason))) }
    failQueued()
  }

  private func failQueued() {
    while let closeReason, let request = queue.popFirst() { request.completion(.failure(Failure(text: closeReason))) }
  }
}
