import Clockwork
import HTTP
import Loop
import Net

/// Serves `GET /backup`: streams a tar archive of the journal, no faster than the client reads it.
///
/// Guarded by: the loop's thread.
final class BackupEndpoint {
  /// Each running backup uses a thread and a few megabytes of memory.
  private static let maxConcurrentBackups = 4

  /// Nil for a journal in memory.
  private let directory: JournalDirectory?
  private let registry: BatchRegistry
  private let queues: QueueRegistry
  private let journal: Journal
  /// The pools (named collections of input items for tasks), which the journal stores along with the batches.
  private let pools: PoolRegistry
  private let log: Log
  /// The requests whose backups are running.
  private var exchanges: [ObjectIdentifier: (exchange: HTTPExchange, unpin: () -> Void)] = [:]

  init(
    directory: JournalDirectory?, registry: BatchRegistry, queues: QueueRegistry, journal: Journal, pools: PoolRegistry,
    log: Log
  ) {
    self.directory = directory
    self.registry = registry
    self.queues = queues
    self.journal = journal
    self.pools = pools
    self.log = log
  }

  func start(_ exchange: HTTPExchange) throws(Problem) {
    guard let directory else { throw .nothingToBackUp }
    guard exchanges.count < Self.maxConcurrentBackups, let thread = try? BackgroundThread("backup") else {
      throw .tooManyBackups
    }
    let headers: HTTPHeaders = [
      "Content-Type": "application/x-tar", "Cache-Control": "no-store",
      "Content-Disposition": "attachment; filename=\"ignareo-backup.tar\"",
    ]
    guard !exchange.request.methodIs("HEAD") else { return exchange.respond(status: 200, headers: headers) }
    log.audit(.backup, "self", by: exchange)
    exchange.startStream(status: 200, headers: headers)
    exchanges[ObjectIdentifier(exchange)] = (exchange, queues.pinUnloggedSegments())
    exchange.onAbort { [self] in forget(exchange) }
    let snapshot = JournalSnapshot(of: journal, registry, pools, queues)
    send(BackupSource(snapshot, in: directory, at: WallClock.now), to: exchange, on: thread)
  }

  /// Aborts all running backups if journal writes are failing. The journal then truncates unacknowledged writes, and a
  /// backup's snapshot may include those bytes.
  func journalChanged() {
    guard let failure = journal.engine.failure else { return }
    for (exchange, _) in Array(exchanges.values) { fail(exchange, failure.text) }
  }

  /// Reads the next chunk on the background thread, and writes it to the response. Repeats once the client has read it.
  ///
  /// - Parameter sent: the number of bytes written so far.
  private func send(_ source: BackupSource, to exchange: HTTPExchange, on thread: BackgroundThread, sent: Int = 0) {
    guard exchanges[ObjectIdentifier(exchange)] != nil else { return }
    thread.run(on: exchange.loop) {
      Result { () throws(FileError) in try source.next() }
    } then: { [self] result in
      guard exchanges[ObjectIdentifier(exchange)] != nil else { return }
      switch result {
      case .success(let piece?):
        exchange.write(piece)
        exchange.onDrain { [self] in send(source, to: exchange, on: thread, sent: sent + piece.count) }
      case .success(nil):
        // All logs are copied. A batch that was missing on disk counts as lost only if it has not been deleted since.
        thread.run(on: exchange.loop, { source.missingBatches }) { [self] missing in
          let lost = missing.filter(registry.contains)
          thread.run(on: exchange.loop, { source.finish(lost: lost) }) { [self] end in
            finish(exchange, with: end.bytes, after: sent, omitted: end.omitted)
          }
        }
      case .failure(let error): fail(exchange, error.text)
      }
    }
  }

  private func finish(_ exchange: HTTPExchange, with trailer: [UInt8], after sent: Int, omitted: [String]) {
    guard forget(exchange) else { return }
    exchange.write(trailer)
    exchange.finish()
    log.info("backup_sent", ["bytes": "\(sent + trailer.count)", "to": "\(exchange.peer)"])
    guard let first = omitted.first else { return }
    log.error("backup_incomplete", ["omitted": "\(omitted.count)", "first": first])
  }

  private func fail(_ exchange: HTTPExchange, _ cause: String) {
    forget(exchange)
    log.warning(
      "backup_failed", ["cause": cause, "effect": "the client gets a truncated archive, and refuses it"])
    exchange.abort()
  }

  /// Returns false if the backup has already ended.
  @discardableResult private func forget(_ exchange: HTTPExchange) -> Bool {
    exchanges.removeValue(forKey: ObjectIdentifier(exchange))?.unpin() != nil
  }
}

extension Problem {
  fileprivate static let nothingToBackUp = Problem(
    status: 409, code: "journal_in_memory", title: "There is nothing to back up",
    detail:
      "This coordinator runs with --journal memory and stores nothing; start it without that flag to keep batches.")

  fileprivate static let tooManyBackups = Problem(
    status: 503, code: "busy", title: "Too many backups are running", detail: "Try again when one has finished.",
    retryAfter: 10)
}
