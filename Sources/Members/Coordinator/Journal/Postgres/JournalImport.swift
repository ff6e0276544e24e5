import Batch
import Clockwork
package import Flags
package import Loop
import Postgres

/// Copies a file-based journal (a data directory) into PostgreSQL.
///
/// The copy is made under a name that no coordinator can use, and is renamed at the end. An interrupted import
/// therefore leaves nothing that would be served, and can simply be repeated.
package enum JournalImport {
  /// Runs the import. Must be called on `loop`, and blocks the loop while it reads files.
  ///
  /// - Parameter onWait: called with the reason if the import has to wait for the database.
  package static func run(
    directory: String, into options: DatabaseOptions, on loop: EventLoop, onWait: (String) -> Void = { _ in }
  ) async throws(StartError) -> (batches: Int, pools: Int, bytes: Int) {
    if (try? FileStatus(at: directory).isRegular) == true {
      throw StartError(
        "\(directory) is a file, not a data directory; if it is a backup, run "
          + "`ignareo restore \(directory) --data DIR` first, and import DIR")
    }
    guard (try? File("\(directory)/format")) != nil else {
      throw StartError("\(directory) is not a data directory; pass the one that a coordinator had as --data")
    }
    do {
      let opening = try JournalOpening(locking: directory)
      defer { opening.close() }
      let database = try JournalDatabase(options.url, name: "\(options.name) (import)", on: loop)
      defer { database.close() }
      try await database.prepare(onWait: onWait)
      let occupied = PostgresStatement(
        "SELECT FROM ignareo_journals WHERE name = $1 AND \(isInUse)", [.text(options.name)])
      guard try await database.run(occupied).isEmpty else { throw notEmpty(options.name) }
      // Reading the source writes to it, so that waits until the database is known to take it.
      try opening.raiseFormat()
      let source = try ImportSource(opening, key: options.key, on: loop)
      let bytes = try await copy(source, into: database, as: options, on: loop)
      do { try opening.termFile.markAsRestored() } catch {
        throw StartError("the import is complete, but \(error.text); start no coordinator on \(directory) again")
      }
      return (source.batchCount, source.poolCount, bytes)
    } catch {
      throw StartError(journal: error)
    }
  }

  private static func copy(
    _ source: ImportSource, into database: JournalDatabase, as options: DatabaseOptions, on loop: EventLoop
  ) async throws -> Int {
    // Delete what an interrupted import has left under the temporary name.
    try await database.run(
      delete(database.name, if: "lease_expires < clock_timestamp()"), timeout: DatabaseLimits.importWait)
    try await database.create(identity: source.identity)
    let token = FencedWriter.makeToken()
    let head = try await database.claim(token: token, address: "an import", keyID: options.key?.id)
    guard head.token == token, head.seq == 0 else {
      throw StartError("another import into '\(options.name)' is running or has just ended; try again in 10 s")
    }
    let writer = try FencedWriter(database, head: head, token: token, on: loop)
    writer.uptime = source.uptime
    // Abandon the import if the database is still failing after this delay, because the writer would retry forever.
    writer.onFailureChanged = { [weak writer] in
      loop.schedule(after: DatabaseLimits.startWait) { if let failure = writer?.failure { writer?.abandon(failure) } }
    }
    let bytes: Int
    do { bytes = try await source.send { try await writer.commit($0) } } catch {
      await writer.resign()
      throw error
    }
    await writer.resign()
    let rename = PostgresStatement(
      "UPDATE ignareo_journals SET name = $2, address = NULL WHERE id = $1", [.integer(head.id), .text(options.name)])
    // Replace any empty journal that has the final name.
    do throws(PostgresError) {
      try await database.run(.awaitReplica, delete(options.name, if: "NOT \(isInUse)"), rename)
    } catch {
      throw error.isUniqueViolation ? notEmpty(options.name) : StartError(journal: error)
    }
    return bytes
  }

  /// An SQL condition on `ignareo_journals`: the journal has an active coordinator or any data.
  private static let isInUse =
    "(lease_expires > clock_timestamp() OR EXISTS (SELECT FROM ignareo_changes WHERE journal = id))"

  private static func delete(_ name: String, if condition: String) -> PostgresStatement {
    PostgresStatement("DELETE FROM ignareo_journals WHERE name = $1 AND \(condition)", [.text(name)])
  }

  private static func notEmpty(_ name: String) -> StartError {
    StartError(
      "the journal '\(name)' has data or an active coordinator; import under another --journal-name, or stop the "
        + "coordinators of an empty journal first")
  }
}

extension StartError {
  /// Wraps an error from the database or from a journal's files.
  init(journal error: any Error) {
    switch error {
    case let error as StartError: self = error
    case let error as PostgresError: self.init(error.messageWithAdvice)
    case let error as JournalOpening.Refusal: self.init(error.text)
    case let error as FileError: self.init(error.text)
    case let error as FencedWriter.Failure: self.init(error.text)
    default: self.init("\(error)")
    }
  }
}
