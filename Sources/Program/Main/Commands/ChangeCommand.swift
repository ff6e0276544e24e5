import Flags
import JSON
import Messages

/// `ignareo change`, which changes the settings of a running batch.
extension Command {
  static let change = Command(
    "change", "ID", "changes a running batch's priority, limits or secrets",
    examples: ["ignareo change ID --limit shop.example=20/s --limit slow.example=2 --priority 10"],
    details: """
      The change applies to all tasks not yet dispatched, including those added later. KEY is the tasks' `key`; for \
      "@host" it is the host of their URL, such as shop.example. The KEY @host means every key.
      """,
    flags: ClusterClient.flags + [
      ChangeCommand.priorityFlag,
      Flag("limit", .repeated("KEY=LIMIT"), TaskLimit.syntaxExamples, env: .read), .outageTimeout, .secret,
    ]
  ) { flags in
    let id = try BatchID(flags)
    let body = try ChangeCommand.body(flags)
    guard body.members?.isEmpty == false else {
      throw UsageError("nothing to change; pass --priority N, --limit KEY=LIMIT or --secret NAME")
    }
    return try ClusterClient.show(flags, as: BatchCommand.text(of:)) { try await $0.change(id, body) }
  }
}

enum ChangeCommand {
  static let priorityFlag = Flag(
    "priority", .integer(in: TaskLimits.priorityRange), "-100 to 100; every 10 points double the batch's share",
    env: .read)

  /// Builds the body of `PATCH /batches/{id}` from the flags. The body is an empty object if the flags change nothing.
  static func body(_ flags: ScannedFlags) throws(UsageError) -> JSONValue {
    let priority = try flags[priorityFlag]
    let pairs = try flags["limit", .pairs(of: LimitText.limit)]
    let limits = Array(zip(pairs.map(\.key), try LimitText.values(pairs.map(\.value), flags)))
    let secrets = try flags[.secret]
    return .object { body in
      if let priority { body.member("priority", priority) }
      if !secrets.isEmpty { body.member("secrets", secrets.json) }
      if !limits.isEmpty { body.object("limits") { for (key, limit) in limits { $0.member(key, limit) } } }
    }
  }
}

extension ClusterClient {
  /// Changes the settings of a batch.
  ///
  /// - Parameter change: the body of `PATCH /batches/{id}`.
  /// - Returns: the batch's updated status.
  func change(_ batch: some CustomStringConvertible, _ change: JSONValue) async throws(Failure) -> JSONValue {
    try await fetchJSON(request("/batches/\(batch)", method: "PATCH", json: change))
  }

  /// Pauses or resumes a batch.
  ///
  /// - Parameters:
  ///   - secrets: new values for the batch's secrets of the same names, applied before the batch resumes.
  ///   - resends: whether a batch restored from a backup sends its unfinished non-repeatable tasks, which may already
  ///     have run.
  func setPaused(
    _ isPaused: Bool, _ batch: some CustomStringConvertible, secrets: Secrets = Secrets(), resends: Bool = false
  )
    async throws(Failure) -> JSONValue
  {
    try await change(batch, PauseCommand.body(isPaused: isPaused, secrets: secrets, resends: resends))
  }
}
