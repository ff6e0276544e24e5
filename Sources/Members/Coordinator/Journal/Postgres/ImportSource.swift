import Batch
import Clockwork
import Flags
import Loop

/// Converts a file-based journal (a data directory) into the operations that recreate it in PostgreSQL. Every call
/// blocks.
struct ImportSource {
  let identity: String
  /// The total time that coordinators have run with this journal, in milliseconds.
  let uptime: Int64
  let batchCount: Int
  let poolCount: Int
  private let directory: JournalDirectory
  /// The IDs of all batches and pools (collections of input items).
  private let owners: [UUIDv7]
  /// The operations that store the batches' secrets and the journal's term (the record by which nodes recognize its
  /// current coordinator).
  private var metadata: [FencedCommit.Operation]

  init(_ opening: JournalOpening, key: JournalKey?, on loop: EventLoop) throws {
    directory = opening.directory
    // Truncates torn writes, as the start of a coordinator does.
    let contents = try StampKeeper(directory, log: .silent).start { opening.readBatches() }
    if let first = contents.unreadable.first { throw StartError("\(first.path) cannot be read: \(first.reason)") }
    var term = try opening.beginTerm(as: HostName.current ?? "coordinator")
    term.isImported = true
    identity = term.identity
    uptime = contents.uptime
    metadata = [.term(term)]
    batchCount = contents.batchCount
    poolCount = contents.ordinaryPools.count
    owners = try directory.owners
    let running = contents.batches.compactMap { if case .running = $0.state { $0.id } else { nil } }
    for (batch, json) in SecretFiles(directory: "\(directory.path)/secrets", on: loop, log: .silent).load(Set(running))
    {
      guard let key else { throw StartError("batch \(batch.text) has secrets; pass the group's --journal-key-file") }
      metadata.append(.secrets(of: batch, encrypted: key.encrypt(json, for: batch)))
    }
  }

  /// Passes all operations to `commit`, in groups of bounded size.
  ///
  /// - Returns: the total size of all logs, in bytes.
  func send(_ commit: ([FencedCommit.Operation]) async throws -> Void) async throws -> Int {
    var group = metadata
    var groupBytes = 0
    var total = 0
    for log in owners.lazy.flatMap({ owner in LogID.Kind.allCases.map { LogID(owner, $0) } }) {
      let size = try directory.byteCount(of: log) ?? 0
      for offset in stride(from: 0, to: size, by: DatabaseLimits.groupBytes) {
        let count = min(DatabaseLimits.groupBytes, size - offset)
        guard let bytes = directory.read(log, from: offset, count: count), bytes.count == count else {
          throw StartError("cannot read \(directory.path(of: log))")
        }
        group.append(.change(.write(JournalWrite(log: log, offset: offset, parts: [bytes[...]]))))
        groupBytes += count
        guard groupBytes >= DatabaseLimits.groupBytes || group.count >= DatabaseLimits.maxGroupChanges else { continue }
        try await commit(group)
        group = []
        groupBytes = 0
      }
      total += size
    }
    try await commit(group)
    return total
  }
}
