import Flags
import Glibc
import Job
import Loop

extension Command {
  /// `ignareo submit`: validates the flags and opens the input and output. `Submit` then uploads the tasks and follows
  /// the batch.
  static let submit = Command(
    "submit", "FILE|-|URL...", "submits a batch of tasks and follows it until it finishes",
    examples: [
      "ignareo submit urls.txt -o results.csv",
      "ignareo submit rows.csv --template '{\"task\":\"http\",\"args\":{\"url\":\"{{url}}\"}}'",
      "ignareo submit --url http://example.com/", "ignareo submit urls.txt --schedule nightly --cron '0 3 * * *'",
    ],
    details: """
      FILE is in UTF-8 or an encoding that Windows and spreadsheets use, optionally gzip-compressed; - is standard \
      input. It contains one of:
        URLs      one per line
        a table   CSV, TSV or JSON; --template makes a task from each row
        tasks     one per line (NDJSON), or one JSON document: {"tasks":[…]} or [ … ]
      In a template, {{Heading}} or {{3}} is replaced by the row's cell, and {{price|number}} by a number; --dry-run \
      previews the tasks.
      A task: {"task":"http","args":{"url":"http://…"},"id":"mine-7","timeout_s":30,"attempts":3}
      A document can have a template instead, {"template":{a task with {{page}}},"take":["page"]}: tasks are made from \
      pool items (`ignareo help pool`) until one of the pools is closed and empty.
      `ignareo tasks` lists the task types; `ignareo help tasks http` explains the arguments of one.

      Fields of a task or template, besides task and args:
        id           your own identifier, repeated in the result
        attempts     maximum number of attempts, with backoff between them (default 1)
        timeout_s    timeout of one attempt (default 60)
        deadline_s   time limit of the whole task, including waits
        key, limit   rate limit across all nodes: {"key":"@host","limit":{"rate_per_s":5,"concurrency":2}} starts 5 \
      tasks per second and runs 2 at once for each host. "@host" is the host of the task's URL; any other string is \
      your own key, such as an account name. --limit 5/s,2 applies to all tasks.
        priority     -100 to 100; higher is dispatched first (default 0)
        repeatable   whether it may run twice if a node is lost (default: true for GET, false for POST)
        start_at     earliest start, as an RFC 3339 time
        delay_s      earliest start, as a delay in seconds
        meta         any JSON, repeated in the result
        once         deduplication key; the batch accepts only the first task with this string
        where        run only on nodes with these tags, such as {"zone":"eu"}

      Ctrl-C leaves the batch running, prints how to follow or cancel it, and exits with 130.
      --output results.csv writes a table for spreadsheets. Without --columns it has a column for each field in the \
      values of the first 1,000 results.
      Exit status: 0 every task is ok, 1 a task failed or the batch was cancelled.
      \(FailConditions.details)
      """,
    flags: ClusterClient.flags + SubmitPlan.flags + SchedulePlan.flags, groupsFlags: true
  ) { flags in
    let plan = try SubmitPlan(flags)
    let input = try plan.source.input()
    if plan.source.isDryRun {
      return try ClusterClient.run(flags) { client in
        try await DryRun(client, plan.submission(Preflight(plan, isForCluster: false))).run(input)
        return .success
      }
    }
    let output = try plan.output.path.map { path throws(UsageError) in try OutputFile(path, distinctFrom: input) }
    Signals.block([SIGINT, SIGTERM])
    return try ClusterClient.runUntilSignal(flags) { client in
      try await Submit(plan, client, input, output).run()
    }
  }
}
