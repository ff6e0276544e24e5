import Coordinator
import Flags
import HTTP
import IgnareoClient
import JSON
import Messages

/// A subcommand of `ignareo queue NAME`, with its validated flags. A queue accepts tasks indefinitely, and keeps its
/// failed tasks as dead letters, which can be retried or discarded.
enum QueueAction: Sendable {
  case show, drop
  case create(options: JSONValue)
  case add(AddPlan)
  case results(QueueReader.Options)
  case forget(cursor: String)
  /// Pauses, resumes or reconfigures the queue. The value is the body of the `PATCH` request.
  case change(JSONValue)
  /// The subcommands `errors`, `retry` and `discard`.
  case deadLetters(DeadLetterPlan)
  case purge(PurgePlan)

  private static let subcommands = [
    "create", "add", "results", "forget", "errors", "retry", "discard", "pause", "resume", "change", "purge", "drop",
  ]

  private static let hold = Flag(
    "hold", .boolean, "keep results without a cursor too, and delete acknowledged ones", env: .read)
  private static let defaults = Flag(
    "defaults", .value("JSON", parse: object), "fields for all tasks, such as {\"attempts\":3}", env: .read)
  private static let limit = Flag(
    "limit", .repeated("LIMIT") { try $0.map(LimitText.limit) },
    "for each URL's host; change takes KEY=LIMIT: \(TaskLimit.syntaxExamples)", env: .read)

  /// The subcommands that accept each flag.
  private static let scopes: [(subcommands: [String], flags: [AnyFlag])] = [
    (["create"], [hold]), (["create", "change"], [defaults]),
    (["change"], [Flag("producer", .repeated("NAME"), "a token that may add tasks", env: .ignored)]),
    (["change"], [Flag("consumer", .repeated("NAME"), "a token that may acknowledge", env: .ignored)]),
    (["create"], [.stopAfter.described(as: "pause after N consecutive 401, 402 or 403 responses of a host")]),
    (["create", "change"], [limit, .outageTimeout, ChangeCommand.priorityFlag]),
    (["create", "change", "resume"], [.secret]), (["resume"], [PauseCommand.resendFlag]),
    (["results"], QueueReader.flags),
    (["retry", "discard", "purge"], [.yes.described(as: "do not ask; retry even tasks that may have taken effect")]),
    (["add"], AddPlan.flags), (["retry", "discard"], DeadLetterPlan.flags),
  ]

  static let flags = scopes.flatMap { subcommands, flags in
    flags.map { $0.described(as: "\(subcommands.joined(separator: ", ")): \($0.summary)") }
  }

  init(on name: String, _ flags: ScannedFlags) throws(UsageError) {
    let subcommand = flags.operands.dropFirst().first ?? ""
    guard subcommand.isEmpty || Self.subcommands.contains(subcommand) else {
      let choices = Self.subcommands.dropLast().joined(separator: ", ")
      throw UsageError(origin: "'\(Table.printable(subcommand))'", reason: "must be \(choices) or drop")
    }
    try flags.expectOperands(atMost: ["add", "forget"].contains(subcommand) ? 3 : 2)
    for (subcommands, scoped) in Self.scopes where !subcommands.contains(subcommand) {
      try flags.refuse(onCommandLine: scoped, "applies only to \(subcommands.joined(separator: ", "))")
    }
    switch subcommand {
    case "create": self = .create(options: try Self.options(flags))
    case "add": self = .add(try AddPlan(flags, file: flags.operands.dropFirst(2).first))
    case "results": self = .results(try QueueReader.Options(flags))
    case "forget":
      guard let cursor = flags.operands.dropFirst(2).first, !cursor.isEmpty else {
        throw UsageError("forget needs the name of a cursor; `ignareo queue \(name)` lists them")
      }
      self = .forget(cursor: cursor)
    case "pause": self = .change(PauseCommand.body(isPaused: true))
    case "resume":
      self = .change(
        PauseCommand.body(isPaused: false, secrets: try flags[.secret], resends: flags.has(PauseCommand.resendFlag)))
    case "change": self = .change(try Self.change(flags))
    case "purge": self = .purge(PurgePlan(of: name, flags))
    case "drop": self = .drop
    default:
      guard let action = DeadLetterPlan.Action(rawValue: subcommand) else {
        self = .show
        return
      }
      self = .deadLetters(try DeadLetterPlan(action, of: name, flags))
    }
  }

