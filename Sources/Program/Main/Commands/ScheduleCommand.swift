import Flags
import JSON
import Messages

/// `ignareo schedules` and `ignareo schedule`. A schedule submits the same batch at each tick.
enum ScheduleCommand {
  static let list = Command(
    "schedules", "", "lists the schedules, which submit a batch periodically", examples: ["ignareo schedules"],
    flags: ClusterClient.flags
  ) { flags in
    try flags.expectOperands(atMost: 0)
    return try ClusterClient.show(flags, as: ScheduleText.table) { client in
      try await client.fetchJSON("/schedules")
    }
  }

  static let schedule = Command(
    "schedule", "NAME [pause | resume | drop]", "shows a schedule and its runs, or pauses, resumes or deletes it",
    examples: [
      "ignareo submit urls.txt --schedule nightly --cron '0 3 * * *' --time-zone Europe/Berlin",
      "ignareo schedule nightly", "ignareo schedule nightly pause",
    ],
    details: """
      `ignareo submit` and `ignareo crawl` create or change a schedule with --schedule NAME. They read their input \
      once. In flags, templates and tasks, {{$tick}} is the time of the run's tick, such as 2027-01-31T03:00:00.000Z.
      Each run is an ordinary batch, whose ID `ignareo results`, `errors` and `why` take.
      pause: starts no more runs. An unfinished one continues.
      resume: continues with the next tick. --secret replaces a secret, also if the schedule is not paused.
      drop: deletes the schedule. Its runs stay.
      """,
    flags: ClusterClient.flags + [.secret]
  ) { flags in
    let path = "/schedules/\(try PoolPlan.name(of: "schedule", flags))"
    let (method, body) = try request(flags)
    return try ClusterClient.show(flags, as: ScheduleText.details) { client in
      let request = body.map { client.request(path, method: method, json: $0) } ?? client.request(path, method: method)
      let response = try await client.send(request)
      return method == "DELETE" ? nil : try client.json(response)
    }
  }

  private static func request(_ flags: ScannedFlags) throws(UsageError) -> (method: String, body: JSONValue?) {
    try flags.expectOperands(atMost: 2)
    let subcommand = flags.operands.dropFirst().first
    if subcommand != "resume" { try flags.refuse(onCommandLine: [.secret], "applies only to resume") }
    switch subcommand {
    case nil: return ("GET", nil)
    case "pause": return ("PATCH", PauseCommand.body(isPaused: true))
    case "resume": return ("PATCH", PauseCommand.body(isPaused: false, secrets: try flags[.secret]))
    case "drop": return ("DELETE", nil)
    case let other?:
      throw UsageError(
        origin: "'\(Table.printable(other))'",
        reason: "must be pause, resume or drop; `ignareo submit` with --schedule creates a schedule")
    }
  }
}
