import Coordinator
import Flags
import Glibc
import Ignareo
import IgnareoClient
import Job
import Loop

/// `ignareo run`, which runs a job: a set of tasks whose progress is saved, so that repeating the command resumes it.
extension Command {
  static let runJob = Command(
    "run", "FILE|-|URL...", "runs a job to completion, with no cluster needed; repeat the command to resume it",
    examples: [
      "ignareo run urls.txt -o out.csv", "ignareo run urls.txt --save img/ -o saved.csv",
      "ignareo run urls.txt --extract 'title=h1::text' -o titles.csv",
      "ignareo run https://api.example/items --next link --rows /data -o items.csv",
      "ignareo run ids.txt --url 'https://api.example/items/{{1}}' -X DELETE -o deleted.csv",
      "ignareo run rows.csv --template task.json --secret API_KEY --keep-columns -o out.csv",
    ],
    details: """
      FILE is as for `ignareo submit`: URLs, a table (CSV, TSV, JSON, .xlsx), a sitemap, or tasks in JSON.
      The tasks run in this process, unless --coordinator or IGNAREO_COORDINATOR names a cluster.
      Defaults: --limit auto, --attempts 3, --stop-after 50. Without --output, results go to standard output.

      An output file is replaced, in input order, when the job ends or is interrupted. OUTPUT.ignareo/ remembers each \
      row, so repeating the command sends only rows without a result: after kill -9, with a new token, or with new \
      rows. A finished job of repeatable tasks such as GET requests starts over, unless you pass --only-new. \
      For POSTs that change nothing, such as a search, pass --repeatable.
      --cache DIR makes a later run download only what has changed, and say so in value.change.
      --dry-run checks every row, and says what this run would send and skip.
      Coming from curl, with a list of URLs:
        -k           --task http --arg verify_tls=false
        --json DATA  -H 'Content-Type: application/json' -d DATA
        --rate 5/s   --limit 5/s
        -O           --save ./
      A CSV file gets no response bodies of GET requests unless --columns names value.body or value.json.
      Exit status: 0 every task is ok, 1 a task failed or the job was stopped, 130 interrupted.
      \(FailConditions.details)
      """,
    flags: RunPlan.flags, groupsFlags: true
  ) { try RunPlan($0).perform($0) }
}

extension RunPlan {
  /// Reads and checks the input, logs in if `--login` is given, and runs the job. The job runs on a cluster if `node`
  /// is nil, and otherwise on a node and a coordinator inside this process.
  func perform(_ flags: ScannedFlags) throws -> ExitCode {
    let input = try submit.source.input()
    // `showsResponses` means that the results go only to a calling program, so there is no output file.
    let hasOutput = writesResults && !submit.source.isDryRun && !job.showsResponses
    let output = hasOutput ? try OutputFile(submit.output.path ?? "-", distinctFrom: input) : nil
    // Handle SIGHUP only if it has the default action (a nil handler). Under `nohup` it is ignored, and must stay so.
    var hangup = sigaction()
    sigaction(SIGHUP, nil, &hangup)
    let signals = [SIGINT, SIGTERM] + (hangup.__sigaction_handler.sa_handler == nil ? [SIGHUP] : [])
    Signals.block(signals)
    let body: @Sendable (ClusterClient) async throws -> ExitCode = { client in
      try await client.untilSignal(of: signals) { client in
        var plan = self
        var job = job
        if node == nil { job.coordinator = client.group.text }
        let preflight = Preflight(
          submit, idempotencyHeader: job.idempotencyHeader, isForCluster: node == nil && !submit.source.isDryRun)
        // Until the login has run, use placeholder values for its secrets so that the tasks can be checked.
        if let login { plan.submit.options.secrets = try login.placeholderSecrets() }
        let reader = try await JobReader(input, job, plan.submit, cache, preflight, on: client.loop)
        var warnings = preflight.warnings
        if let login, !submit.source.isDryRun {
          // When a login session expires, a site may respond with 404, which pagination and crawls (`hasPages`) and the
          // cache may count as a success. Such jobs therefore need a page that they can fetch to check whether the
          // session is still valid. An offline job sends no requests, so it does not log in.
          let needsSessionCheckPage = reader.tasks.hasPages || cache != nil
          let cookies =
            cache?.isOffline == true
            ? login.withoutSession
            : try await login.logIn(
              needsSessionCheckPage: needsSessionCheckPage, on: client.loop, warnings: &warnings)
          plan.submit.options.secrets = try login.secrets(with: cookies, for: reader.tasks, used: reader.usedSecrets)
        }
        return try await JobRun(plan, reader.tasks, inputName: input.name, warnings, client, to: output).run()
      }
    }
    return try node == nil ? ClusterClient.run(flags, body) : ClusterClient.runEmbedded(body)
  }
}
