import Flags
import JSON

/// What the person asked of `submit`.
struct SubmitPlan {
  let source: SourcePlan
  let name: String?
  let idempotencyKey: String?
  let detach: Bool
  let isOpen: Bool
  let resultsTo: String?
  let limit: JSONValue?
  let output: OutputChoice
  let conditions: FailConditions
  let summaryBy: String?
  let wantsJSON: Bool

  static let flags =
    SourcePlan.flags + [
      Flag("name", .value("S"), "the batch's name, for people"),
      Flag("idempotency-key", .value("K"), "the same key and file give the same batch, however often they are sent"),
      Flag("open", .toggle, "more tasks may come with `ignareo add`, until `ignareo close`; FILE may be empty"),
      Flag(
        "limit", .value("LIMIT"),
        "for each host of the tasks' URLs (or each key, where they have one), over all nodes: \(LimitText.forms)"),
      LimitText.outageFlag,
      Flag("results-to", .value("POOL"), "put the value of each task that is ok into a pool, for another batch"),
      Flag("detach", .toggle, "print the batch's id and leave"),
      Flag("summary-by", .value("FIELD"), "count the results by a field, such as value.status"),
    ] + OutputChoice.flags + FailConditions.flags

  var target: UploadTarget { .batches(isOpen: isOpen, resultsTo: resultsTo, limit: limit) }

  init(_ flags: ScannedFlags) throws(UsageError) {
    try flags.expectOperands(atMost: 1)
    source = try SourcePlan(flags, file: flags.operands.first.flatMap { $0.isEmpty ? nil : $0 })
    name = flags.text("name")
    idempotencyKey = flags.text("idempotency-key")
    detach = flags.has("detach")
    (isOpen, resultsTo) = (flags.has("open"), flags.text("results-to"))
    limit = try LimitText.values(flags.text("limit").map { [$0] } ?? [], flags).first { !$0.isNull }
    (output, conditions) = (try OutputChoice(flags), try FailConditions(flags))
    summaryBy = flags.text("summary-by")
    wantsJSON = flags.has("json")
    for flag in OutputChoice.names + ["fail-if", "summary-by"] where detach && flags.has(flag) {
      throw flags.error(flag, "goes with following the batch, and --detach leaves it")
    }
    for flag in OutputChoice.names where output.path == nil && flags.has(flag) {
      throw flags.error(flag, "says how results are written: name a file with --output")
    }
    if summaryBy?.contains(",") == true {
      throw flags.error("summary-by", "takes one field, such as value.status")
    }
    if let problem = summaryBy.flatMap({ ResultField.problem(of: $0) }) { throw flags.error("summary-by", problem) }
    if wantsJSON, output.path == "-" {
      throw flags.error("output", "standard output cannot take the results and the summary of --json: name a file")
    }
    try flags.checkIdempotencyKey()
  }
}

extension ScannedFlags {
  func checkIdempotencyKey() throws(UsageError) {
    if let key = text("idempotency-key"), !key.utf8.allSatisfy({ (0x21...0x7e).contains($0) }) {
      throw error("idempotency-key", "holds visible ASCII characters only")
    }
  }
}
