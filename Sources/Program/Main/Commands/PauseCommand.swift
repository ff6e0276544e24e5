import Flags
import JSON
import Messages

extension Command {
  static let pause = pausing(
    "pause", "pauses a batch until `ignareo resume`; tasks already dispatched continue", true)
  static let resume = pausing("resume", "resumes a paused batch", false)

  private static let resend = Flag(
    "resend", .toggle, "for a batch from a backup: send its unfinished non-repeatable tasks, which may have run",
    isFromEnvironment: false)

  private static func pausing(_ name: String, _ summary: String, _ isPaused: Bool) -> Command {
    Command(
      name, "ID", summary, examples: ["ignareo \(name) ID"],
      flags: ClusterClient.flags + (isPaused ? [] : [SecretFlag.flag, resend])
    ) { flags in
      let id = try BatchID(flags)
      let secrets = isPaused ? Secrets() : try SecretFlag.secrets(flags)
      let (wantsJSON, resends) = (flags.has("json"), !isPaused && flags.has("resend"))
      return try ClusterClient.run(flags) { client in
        let before = isPaused || resends ? nil : try await client.ask("/batches/\(id)")
        let answer = try await client.setPaused(isPaused, id, secrets: secrets, resends: resends)
        if before?["in_doubt"]?.string != nil {
          Terminal.say(
            "The batch was in doubt, so its unfinished non-repeatable tasks are not sent, and end as unknown. "
              + "`ignareo retry \(id) --status unknown` sends them, perhaps a second time.")
        }
        Terminal.write(wantsJSON ? answer.line : BatchStatus(answer).map(BatchCommand.text) ?? answer.line)
        return .well
      }
    }
  }
}
