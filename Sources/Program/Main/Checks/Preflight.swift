import Fetch
import JSON
import Job
import Loop
import Messages

/// Runs the safety checks that can reject a job before its batch is submitted. If the user has disabled a check with
/// `--ignore-check`, a failure of that check becomes a warning, which this class prints and collects.
///
/// A store is a named directory in which a node saves downloads.
///
/// Guarded by: the loop's thread, on which the command runs.
final class Preflight: @unchecked Sendable {
  /// Substrings for a quick filter. JSON text that contains none of them cannot fail a check, and is not parsed.
  private static let markers = WriteCollisions.markers.map { Array($0.utf8) }

  private(set) var warnings = WarningCounts()
  private let request: RequestFlags
  private let isForCluster: Bool
  /// Detects write requests that would overwrite each other on the server.
  private var collisions: WriteCollisions

  init(_ plan: SubmitPlan, idempotencyHeader: String? = nil, isForCluster: Bool) {
    request = plan.request
    self.isForCluster = isForCluster
    collisions = WriteCollisions(generatedHeader: idempotencyHeader, showsResponses: plan.output.namesResponseBody)
  }

  /// The local files that tasks may upload. Nil if the job runs on a cluster.
  var files: ReadableFiles? { request.files }

  /// Checks files that are sent unchanged as request bodies for `{{name}}` placeholders, which would not be filled in.
  ///
  /// Braces that name neither an input column nor a secret are ordinary content, as in a Mustache template. In a file
  /// that is not data, a matching placeholder only causes a warning, because the server may fill it in, as with an
  /// email template.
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

  /// Checks tasks for conflicting writes.
  ///
  /// - Parameter text: one task or a batch document. Invalid JSON is skipped here, because the coordinator rejects it.
  func check(_ text: ArraySlice<UInt8>) throws(Failure) {
    guard Self.isRelevant(text), let value = try? JSONValue.parse(text) else { return }
    for task in value["tasks"]?.elements ?? [value] where FetchKind(task: task) == .http {
      guard let args = task["args"] else { continue }
      // A task's own arguments can also list checks to ignore.
      let ignored = args[CheckSet.argument].flatMap { try? CheckSet(parsing: Argument($0)) } ?? []
      for collision in collisions.add(args) {
        try report(collision.failure, isGuess: collision.isWarning, ignoring: ignored)
      }
    }
  }

  /// Checks a chunk of NDJSON tasks that is about to be submitted.
  func check(lines: [UInt8]) throws(Failure) {
    guard Self.isRelevant(lines[...]) else { return }
    for line in lines.split(separator: 0x0a) { try check(line) }
  }

  /// Handles downloads that would be saved under the same path. Nodes with local stores cannot see each other's files,
  /// so each node could save a different file under that path. The task field `save.shared_names` prevents that by
  /// giving such downloads distinct paths. This method warns if a conflict cannot be prevented.
  ///
  /// - Parameter hasEarlierRows: whether an earlier run of the job has already submitted input rows.
  /// - Returns: whether the tasks need `save.shared_names`.
  func check(_ names: DownloadNames, hasEarlierRows: Bool = false) -> Bool {
    guard isForCluster else { return false }
    if let path = names.conflictingPath {
      warn(
        "same_path",
        "nodes with local stores may each save a different file as \(path); give each row a path of its own")
    }
    // Distinct paths are needed if downloads share a path, or could share one with the rows of an earlier run.
    return names.sharedPath != nil || hasEarlierRows && names.hasRenamable
  }

  private static func isRelevant(_ text: ArraySlice<UInt8>) -> Bool {
    markers.contains { text.firstMatch(of: $0) != nil }
  }

  /// Throws for a failed check. Only warns if the user ignores the check or if the finding is uncertain (`isGuess`).
  private func report(_ failure: CheckFailure, isGuess: Bool = false, ignoring ignored: CheckSet = []) throws(Failure) {
    guard isGuess || failure.checks.isSubset(of: request.ignoredChecks.union(ignored)) else {
      throw Failure(Table.printable("nothing was sent: \(failure.message)"), status: .usage)
    }
    for check in failure.checks.checks { warn(check.rawValue, failure.cause) }
  }

  /// Prints and records a warning, at most once for each `code`.
  func warn(_ code: String, _ text: String) {
    guard !warnings.entries.contains(where: { $0.code == code }) else { return }
    Terminal.say(Table.printable("warning: \(text)"))
    warnings.add(code: code, text)
  }
}
