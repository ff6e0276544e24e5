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
  /// Nil if no cluster is to be contacted.
  private let coordinator: CoordinatorFeatures?
  private var collisions: WriteCollisions
  private var skipsActionLinks = false
  private var hasCheckedCoordinator = false

  init(_ plan: SubmitPlan, idempotencyHeader: String? = nil, _ client: ClusterClient?) {
    request = plan.request
    coordinator = client.map(CoordinatorFeatures.init)
    collisions = WriteCollisions(generatedHeader: idempotencyHeader, showsResponses: plan.output.namesResponseBody)
  }

  /// Nil on a cluster.
  var files: ReadableFiles? { request.files }

  /// Braces that name no column are the file's own, as in a Mustache template. So may the others be, in a file
  /// that is not data: a mail template is for the server to fill.
  func checkBodyFiles(against rows: TaskSource) throws(Failure) {
    for body in request.constantBodies {
      let path = body.path
      guard (try? FileStatus(at: path).isRegular) == true,
        let bytes = try? TemplateFile.read(path, or: { cause, _ in Failure(cause) }),
        let name = rows.firstColumn(namedIn: String(decoding: bytes, as: UTF8.self))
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
    guard skipsActionLinks, let coordinator, !exchange(&hasCheckedCoordinator, with: true),
      try await !coordinator.routesLoggedInCrawls()
    else { return }
    let cause =
      "the coordinator \(coordinator.url) may give this logged-in crawl to an old node, which follows links that "
      + "DELETE DATA; upgrade the coordinator, or crawl without a cluster. It is safe only if every node is upgraded"
    try report(CheckFailure([.oldCoordinator], cause))
  }

  /// An older coordinator would give the tasks to nodes that lack the feature.
  func checkSupport(of flag: String, since version: Int) async throws(Failure) {
    guard let coordinator, try await coordinator.messageVersion() ?? .max < version else { return }
    throw Failure(
      "nothing was sent: the coordinator \(coordinator.url) is too old for \(flag); upgrade it, or omit --coordinator",
      status: .usage)
  }

  /// Warns of downloads that may get the same path on different nodes.
  ///
  /// - Returns: whether tasks may be marked. Released members refuse the mark, and their jobs must keep working.
  func check(_ names: DownloadNames, hasEarlierRows: Bool = false) async throws(Failure) -> Bool {
    guard let coordinator else { return false }
    func warn(of path: String, _ fix: String) {
      self.warn("same_path", "nodes with local stores may each save a different file as \(path); \(fix)")
    }
    if let path = names.conflictingPath { warn(of: path, "give each row a path of its own") }
    guard names.sharedPath != nil || hasEarlierRows && !names.stores.isEmpty else { return false }
    guard let fix = try await coordinator.obstacleToSharedNames(in: names.stores) else { return true }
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
