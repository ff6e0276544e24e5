import Batch
import Flags
import Glibc
import Job
import Loop

/// `ignareo restore`, which extracts a backup into a new data directory.
extension Command {
  static let restore = Command(
    "restore", "FILE|-", "restores a backup into a new coordinator data directory",
    examples: ["ignareo restore backup.tar --data restored", "ignareo coordinator --data restored"],
    details: """
      FILE was written by `ignareo backup`; a truncated or corrupt one is refused. No coordinator needs to run.
      A coordinator starts the directory with its batches paused, because their tasks may have run since the backup. \
      `ignareo resume ID` continues one: its unfinished non-repeatable tasks end unknown, unless --resend sends them. \
      Schedules are paused too, until `ignareo schedule NAME resume`.
      """,
    flags: [Flag("data", .value("DIR"), "the directory to create; it must be new or empty", env: .read)]
  ) { flags in
    let file = try flags.operand("FILE")
    guard let path = flags.text("data"), !path.isEmpty else {
      throw UsageError("flag --data: is missing; name the directory to create")
    }
    let input = try InputFile(file)
    Signals.block([SIGINT, SIGTERM])
    return try runOnLoop { loop in
      let restoring = loop.spawn { try await RestoreCommand.extract(input, into: path, on: loop) }
      let signals = try Signals([SIGINT, SIGTERM], on: loop) { _ in restoring.cancel() }
      defer { signals.close() }
      let contents = try await restoring.value
      contents.totals.report("restored")
      if let omission = contents.omission { Terminal.say(omission) }
      Terminal.say("`ignareo coordinator --data \(Table.printable(path))` starts with the unfinished batches paused")
      return .success
    }
  }
}

enum RestoreCommand {
  /// Extracts and verifies the backup. On failure or cancellation, deletes everything that was extracted.
  static func extract(_ input: InputFile, into path: String, on loop: EventLoop) async throws -> BackupContents {
    let directory = try RestoredDirectory(path)
    var contents = BackupContents()
    do {
      while case let chunk = try await input.next(on: loop), !chunk.isEmpty {
        for event in try contents.read(chunk) { try directory.apply(event) }
        // Reading a file never suspends, so yield to the event loop to let it handle signals.
        try await loop.sleep(for: .zero)
      }
      try contents.finish()
      try directory.commit()
      return contents
    } catch {
      directory.discard()
      if Task.isCancelled { throw Failure("interrupted; nothing was restored", status: .interrupted) }
      let cause = error is BackupReader.Failure ? "\(Table.printable(input.name)): \(error)" : "\(error)"
      throw Failure("\(cause); nothing was restored")
    }
  }
}
