import Batch
import Clockwork
import Digests
import JSON
import Loop

/// A database failover can lose the latest commits. If a client then repeats a lost request, the database no longer
/// knows its idempotency key, and tasks that may already have run would run again. This type finds such requests in
/// this coordinator's local copy of the journal, so that their keys can be stored again and a repeat is rejected.
///
/// Each key is encoded as the record of a deleted batch, which the journal and its backups already keep.
struct LostRequests: Sendable {
  private struct Request {
    /// The ID of the batch or pool (a collection of input items) that the request created or added to.
    let owner: UUIDv7
    let key: ScopedKey
    let digest: BatchManifest.Digest
  }

  private let directory: JournalDirectory
  /// The length of each log in the database, in bytes. It is 0 if the database lacks the log.
  private let storedLengths: [LogID: Int]

  /// Returns the records of lost keys that the database does not have yet, in groups that each fit into a commit.
  static func records(
    in directory: JournalDirectory, missingFrom database: JournalDatabase, at head: JournalHead, on loop: EventLoop
  ) async throws -> [[FencedCommit.Operation]] {
    // Find the lost requests in the local logs, encode each key as a log write, and skip the writes that the database
    // already has. `BlockingCall` keeps the file I/O and the hashing off the event loop.
    let (owners, logs) = try await BlockingCall.run("lost-keys", on: loop) {
      Result { try directory.owners }.map {
        ($0, $0.flatMap { [LogID($0, .tasks), LogID($0, .ended), LogID($0, .items)] })
      }
    }.get()
    let search = LostRequests(directory: directory, storedLengths: try await database.lengths(of: logs, in: head))
    let (writes, ids) = try await BlockingCall.run("lost-keys", on: loop) {
      Result { try owners.flatMap(search.requests(of:)).map { record(of: $0, at: head) } }.map { ($0, $0.map(\.log)) }
    }.get()
    let recorded = try await database.lengths(of: ids, in: head)
    return try await BlockingCall.run("lost-keys", on: loop) {
      let missing = writes.filter { recorded[$0.log] == 0 }.map { FencedCommit.Operation.change(.write($0)) }
      return stride(from: 0, to: missing.count, by: DatabaseLimits.maxGroupChanges).map {
        Array(missing[$0...].prefix(DatabaseLimits.maxGroupChanges))
      }
    }
  }

  /// Returns the lost requests of one batch or pool. A batch whose end is in the database has lost none.
  private func requests(of owner: UUIDv7) throws -> [Request] {
    guard storedLengths[LogID(owner, .ended)] == 0 else { return [] }
    let found = try requests(ofBatch: owner) + requests(ofPool: owner)
    // If the database lacks the whole batch, and retention has deleted its task log, the `ended` log still has its key.
    guard found.isEmpty, storedLengths[LogID(owner, .tasks)] == 0, let ended = try directory.readEnded(owner) else {
      return found
    }
    return submission(ended.batch.manifest)
  }

  private func submission(_ manifest: BatchManifest) -> [Request] {
    IdempotencyKey(manifest).map { [Request(owner: manifest.id, key: $0.scoped, digest: $0.digest)] } ?? []
  }

  private func requests(ofBatch id: UUIDv7) throws -> [Request] {
    var found = [Request]()
    var isFirst = true
    try scan(LogID(id, .tasks)) { record, isLost in
      // Each request ends with an `accepted` record. The first is the submission, and later ones add tasks to the
      // batch.
      guard case .accepted(_, let bytes) = record else { return }
      defer { isFirst = false }
      guard isLost, let manifest = (try? JSONValue.parse(bytes)).flatMap({ BatchManifest($0) }) else { return }
      if isFirst { found += submission(manifest) }
      guard let addition = manifest.addition else { return }
      // The key of an addition (a request that adds tasks) is scoped to the batch's queue if it has one, and otherwise
      // to the batch.
      let scope = manifest.kind.membership.map(KeyScope.queue) ?? .openBatch(id)
      found.append(Request(owner: id, key: scope.qualify(addition.scopedKey), digest: addition.digest))
    }
    return found
  }

  private func requests(ofPool id: UUIDv7) throws -> [Request] {
    var found = [Request]()
    var name = ""
    try scan(LogID(id, .items)) { record, isLost in
      if case .pool(let bytes) = record { name = PoolManifest(bytes)?.name ?? name }
      if isLost, case .item(_, let bytes) = record, KeyLogName(name) != nil, let page = KeyPage(bytes) {
        found += requests(in: page)
      }
      // `.call` means that a client's request with an idempotency key added the items.
      guard isLost, case .itemsAccepted(_, let bytes) = record, case .call(let call)? = ItemOrigin(bytes) else {
        return
      }
      found.append(
        Request(owner: id, key: KeyScope.pool(name: name, id: id).qualify(call.scopedKey), digest: call.digest))
    }
    return found
  }

  /// Returns the requests in a lost page of a key log, if their segment was deleted and cannot be scanned for them. The
  /// database may have some of them, whose repeats still get their receipts.
  private func requests(in page: KeyPage) -> [Request] {
    guard storedLengths[LogID(page.destination, .tasks)] == nil else { return [] }
    return page.entries.map {
      Request(owner: page.destination, key: ScopedKey(standingFor: $0.hash), digest: BodyDigest().value)
    }
  }

  /// Passes each record of the local log to `body`, along with whether the database has lost it. Skips a log that the
  /// database has in full.
  private func scan(_ log: LogID, _ body: (JournalRecord, _ isLost: Bool) -> Void) throws {
    guard let length = storedLengths[log], try directory.byteCount(of: log) ?? 0 > length else { return }
    _ = try directory.scan(log) { offset, payload in
      // A record is lost if it ends beyond the length that the log has in the database.
      if let record = JournalRecord(payload) { body(record, offset + RecordFrame.headerBytes + payload.count > length) }
      return true
    }
  }

  /// Encodes a lost key as a deleted batch. Every coordinator derives the same batch ID, so a key that several
  /// coordinators report is stored only once.
  private static func record(of request: Request, at head: JournalHead) -> JournalWrite {
    let hash = Digest.rawSHA256(Array("\(request.owner.text) \(request.key.owner ?? "") \(request.key.text)".utf8))
    let words = [hash.prefix(8), hash.suffix(8)].map { $0.reduce(UInt64(0)) { $0 << 8 | UInt64($1) } }
    let id = UUIDv7(at: request.owner.time, random: words[0], words[1])
    var manifest = BatchManifest(id: id, createdAt: id.time, idempotencyKey: request.key.text, digest: request.digest)
    manifest.owner = request.key.owner
    let outcome = BatchOutcome(
      progress: BatchProgress(), finishedAt: id.time, resultCount: 0, nodeCounts: [:], durations: Histogram(),
      uptimeAtEnd: head.uptime, corruptionReport: LostKeys.corruptionMarker)
    var gone = RecordWriter()
    JournalRecord.gone.write(into: &gone)
    return JournalWrite(
      log: LogID(id, .ended), offset: 0, parts: [(EndedBatch.record(manifest, outcome) + gone.bytes)[...]])
  }
}
