import Clockwork
import Fetch
import Flags
import HTTP
import Ignareo
import JSON
import Loop
import Messages

extension AnyFlag {
  static let header = Flag(
    "header", .repeated("'NAME: VALUE'") { try $0.map(RequestFlags.header) },
    "a request header; may contain {{column}} and {{$secret.NAME}}", short: "H", group: .common, rank: 2, env: .read)
  static let method = Flag(
    "method", .value("METHOD"), "the request method (default GET)", short: "X", group: .requests, rank: 1, env: .read)
  static let attempts = Flag(
    "attempts", .integer(in: 1...1_000), "maximum attempts per task, with backoff between retries", group: .failures,
    rank: 1, env: .read)
  static let repeatable = Flag(
    "repeatable", .boolean,
    "the POSTs change nothing, as in a search: retry them like GETs; a finished `run` then starts over", group: .reruns,
    env: .ignored)
  static let timeout = Flag(
    "timeout", .duration, "timeout per attempt (default 60)", group: .common, rank: 8, env: .read)
  static let proxy = Flag(
    "proxy", .value("URL"), "send requests through an http, https, socks4a or socks5h proxy", group: .requests,
    env: .read)
  static let at = Flag(
    "at",
    .value("TIME", expecting: "a time such as 12:00:00 or 2027-01-31T12:00:00+01:00") {
      ClockTime.parse($0, now: WallClock.now)
    }, "start no earlier than 12:00:00 (local) or an RFC 3339 time", group: .requests, env: .ignored)
  static let okIf = Flag(
    "ok-if", .repeated("POINTER[=VALUE]", parse: RequestFlags.successCondition),
    "a response is a success only if its JSON has this: /data/id, /status=done, or negated, '!/errors'",
    group: .failures, env: .ignored)
  static let ignoreCheck = Flag(
    "ignore-check", .repeated("NAME", parse: RequestFlags.checks),
    "only warn if this check fails: \(Check.names.joined(separator: ", "))", group: .failures, env: .ignored)
}

/// Parses the flags that apply to every task, such as `--header` and `--timeout`, so that common jobs need no task
/// template.
///
/// A partial task is a JSON object with some of a task's fields, which is merged into each task.
/// A flow is a task that sends a sequence of requests.
/// The embedded node runs tasks inside this process when there is no cluster.
/// A store is a named location that a node saves downloads to or reads uploads from.
struct RequestFlags: Sendable {
  static let flags: [AnyFlag] =
    [
      .header, .method, .attempts, .repeatable, .timeout, .proxy, .at, .save, .sha256, .store, .extract, .each,
      .markdown, .markdownFrom, .okIf, .ignoreCheck, .oauth2, .readStore, .curl,
    ] + CurlFlags.options + PagingFlags.flags
  /// The flags that also apply to the pages of a crawl.
  static let pageFlags: [AnyFlag] = [
    .header, .attempts, .timeout, .proxy, .at, .save, .store, .extract, .each, .markdown, .markdownFrom, .ignoreCheck,
    .oauth2, .user, .cookie,
  ]
  private static let flagsUnsupportedByFlows: [AnyFlag] =
    [.extract, .each, .markdown, .markdownFrom, .next, .okIf, .method, .user, .oauth2, .cache] + CurlFlags.bodyFlags

  /// A partial task whose fields override those of each task; nil if no such flag is set.
  let overrides: JSONValue?
  /// A partial task whose fields apply only where the template or task sets no value.
  let defaults: JSONValue?
  /// The task template built from `--curl`.
  let template: JSONValue?
  /// The earliest start time of the tasks, from `--at`.
  let startAt: Timestamp?
  /// Where `--save` writes response bodies; nil without the flag.
  let save: SavePattern?
  /// Whether each task follows a response's next pages (`--next`).
  let paginates: Bool
  /// The error message to show if the input contains only flows, which names a given flag that flows do not support.
  /// Nil if there is no such flag.
  let flowConflict: String?
  /// The files that the embedded node may upload; nil on a cluster.
  let files: ReadableFiles?
  /// The files that every task sends as its body or as part of it.
  let constantBodies: [CurlFiles.ConstantBody]
  /// The checks (built-in tests that fail a suspicious request or response) that `--ignore-check` turns from errors
  /// into warnings.
  let ignoredChecks: CheckSet

