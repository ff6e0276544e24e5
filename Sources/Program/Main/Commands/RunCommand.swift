import Flags
import Glibc
import Ignareo
import Loop

extension Command {
  static let runJob = Command(
    "run", "FILE|-|URL...", "runs a job to completion, with no cluster needed; repeat the command to resume it",
    examples: [
      "ignareo run urls.txt -o out.csv", "ignareo run urls.txt --save img/ -o saved.csv",
      "ignareo run urls.txt --extract 'title=h1::text' -o titles.csv",
      "ignareo run https://api.example/items --next link --rows /data -o items.csv",
      "ignareo run rows.csv --template task.json --secret API_KEY --keep-columns -o out.csv",
    ],
    details: """
      FILE is as for `ignareo submit`: URLs, a table (CSV, TSV, JSON, .xlsx), a sitemap, or tasks in JSON.
      The tasks run in this process, unless --coordinator or IGNAREO_COORDINATOR names a cluster.
      Defaults: --limit auto, --attempts 3, --stop-after 50. Without --output, results go to standard output.

      An output file is written in input order when the job ends or is interrupted. Until then the job's state is in \
      OUTPUT.ignareo/, and repeating the command resumes it, also after kill -9. Once it has finished, repeating it \
      starts over, unless it has non-repeatable tasks such as POST requests: those are sent again only with --fresh.
      After correcting failed rows, --retry-failed sends only those.
      Coming from curl: for -d, --json, -u and -k, use --arg with body, json, auth and verify_tls; for -O, --save ./
      A CSV file gets no response bodies of GET requests unless --columns names value.body or value.json.
      Exit status: 0 every task is ok, 1 a task failed or the job was stopped, 130 interrupted.
      \(FailConditions.details)
      """,
    flags: RunPlan.flags
  ) { try RunPlan($0).perform($0) }
}

extension RunPlan {
  func perform(_ flags: ScannedFlags) throws -> ExitCode {
    let input = try submit.source.input()
    let output = submit.source.isDryRun ? nil : try OutputFile(submit.output.path ?? "-", besides: input)
    Signals.block([SIGINT, SIGTERM])
    let body: @Sendable (ClusterClient) async throws -> ExitCode = { client in
      let tasks = try await JobTasks(reading: input, self, on: client.loop)
      guard let output else { return try tasks.preview() }
      return try await Job(self, tasks, output, client).run()
    }
    guard node != nil else { return try ClusterClient.runUntilSignal(flags, body) }
    return try ClusterClient.runEmbedded { try await $0.untilSignal(body) }
  }
}
