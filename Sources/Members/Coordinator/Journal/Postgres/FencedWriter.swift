import Clockwork
import Loop
import Net
import Postgres

/// The owner's connection to its journal: sends requests as fenced commits, one at a time and in order, and keeps the
/// lease alive between them.
///
/// Guarded by: the loop's thread.
final class FencedWriter: @unchecked Sendable {
  /// Gets the number of the commit, or why the request was not committed and will not be retried.
  typealias Completion = (Result<Int, Failure>) -> Void

  struct Failure: Error {
    let text: String
  }

  private struct Request {
    let operations: [FencedCommit.Operation]
    /// A full database fails it, so that it does not hold up the drops that would free space.
    let mayFail: Bool
    let completion: Completion
  }

  /// Why commits stall or the lease is not sure to hold; nil while all is well.
  private(set) var trouble: String?
  var onTrouble: () -> Void = {}
  /// Called once if the fence refuses a commit, with the reason.
  var onDeposed: (String) -> Void = { _ in }
  /// Stored with the next commit.
  var workedTime: Int64
  let token: String
  /// Why the last attempt failed, if another coordinator's would have failed too.
  private(set) var obstacle: DatabaseObstacle?
  /// Until when no other coordinator can be elected.
  private(set) var leaseEnd: Instant

  private let hosts: DatabaseHosts
  private let client: PostgresClient
  private let loop: EventLoop
  private let journal: (id: Int, name: String, losses: Int)
  private var pacing = CommitPacing()
  private var seq: Int
  /// The highest number that was sent. A refused commit's number is not reused: a copy of it may still be in transit.
  private var usedSeq: Int
  private var queue = FIFO<Request>()
  /// The requests of the commit that is in flight or waits for its retry; nil if there is no such commit.
  private var inFlight: [Request]?
  /// Why no more commits are sent; nil while they are.
  private var end: String?
  private var lastError: String?
  /// Why a request that must not fail is stuck in a full database. Renewals succeed meanwhile.
  private var fullCause: String?
  private var isReserveReleased = false
  private var reserveFailedAt: Instant?
  private var nextSend: LoopTimer?
  private var leaseTimer: LoopTimer?

  /// - Parameter head: the result of a successful claim.
  init(_ database: JournalDatabase, head: JournalHead, token: String, on loop: EventLoop) throws(PostgresError) {
    (hosts, client) = (database.hosts, try database.hosts.makeClient())
    (self.loop, self.token, journal) = (loop, token, (head.id, database.name, head.losses))
    (seq, usedSeq, workedTime, leaseEnd) = (head.seq, head.seq, head.workedTime, loop.now)
    watchLease(renewedAt: loop.now)
    sendNext()
  }

  /// Identifies one candidacy. Election numbers do not: a promoted replica may issue one twice.
  static func makeToken() -> String { String(UInt64.random(in: .min ... .max), radix: 36) }

  var isOpen: Bool { end == nil }
  /// On a replica that was promoted meanwhile, the lease may end before `leaseEnd`, so failing commits count too.
  var mayBeReplaced: Bool { !isOpen || pacing.isFailing || loop.now >= leaseEnd }
  var groupBytes: Int { pacing.groupBytes }

  func commit(_ operations: [FencedCommit.Operation], mayFail: Bool = false, _ completion: @escaping Completion) {
    loop.assertCurrent()
    queue.append(Request(operations: operations, mayFail: mayFail, completion: completion))
    // At the end of the turn, so that both lanes share a commit.
    guard inFlight == nil, queue.count == 1 else { return }
    nextSend?.cancel()
    loop.execute { [self] in if inFlight == nil { sendNext() } }
  }

