import Flags
import JSON

extension Command {
  static let add = Command(
    "add", "ID FILE|-", "adds tasks to an open batch, atomically",
    examples: ["ignareo add ID more.txt"],
    details: """
      The batch must have been submitted with --open. FILE is as for `ignareo submit`, at most 64 MiB per call.
      """,
    flags: ClusterClient.flags + SourcePlan.flags + [
      Flag("idempotency-key", .value("K"), "repeating the command with the same key and file adds nothing")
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
    "close", "ID", "closes an open batch, which then finishes with its last task",
    examples: ["ignareo close ID"], flags: ClusterClient.flags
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
