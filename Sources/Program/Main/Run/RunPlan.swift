import Flags
import Ignareo
import JSON

/// The flags of `run`.
struct RunPlan: Sendable {
  static let defaultAttempts = 3
  private static let defaultStopAfter = 50

  static let flags =
    ClusterClient.flags + SubmitPlan.flags + [
      Flag(
        "fresh", .toggle, "discard the state of an earlier run, and send everything again", isFromEnvironment: false),
      Flag(
        "retry-failed", .toggle, "rerun the failed tasks that are safe to resend, and merge their results",
        isFromEnvironment: false),
    ] + NodeConfiguration.tuningDeclarations

  var submit: SubmitPlan
  /// That of the embedded node; nil on a cluster.
  let node: NodeConfiguration?
  /// In the API's form; null is no limit.
  let limit: JSONValue
  let hasExplicitLimit: Bool
  let isFresh: Bool
  let retriesFailed: Bool

  init(_ flags: ScannedFlags) throws(UsageError) {
    let isEmbedded = !flags.has("coordinator")
    if isEmbedded, let flag = ["detach", "open", "results-to", "secure", "ca"].first(where: flags.isOnCommandLine) {
      throw flags.error(flag, "needs a cluster; name its coordinator with --coordinator")
    }
    if !isEmbedded, let flag = NodeConfiguration.tuningDeclarations.map(\.name).first(where: flags.isOnCommandLine) {
      throw flags.error(flag, "configures the embedded node; on a cluster, pass it to `ignareo node`")
    }
    submit = try SubmitPlan(flags, isEmbedded: isEmbedded, isJob: true, defaultLimit: "auto")
    node = isEmbedded ? try NodeConfiguration(tuning: flags) : nil
    (limit, hasExplicitLimit) = (submit.limit ?? .null, flags.has("limit"))
    (isFresh, retriesFailed) = (flags.has("fresh"), flags.has("retry-failed"))
    if isFresh, retriesFailed { throw flags.error("retry-failed", "and --fresh are mutually exclusive") }
    if isFresh, submit.idempotencyKey != nil {
      throw flags.error("fresh", "would get the earlier batch of --idempotency-key again; leave the key out")
    }
    if retriesFailed, submit.output.path ?? "-" == "-" {
      throw flags.error("retry-failed", "needs the same --output file as the run that had the errors")
    }
  }

  /// A later round has only tasks that failed, so a streak of denials says nothing about its credentials.
  func stopAfter(inRound round: Int) -> Int { submit.stopAfter ?? (round == 0 ? Self.defaultStopAfter : 0) }
}