  /// Returns once the operations are durable.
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
      "UPDATE ignareo_journals SET token = NULL, expires = '-infinity' WHERE id = $1 AND token = $2",
      [.integer(journal.id), .text(token)])
    // If this fails, the lease expires by itself.
    _ = try? await client.execute([release], timeout: DatabaseLimits.closeWait)
  }

  // MARK: Sending

  private func sendNext(mostRequests: Int = .max) {
    guard end == nil else { return failQueued() }
    nextSend?.cancel()
    var (requests, operations, bytes) = ([Request](), [FencedCommit.Operation](), 0)
    while requests.count < mostRequests, bytes < groupBytes, operations.count < DatabaseLimits.groupChanges,
      let next = queue.popFirst()
    {
      requests.append(next)
      operations += next.operations
      for case .change(.write(let write)) in next.operations { bytes += write.byteCount }
    }
    inFlight = requests
    pacing.beginCommit()
    if !operations.isEmpty { usedSeq += 1 }
    send(
      FencedCommit(
        journal: journal.id, token: token, previous: seq, seq: operations.isEmpty ? seq : usedSeq,
        operations: operations, workedTime: workedTime))
  }

  private func send(_ commit: FencedCommit) {
    let start = MonotonicClock.now
    let statements = (pacing.failures > 0 ? [.limitLockWait] : []) + commit.statements
    client.execute(statements, timeout: pacing.timeout(isRenewal: commit.operations.isEmpty)) { [self] result in
      guard end == nil else { return }
      if !commit.operations.isEmpty { pacing.record(duration: MonotonicClock.now - start) }
      if case .failure(let error) = result, error.isLockTimeout { return unblock(commit, after: error) }
      obstacle = nil
      switch result {
      case .success(let result):
        if let doubt = pacing.doubt(in: result.warnings) { return retry(commit, cause: doubt) }
        finish(commit, result.rows, sentAt: start)
      case .failure(let error) where error.isDiskFull: refuse(error.advice)
      case .failure(let error): retry(commit, cause: error.advice)
      }
    }
  }

  /// A commit that waits for the replica keeps the row lock, so its retry ends here as well.
  private func unblock(_ commit: FencedCommit, after error: PostgresError) {
    client.execute([DatabaseObstacle.query], timeout: DatabaseLimits.timeout) { [self] result in
      guard end == nil else { return }
      obstacle = DatabaseObstacle((try? result.get().rows) ?? [])
      let eviction = PostgresStatement.evictLockHolder(of: journal.name, token: token)
      client.execute([.limitLockWait, eviction], timeout: DatabaseLimits.timeout) { _ in }
      retry(commit, cause: obstacle?.text ?? error.advice)
    }
  }

  private func depose(_ reason: String) {
    abandon(reason)
    onDeposed(reason)
  }

  private func finish(_ commit: FencedCommit, _ rows: [PostgresRow], sentAt start: Instant) {
    switch commit.outcome(rows) {
    case .durable: break
    case .deposed(let reason): return depose(reason)
    case .commitsLost:
      // Before the lease is released. If this fails, the follower reports it when it finds the cache ahead.
      client.execute([.reportLoss(of: journal.id, after: journal.losses)], timeout: DatabaseLimits.closeWait) { _ in }
      return depose(
        "the database has lost acknowledged commits: an asynchronous replica was promoted, or a dump restored")
    }
    (seq, lastError) = (commit.seq, nil)
    watchLease(renewedAt: start)
    refillReserve()
    if !commit.operations.isEmpty { fullCause = nil }
    if MonotonicClock.now < leaseEnd { setTrouble(fullCause) }
    for request in inFlight.take() ?? [] { request.completion(.success(commit.seq)) }
    guard inFlight == nil else { return }
    guard queue.isEmpty, trouble == nil else { return sendNext() }
    nextSend = loop.schedule(after: DatabaseLimits.renewal) { [weak self] in self?.sendNext() }
  }

  private func retry(_ commit: FencedCommit, cause: String) {
    lastError = cause
    pacing.recordFailure()
    if pacing.isFailing { setTrouble(cause) }
    nextSend = loop.schedule(after: pacing.retryDelay) { [weak self] in self?.resend(commit) }
  }

  private func resend(_ commit: FencedCommit) {
    hosts.select { [self] failure in
      guard end == nil else { return }
      if let failure { retry(commit, cause: failure.advice) } else { send(commit) }
    }
  }

  /// The database has rolled the commit back.
  private func refuse(_ cause: String) {
    lastError = cause
    let requests = inFlight ?? []
    var rest = FIFO<Request>()
    for request in requests where !request.mayFail { rest.append(request) }
    let kept = rest.count
    while let next = queue.popFirst() { rest.append(next) }
    (queue, inFlight) = (rest, [])
    if isReserveReleased { reserveFailedAt = loop.now }
    refillReserve()
    if kept > 0, reserveFailedAt.map({ loop.now - $0 > DatabaseLimits.reserveInterval }) ?? true {
      isReserveReleased = true
      client.execute([.limitLockWait, JournalSchema.releaseReserve], timeout: DatabaseLimits.timeout) { _ in }
      nextSend = loop.schedule(after: .zero) { [weak self] in self?.sendNext(mostRequests: kept) }
    } else {
      // Renewals and requests take turns, or the one that is refused would starve the other.
      nextSend = loop.schedule(after: DatabaseLimits.retry) { [weak self, wasRenewal = requests.isEmpty] in
        if wasRenewal { self?.sendNext() } else { self?.sendNext(mostRequests: 0) }
      }
      if kept > 0 {
        fullCause = cause
        setTrouble(cause)
      }
    }
    for request in requests where request.mayFail { request.completion(.failure(Failure(text: cause))) }
  }

  /// Before the next commit, which would use up the space.
  private func refillReserve() {
    guard exchange(&isReserveReleased, with: false) else { return }
    client.execute([.limitLockWait, JournalSchema.fillReserve], timeout: DatabaseLimits.timeout) { _ in }
  }

  // MARK: The lease

  /// The database has started the lease no earlier than the commit was sent.
  private func watchLease(renewedAt start: Instant) {
    leaseTimer?.cancel()
    leaseEnd = start + (DatabaseLimits.lease - DatabaseLimits.leaseMargin)
    leaseTimer = loop.schedule(at: leaseEnd) { [weak self] in
      self?.setTrouble(self?.lastError ?? "the database has not confirmed this coordinator's lease in time")
    }
  }

  private func setTrouble(_ new: String?) {
    guard new != trouble else { return }
    trouble = new
    onTrouble()
  }

  /// Fails all requests that are not committed yet, and sends no more.
  func abandon(_ reason: String) {
    guard end == nil else { return }
    end = reason
    nextSend?.cancel()
    leaseTimer?.cancel()
    setTrouble(reason)
    for request in inFlight.take() ?? [] { request.completion(.failure(Failure(text: reason))) }
    failQueued()
  }

  private func failQueued() {
    while let end, let request = queue.popFirst() { request.completion(.failure(Failure(text: end))) }
  }
}
