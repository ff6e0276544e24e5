import Flags
import Glibc
import IgnareoClient
import Loop

/// `ignareo backup`, which saves a running coordinator's data as a tar archive.
extension Command {
  static let backup = Command(
    "backup", "FILE|-", "saves a running coordinator's batches and pools as one consistent file",
    examples: ["ignareo backup backup.tar"],
    details: """
      The coordinator keeps working meanwhile. On a secured cluster this needs the role operate.
      FILE is a tar archive with a checksum. It appears only when it is complete, and only you can read it: it has \
      all tasks and results unredacted, but no value of --secret. `ignareo restore` restores it.
      If the coordinator cannot read a batch or a pool, the rest is saved, and the exit status is 1.
      """,
    flags: ClusterClient.flags
  ) { flags in
    let path = try flags.operand("FILE")
    if flags.has(.json), path == "-" { throw flags.error(.json, "and the backup cannot share standard output") }
    Signals.block([SIGINT, SIGTERM])
    return try ClusterClient.runUntilSignal(flags) { client in
      let contents = try await BackupCommand.save(to: path, client)
      contents.totals.report("backed up", asJSON: client.wantsJSON)
      guard let omission = contents.omission else { return .success }
      throw Failure(
        "\(omission)\nThe rest is saved. Restore these in --data from a copy, or delete them, and restart it.")
    }
  }
}

/// Downloads, verifies and saves a backup.
enum BackupCommand {
  /// The maximum number of download attempts. An interrupted download restarts from the beginning, because each request
  /// gets a different snapshot.
  private static let maxAttempts = 3
  /// The `Failure.code` of a download that was cut off or is corrupt.
  private static let incompleteDownloadCode = "backup_broke_off"

  static func save(to path: String, _ client: ClusterClient) async throws(Failure) -> BackupContents {
    var attempt = 1
    while true {
      let file = try BackupFile(path)
      do throws(Failure) {
        let contents = try await download(to: file, client)
        try file.commit()
        return contents
      } catch {
        if Task.isCancelled { throw Failure("interrupted; no backup was saved", status: .interrupted) }
        if error.code == "not_found" {
          throw Failure("\(client.base) has no backups: it is not a coordinator")
        }
        guard error.code == incompleteDownloadCode else { throw error }
        guard attempt < maxAttempts, !file.isStandardOutput else {
          throw Failure("\(error)\nThe coordinator logs its own errors as backup_failed.", status: .unreachable)
        }
        Terminal.say("\(error); starting over")
        attempt += 1
      }
    }
  }

  private static func download(to file: BackupFile, _ client: ClusterClient) async throws(Failure) -> BackupContents {
    var contents = BackupContents()
    var failure: Failure?
    var hasBegun = false
    do throws(Failure) {
      try await client.follow("/backup", idleTimeout: CoordinatorClient.responseTimeout) { chunk in
        hasBegun = true
        do {
          _ = try contents.read(chunk)
          try file.write(chunk)
        } catch {
          failure = error as? Failure ?? Failure("the response is not usable: \(error)", code: incompleteDownloadCode)
        }
        return failure == nil
      }
    } catch { throw hasBegun ? Failure(error.text, code: incompleteDownloadCode) : error }
    if let failure { throw failure }
    do { try contents.finish() } catch {
      throw Failure("the response is not usable: \(error)", code: incompleteDownloadCode)
    }
    return contents
  }
}