  init(_ flags: ScannedFlags, isEmbedded: Bool) throws(UsageError) {
    let attempts = try flags[.attempts]
    let timeout = try flags[.timeout]
    if timeout == .zero { throw flags.error(.timeout, "must be more than 0") }
    ignoredChecks = try flags[.ignoreCheck]
    let headers = try flags[.header]
    // Preflight checks inspect the tasks in this command before it submits them, so the nodes need not know that they
    // are ignored.
    let ignoredOnNodes = ignoredChecks.subtracting(Check.preflight)
    let curl = try CurlFlags(
      flags, contentType: headers.first { $0.name.lowercased() == "content-type" }?.values.last,
      store: ReadableFiles.store(flags, isEmbedded: isEmbedded))
    files = isEmbedded ? try ReadableFiles(flags, uploads: curl.uploads) : nil
    template = curl.template
    defaults = Self.defaults(flags, curl.request)
    constantBodies = curl.constantBodies
    let oauth = try flags[.oauth2]
    if oauth != nil, flags.has(.user) { throw flags.error(.user, "cannot be used with --oauth2") }
    save = try SavePattern(flags, isEmbedded: isEmbedded, keepsBody: PagingFlags.defaults(flags) != nil)
    let extract = try ExtractFlag.arguments(flags)
    let next = try PagingFlags.argument(flags)
    paginates = next != nil
    if paginates, save?.isDirectory == false {
      throw flags.error(.save, "needs a directory with --next, such as pages/")
    }
    flowConflict = Self.flagsUnsupportedByFlows.first(where: flags.isOnCommandLine).map {
      "--\($0.name) has no meaning for a flow, whose steps choose their methods, extract fields and repeat requests"
    }
    startAt = try flags[.at]
    let condition = try flags[.okIf]
    let arguments = JSONValue.object { [save] args in
      args.member("method", ifPresent: flags.text(.method)?.uppercased())
      args.member("proxy", ifPresent: flags.text(.proxy))
      if let save { args.member("save", save.argument) }
      extract.forEachMember { args.member($0, $1) }
      args.member("next", ifPresent: next)
      if !ignoredOnNodes.isEmpty { args.member(CheckSet.argument, ignoredOnNodes.json) }
      args.member(SuccessCondition.argument, ifPresent: condition)
      args.member("auth", ifPresent: oauth)
      // The cookies from `--login` fill in this placeholder when a task runs.
      if flags.has(.login) { args.member("cookies", LoginFlag.placeholder) }
      curl.request.arguments.forEachMember { args.member($0.string, $1) }
      args.member("headers", ifPresent: CurlRequest.headersArgument(Self.grouped(headers + curl.request.headers)))
    }
    let task = JSONValue.object { [startAt] task in
      if let attempts { task.member("attempts", attempts) }
      if let timeout { task.member("timeout_s", timeout.inSeconds) }
      task.member("start_at", ifPresent: startAt?.rfc3339)
      if arguments.members?.isEmpty == false { task.member("args", arguments) }
    }
    overrides = task.members?.isEmpty == false ? task : nil
  }

  /// Returns the stores of the embedded node, creating the `--save` directory if needed. `other` is the name and
  /// location of an additional store.
  func embeddedStores(adding other: (key: String, value: String)?) throws -> Stores {
    var locations = other.map { [$0] } ?? []
    if let save, let location = save.location { locations.append((save.store, location)) }
    return try Stores(locations, readable: files?.stores ?? [:])
  }

  /// Throws if the task uploads a file that the embedded node cannot read.
  func checkFiles(ofTask task: JSONValue) throws(Failure) { try files?.check(task) }

  /// A message that states when the tasks will start, so that the user notices if `--at` fell on the wrong day.
  var startNote: String? {
    startAt.map { time in
      let secondsUntilStart = WallClock.now.duration(to: time).inSeconds
      return secondsUntilStart > 0
        ? "the tasks start at \(time.rfc3339), in \(Quantity.span(seconds: secondsUntilStart))"
        : "\(time.rfc3339) was \(Quantity.span(seconds: -secondsUntilStart)) ago, so the tasks start now"
    }
  }

  /// Combines the task defaults from `--rows` and `--repeatable` with the method and headers that a request body
  /// implies.
  private static func defaults(_ flags: ScannedFlags, _ request: CurlRequest) -> JSONValue? {
    var task = PagingFlags.defaults(flags)
    if flags.has(.repeatable) { task = (task ?? .null).setting("repeatable", to: .bool(true)) }
    guard let implied = request.implied else { return task }
    return (task ?? .null).setting("args", to: implied.appending(membersOf: task?["args"] ?? .null))
  }

  /// Validates the `--ok-if` conditions, and returns them as a task argument; nil without the flag.
  fileprivate static func successCondition(_ texts: [String]) throws(UsageError) -> JSONValue? {
    guard !texts.isEmpty else { return nil }
    let list = JSONValue.writing { $0.array { list in for text in texts { list.string(text) } } }
    do { _ = try SuccessCondition(Argument(list, at: "/ok_if")) } catch {
      // Drop the message's first word, which is the argument's JSON pointer.
      throw UsageError(String(error.message.drop { $0 != " " }.dropFirst()))
    }
    return list
  }

  fileprivate static func checks(_ texts: [String]) throws -> CheckSet {
    CheckSet(
      of: try texts.flatMap { $0.split(separator: ",", omittingEmptySubsequences: false) }.map { name in
        if let check = Check(rawValue: String(name)) { return check }
        throw UsageError("'\(name)' is not a check; known: \(Check.names.joined(separator: ", "))")
      })
  }

  /// Errors never quote a header, because it may contain an API key.
  fileprivate static func header(_ text: String) throws(UsageError) -> (name: String, values: [String]) {
    guard let colon = text.firstIndex(of: ":"), case let name = String(text[..<colon]), HTTPHeaders.isValidName(name)
    else { throw UsageError("must have the form 'Name: value', in quotes") }
    return (name, [String(text[text.index(after: colon)...].drop { $0 == " " })])
  }

  /// Merges the values of headers that have the same name, ignoring case.
  private static func grouped(_ headers: [(name: String, values: [String])]) -> [(name: String, values: [String])] {
    headers.reduce(into: []) { groups, header in
      if let index = groups.firstIndex(where: { $0.name.lowercased() == header.name.lowercased() }) {
        groups[index].values += header.values
      } else {
        groups.append(header)
      }
    }
  }
}
