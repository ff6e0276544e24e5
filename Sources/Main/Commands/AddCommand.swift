import Flags
import JSON

extension Command {
  static let add = Command(
    "add", "ID FILE|-", "brings an open batch more tasks, all of the file or nothing",
    details: """
      The batch was submitted with --open. FILE is as for `ignareo submit`, 64 MiB at most at a time.
      """,
    flags: ClusterClient.flags + SourcePlan.flags + [
      Flag("idempotency-key", .value("K"), "the same key and file add once, however often they are sent")
    ]
  ) { flags in
    guard let first = flags.operands.first, !first.isEmpty else { throw UsageError(origin: "ID", why: "is missing") }
    try flags.expectOperands(atMost: 2)
    try flags.checkIdempotencyKey()
    let id = try BatchID(first)
    let source = try SourcePlan(flags, file: flags.operands.dropFirst().first)
    let input = try source.input()
    let (key, wantsJSON) = (flags.text("idempotency-key"), flags.has("json"))
    return try ClusterClient.run(flags) { client in
      let target = UploadTarget.tasks(batch: id.description)
      if source.isDryRun { return try await DryRun(client, input, source.order, to: target).run() }
      let upload = Upload(client, input, source.order, idempotencyKey: key, to: target)
      let answer = try await upload.send().answer
      if let count = answer["duplicates"]?.int { Terminal.say(Submit.note(duplicates: count)) }
      await MissingTypes.tell(BatchStatus(answer)?.missingTypes ?? [], client)
      Terminal.write(wantsJSON ? answer.line : BatchStatus(answer).map(BatchCommand.text) ?? answer.line)
      return .well
    }
  }

  static let close = Command(
    "close", "ID", "closes an open batch: it ends when all of its tasks have", flags: ClusterClient.flags
  ) { flags in
    let id = try BatchID(flags)
    let wantsJSON = flags.has("json")
    return try ClusterClient.run(flags) { client in
      let answer = try await client.ask("/batches/\(id)/close", method: "POST")
      Terminal.write(wantsJSON ? answer.line : BatchStatus(answer).map(BatchCommand.text) ?? answer.line)
      return .well
    }
  }
}
