import Crawl
import Fetch
import JSON
import Job
import Loop
import Messages

/// Applies the checks that refuse a job before its batch exists, and collects the warnings of those that are ignored.
///
/// Guarded by: the loop's thread, on which the command runs.
final class Preflight: @unchecked Sendable {
  private static let markers = (WriteCollisions.markers + ["\"crawl\""]).map { Array($0.utf8) }

  private(set) var warnings = WarningCounts()
  private let request: RequestFlags
  private let client: ClusterClient?
  private var collisions: WriteCollisions
  private var skipsActionLinks = false
  private var hasCheckedCoordinator = false
  /// The response to `GET /nodes`, once a download has needed it.
  private var members: JSONValue?

  /// - Parameter client: nil if no cluster is to be contacted.
  init(_ plan: SubmitPlan, idempotencyHeader: String? = nil, _ client: ClusterClient?) {
    request = plan.request
    self.client = client
    collisions = WriteCollisions(generatedHeader: idempotencyHeader, showsResponses: plan.output.namesResponseBody)
  }

  /// Nil on a cluster.
  var files: ReadableFiles? { request.files }

  /// Braces that name no column are the file's own, as in a Mustache template. So may the others be, in a file
  /// that is not data: a mail template is for the server to fill.
  func checkBodyFiles(against rows: MadeTasks?) throws(Failure) {
    for body in request.constantBodies {
      let path = body.path
      guard (try? FileStatus(at: path).isRegular) == true,
        let bytes = try? TemplateFile.read(path, or: { cause, _ in Failure(cause) }),
        let name = rows?.firstColumn(namedIn: String(decoding: bytes, as: UTF8.self))
          ?? Secrets.names(usedIn: bytes[...]).min().map({ "$secret.\($0)" })
      else { continue }
      let fix = "put its text into the command, or for a JSON body, use -d @\(path) with a Content-Type header"
      let cause = "\(path) \(body.isData ? "would be" : "is") sent unchanged, with {{\(name)}}; \(fix)"
      try report(CheckFailure([.unfilledPlaceholder], cause), isGuess: !body.isData)
    }
  }

  /// - Parameter text: one task or a batch document. Invalid JSON is left to the coordinator.
  func check(_ text: ArraySlice<UInt8>) throws(Failure) {
    guard Self.isRelevant(text), let value = try? JSONValue.parse(text) else { return }
    for task in value["tasks"]?.elements ?? [value] where FetchKind(task: task) == .http {
      guard let args = task["args"] else { continue }
      skipsActionLinks = skipsActionLinks || CrawlCredentials.forbidActions(in: args)
      let ignored = args[CheckSet.argument].flatMap { try? CheckSet(parsing: Argument($0)) } ?? []
      for collision in collisions.add(args) {
        try report(collision.failure, isGuess: collision.isGuess, ignoring: ignored)
      }
    }
  }

  /// For a piece of NDJSON that is about to be submitted.
  func check(lines: [UInt8]) async throws(Failure) {
    guard Self.isRelevant(lines[...]) else { return }
    for line in lines.split(separator: 0x0a) { try check(line) }
    try await checkCoordinator()
  }

  /// Whether the coordinator keeps the tasks so far from nodes that would do harm with them.
  func checkCoordinator() async throws(Failure) {
    guard skipsActionLinks, let client, !exchange(&hasCheckedCoordinator, with: true) else { return }
    // Released coordinators report no version. This lookup came with the routing of logged-in crawls, in 6bb1acf2.
    guard try await client.ask("/batches?limit=1&idempotency_key=probe")["idempotency_key"] == nil else { return }
    let cause =
      "the coordinator \(client.base) may give this logged-in crawl to an old node, which follows links that DELETE "
      + "DATA; upgrade the coordinator, or crawl without a cluster. It is safe only if every node is upgraded"
    try report(CheckFailure([.oldCoordinator], cause))
  }

  /// Warns of downloads that may get the same path on different nodes.
  ///
  /// - Returns: whether tasks may be marked. Released members refuse the mark, and their jobs must keep working.
  func check(_ names: DownloadNames, hasEarlierRows: Bool = false) async throws(Failure) -> Bool {
    guard let client else { return false }
    func warn(of path: String, _ fix: String) {
      self.warn("same_path", "nodes with local stores may each save a different file as \(path); \(fix)")
    }
    if let path = names.conflictingPath { warn(of: path, "give each row a path of its own") }
    guard names.sharedPath != nil || hasEarlierRows && !names.stores.isEmpty else { return false }
    do throws(Failure) {
      if members == nil { members = try await client.ask("/nodes?role=node&state=alive,suspect") }
    } catch {
      guard error.status != .unreachable, !Task.isCancelled else { throw error }
      // A proxy may expose only the routes of batches.
      members = .some(.null)
    }
    let node = members?["nodes"]?.elements?.first { node in
      node[MessageVersion.name]?.int ?? .max < MessageVersion.sharedNames
        && node["stores"]?.elements?.contains { $0.string.map(names.stores.contains) == true } == true
    }
    let isOldCoordinator = members?[MessageVersion.name]?.int ?? 1 < MessageVersion.sharedNames
    guard let outdated = isOldCoordinator ? "the coordinator" : node?["name"]?.string else { return true }
    let fix = members?.isNull == true ? "let this client read /nodes" : "upgrade \(outdated)"
    if let path = names.sharedPath { warn(of: path, "to prevent that, \(fix)") }
    return false
  }

  private static func isRelevant(_ text: ArraySlice<UInt8>) -> Bool {
    markers.contains { text.firstMatch(of: $0) != nil }
  }

  private func report(_ failure: CheckFailure, isGuess: Bool = false, ignoring ignored: CheckSet = []) throws(Failure) {
    guard isGuess || failure.checks.isSubset(of: request.ignoredChecks.union(ignored)) else {
      throw Failure(Table.printable("nothing was sent: \(failure.message)"), status: .usage)
    }
    for check in failure.checks.checks { warn(check.rawValue, failure.cause) }
  }

  func warn(_ code: String, _ text: String) {
    guard !warnings.entries.contains(where: { $0.code == code }) else { return }
    Terminal.say(Table.printable("warning: \(text)"))
    warnings.add(code: code, text)
  }
}
