import Flags
import Glibc
import JSON
import Loop

extension Command {
  static let submit = Command(
    "submit", "FILE|-|URL...", "submits a batch of tasks and follows it to its end",
    details: """
      FILE is one of these, in UTF-8 or as Windows and spreadsheets save it; - is standard input:
        URLs, one a line          ignareo submit urls.txt
        a table (CSV, TSV, JSON)  ignareo submit rows.csv --template '{"task":"http","args":{"url":"{{url}}"}}'
        tasks in JSON             a task a line (NDJSON), or one document, {"tasks":[…]} or just [ … ]
      Any of them may be compressed with gzip. {{Heading}} or {{3}} stands for a row's cell, {{price|number}} for a \
      number; --dry-run shows what comes of it. Without FILE: ignareo submit --task http --arg url=http://example.com/
      A task: {"task":"http","args":{"url":"http://…"},"id":"mine-7","timeout_s":30,"attempts":3}
      Or a document with a template, {"template":{a task with {{page}}},"take":["page"]}: its tasks are made of what \
      is in pools (`ignareo help pool`), until one of them is closed and empty.
      `ignareo tasks` lists the task types, `ignareo help tasks http` explains the arguments of one.

      What a task may have beside task and args, and a template as well:
        id           your own name for it, which its result repeats
        attempts     how often it may be tried in all, with pauses between (1)
        timeout_s    a limit on one attempt (60), and deadline_s one on all of it, waits included
        key, limit   politeness: {"key":"@host","limit":{"rate_per_s":5,"concurrency":2}} lets 5 tasks a second begin
                     and 2 run at once for each host, whatever node runs them. "@host" is the host of the task's URL;
                     any other text is a key of your own, such as an account's name. --limit 5/s,2 says it for all.
        priority     -100 to 100: higher is sent first (0)
        repeatable   whether it may run twice when a node is lost; by itself a GET may and a POST may not
        start_at     not before this RFC 3339 time; meta is any JSON, which its result repeats
        once         any text; the batch takes only the first task that has it
        delay_s, where   not before so many seconds; only on nodes with these tags, {"zone":"eu"}

      Ctrl-C leaves the batch to the cluster, says how to follow or cancel it, and exits with 130.
      --output results.csv writes a table for spreadsheets. Without --columns it has a column for each member of the \
      values of the first 1,000 results.
      Exit status: 0 every task is ok, 1 a task failed or the batch was cancelled.
      \(FailConditions.details)
      """,
    flags: ClusterClient.flags + SubmitPlan.flags
  ) { flags in
    let plan = try SubmitPlan(flags)
    let input = try plan.source.input()
    if plan.source.isDryRun {
      return try ClusterClient.run(flags) { client in
        try await DryRun(client, input, plan.source.order, to: plan.target).run()
      }
    }
    let output = try plan.output.path.map { path throws(UsageError) in try OutputFile(path, besides: input) }
    Signals.block([SIGINT, SIGTERM])
    return try ClusterClient.runUntilSignal(flags) { client in
      try await Submit(plan, client, input, output).run()
    }
  }
}
