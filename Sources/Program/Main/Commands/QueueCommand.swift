import Flags
import Loop

/// `ignareo queues` and `ignareo queue`. A queue accepts tasks and produces results indefinitely. The coordinator
/// stores it as a chain of batches.
enum QueueCommand {
  static let list = Command(
    "queues", "", "lists the queues, which take tasks and give results without end",
    examples: ["ignareo queues"], flags: ClusterClient.flags
  ) { flags in
    try flags.expectOperands(atMost: 0)
    return try ClusterClient.show(flags, as: QueueText.table) { try await $0.fetchJSON("/queues?limit=1000") }
  }

  static let queue = Command(
    "queue",
    "NAME [create | add FILE|- | results | forget CURSOR | errors | retry | discard | pause | resume | change | purge "
      + "| drop]",
    "shows, creates, feeds, reads or deletes a queue",
    examples: [
      "ignareo queue orders create --limit 20/s",
      "ignareo queue orders add tasks.ndjson",
      "ignareo queue orders results --cursor orders.cursor --follow --exec 'python3 load.py'",
      "ignareo queue orders retry --code connect",
    ],
    details: """
      create: repeating it with the same options only replaces the values of --secret.
      add: FILE and its flags are as for `ignareo add`. It is added atomically, at most 64 MiB per call. An \
      --idempotency-key holds for at least ten minutes, and usually for days.
      results: prints one result per line (NDJSON). With --cursor it continues after the last page that was \
      processed, and acknowledges each page; a crash may repeat one page. From then on, the queue keeps the results \
      that this cursor has not read. A page is processed once the command of --exec has exited with 0, or else once \
      it is written to a file or a terminal; a pipe is refused. Without --cursor, it prints all results that are kept.
      forget: stops keeping results for a cursor, given by its name or its file.
      errors: shows its dead letters by cause: the tasks that ended `error` or `unknown`, and were neither retried \
      nor discarded. They outlive their results.
      retry: adds them to the queue again, each once, and does not wait for their results. If one may have taken \
      effect, it asks first; without a terminal, it then needs --yes, or exits with 2. It exits with 1 if some are \
      left, because the queue is full.
      discard: deletes them. Both take `unknown` tasks only with --status unknown.
      pause, resume, change: as for a batch, and for later tasks too. The KEY @host means every host.
      change: --producer and --consumer each replace their whole list, and '' empties it. --defaults takes attempts \
      and timeout_s, for tasks that are added later.
      purge: cancels the tasks that have not started, and in a terminal asks first. They get `cancelled` results.
      drop: cancels its tasks, and deletes the queue with all results.
      A queue is a chain of batches. Commands such as `why` take the ID in a result's `batch` while it is kept.
      """,
    flags: ClusterClient.flags + QueueAction.flags
  ) { flags in
    let name = try PoolPlan.name(of: "queue", flags)
    let action = try QueueAction(on: name, flags)
    if case .results(let options) = action, options.command != nil { Signals.block(QueueReader.stopSignals) }
    return try ClusterClient.show(flags, as: QueueText.details) { try await action.run(on: name, $0) }
  }
}
