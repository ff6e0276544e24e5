import Flags
import JSON
import Messages

/// `ignareo pause` and `ignareo resume`.
///
/// A batch is "in doubt" if it comes from restored or outdated data, so its unfinished tasks may already have run.
extension Command {
  static let pause = pauseOrResume(
    "pause", "pauses a batch until `ignareo resume`; tasks already dispatched continue", true)
  static let resume = pauseOrResume("resume", "resumes a paused batch", false)

  private static func pauseOrResume(_ name: String, _ summary: String, _ isPaused: Bool) -> Command {
    Command(
      name, "ID", summary, examples: ["ignareo \(name) ID"],
      flags: ClusterClient.flags + (isPaused ? [] : [.secret, PauseCommand.resendFlag])
    ) { flags in
      let id = try BatchID(flags)
      let secrets = try flags[.secret]
      let resends = flags.has(PauseCommand.resendFlag)
      return try ClusterClient.show(flags, as: BatchCommand.text(of:)) { client in
        // Fetch the status first, because resuming an in-doubt batch without `--resend` gives up its unfinished
        // non-repeatable tasks, and the user needs a notice of that.
        let before = isPaused || resends ? nil : try await client.fetchJSON("/batches/\(id)")
        let response = try await client.setPaused(isPaused, id, secrets: secrets, resends: resends)
        if before?["in_doubt"]?.string != nil {
          Terminal.say(PauseCommand.abandonedNote(of: "batch", retry: "retry \(id)"))
        }
        return response
      }
    }
  }
}

enum PauseCommand {
  static let resendFlag = Flag(
    "resend", .boolean, "for a batch in doubt: send its unfinished non-repeatable tasks, which may have run",
    env: .ignored)

  /// Builds the body of a `PATCH` request that pauses or resumes a batch or queue.
  static func body(isPaused: Bool, secrets: Secrets = Secrets(), resends: Bool = false) -> JSONValue {
    .object {
      $0.member("paused", isPaused)
      if resends { $0.member("resend", true) }
      if !secrets.isEmpty { $0.member("secrets", secrets.json) }
    }
  }

  /// Returns the notice to print when a batch or queue that was in doubt is resumed without `--resend`.
  static func abandonedNote(of kind: String, retry command: String) -> String {
    "The \(kind) was in doubt, so its unfinished non-repeatable tasks are not sent, and end as unknown. "
      + "`ignareo \(command) --status unknown --yes` sends them, perhaps a second time."
  }
}