  private static func object(_ text: String) throws -> JSONValue {
    if let object = try? JSONValue.parse(text), object.kind == .object { return object }
    throw UsageError("must be a JSON object, such as {\"attempts\":3}")
  }

  /// Builds the request body of the `change` subcommand.
  private static func change(_ flags: ScannedFlags) throws(UsageError) -> JSONValue {
    var body = try ChangeCommand.body(flags)
    for flag in ["producer", "consumer"] where flags.has(flag) {
      let names = flags.values(flag).filter { !$0.isEmpty }
      // The name of a token or a certificate may contain a comma, so the value is not split at commas.
      if let name = names.first(where: { $0.contains(",") }) {
        Terminal.say("warning: '\(Table.printable(name))' counts as one name; repeat --\(flag) for each")
      }
      body = body.setting("\(flag)s", to: .writing { $0.array { array in names.forEach { array.string($0) } } })
    }
    // Only the command line counts here, because the environment variable IGNAREO_DEFAULTS is meant for `create`.
    if flags.isOnCommandLine(defaults) { body = body.setting("defaults", to: try flags[defaults]) }
    guard body.members?.isEmpty == false else {
      throw UsageError("nothing to change; pass --priority, --limit, --secret, --defaults, --producer or --consumer")
    }
    return body
  }

  /// Builds the request body of the `create` subcommand.
  private static func options(_ flags: ScannedFlags) throws(UsageError) -> JSONValue {
    var defaults = try flags[defaults] ?? .object { _ in }
    let limits = try LimitText.values(flags[limit], flags)
    guard limits.count <= 1 else { throw flags.error("limit", "create takes one limit, which applies to each host") }
    if let limit = limits.first, !limit.isNull {
      // The rate-limit key "@host" applies the limit to each host separately.
      defaults = defaults.setting("key", to: defaults["key"] ?? .string("@host")).setting("limit", to: limit)
    }
    if let priority = try flags[ChangeCommand.priorityFlag] {
      defaults = defaults.setting("priority", to: .int(priority))
    }
    var options = BatchOptions()
    options.secrets = try flags[.secret]
    options.stopAfter = try flags[.stopAfter]
    return .object {
      $0.member("hold", flags.has(hold))
      if defaults.members?.isEmpty == false { $0.member("defaults", defaults) }
      options.addMembers(to: &$0)
    }
  }

  /// - Returns: the queue's JSON status document, or nil if the subcommand has none to print.
  func run(on name: String, _ client: ClusterClient) async throws(Failure) -> JSONValue? {
    let path = "/queues/\(name)"
    switch self {
    case .show: return try await client.fetchJSON(path)
    case .create(let options): return try await client.fetchJSON(client.request(path, method: "PUT", json: options))
    case .add(let plan): return try await plan.send(to: .queue(name), client)
    case .change(let body): return try await change(name, at: path, body, client)
    case .forget(let cursor): return try await forget(cursor, path, client)
    case .results(let options): try await QueueReader(of: name, options, client).run()
    case .deadLetters(let plan): try await plan.run(client)
    case .purge(let plan): try await plan.run(client)
    case .drop: try await client.sendIgnoringResponse(path, method: "DELETE")
    }
    return nil
  }

  /// - Parameter cursor: a cursor's name, or any path to its file.
  private func forget(_ cursor: String, _ path: String, _ client: ClusterClient) async throws(Failure) -> JSONValue {
    let isName = try await client.fetchJSON(path)["cursors"]?.elements?.contains { $0["name"]?.string == cursor }
    let name = isName == true ? cursor : QueueReader.cursorName(ofFile: cursor)
    return try await client.fetchJSON(
      client.request("\(path)/cursors?name=\(PercentEncoding.encoded(name))", method: "DELETE"))
  }

  private func change(_ name: String, at path: String, _ body: JSONValue, _ client: ClusterClient) async throws(Failure)
    -> JSONValue
  {
    // A queue is in doubt if its data was restored from a backup, so that tasks may have run without a record. Resuming
    // it without `--resend` abandons those tasks, so fetch its state first to warn the user.
    let before = body["paused"]?.bool == false && body["resend"] == nil ? try await client.fetchJSON(path) : nil
    let queue = try await client.fetchJSON(client.request(path, method: "PATCH", json: body))
    if before?["in_doubt"] != nil {
      Terminal.say(PauseCommand.abandonedNote(of: "queue", retry: "queue \(name) retry"))
    }
    return queue
  }
}
