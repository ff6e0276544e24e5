import Batch
import HTTP
import JSON
import Messages
import Net

/// The filter, parsed from a request's query, that selects which tasks to retry.
///
/// It applies to a batch, or to the dead letters (failed tasks) of a queue. A queue is a chain of batches (segments).
struct RetryChoice: Sendable {
  let statuses: Set<TaskState>
  /// The error codes to select. Nil selects any code.
  let codes: Set<ErrorCode>?
  /// The hosts to select, as `/batches/{id}/errors` reports them. Nil selects any host.
  private let hosts: Set<String>?
  /// The failures to skip because they were already retried. Nil if those are selected too.
  private let alreadyRetried: RetriedFailures?
  /// Whether to select only tasks that are valid and safe to send again. They are retried in index order, so that the
  /// client can match the new tasks to the old ones.
  let isResendableOnly: Bool
  /// The index of the only task to select. Nil selects any task.
  private let onlyIndex: Int?
  /// Whether the retry is refused if it might send a selected task a second time; see `RetryRisk`.
  let mustBeSafe: Bool

  var skipsRetried: Bool { alreadyRetried != nil }
  var doubt: RetryDoubt { alreadyRetried?.doubt ?? .noTasks }
  /// Whether `?new=false` would select more tasks, or might.
  var hasSkipped: Bool { alreadyRetried?.isEmpty == false }
  /// How many tasks of a segment are skipped because its queue has retried or discarded them.
  var removedByQueue: Int { alreadyRetried?.byQueue.count ?? 0 }

  /// The query parameters that take lists. Only these apply to dead letters.
  static let filters = ["status", "code", "host"]
  static let parameters = ["index", "new", "resendable"]
  private static let statusesByName: [String: TaskState] = [
    "error": .error, "cancelled": .cancelled, "unknown": .unknown,
  ]

  /// Tasks with the status `unknown` may have taken effect, so they are selected only if the query explicitly asks for
  /// them.
  init(_ query: RequestQuery, _ alreadyRetried: RetriedFailures?) throws(Problem) {
    var statuses: Set<TaskState> = []
    var codes: Set<ErrorCode> = []
    var hosts: Set<String> = []
    self.alreadyRetried = try query.flag("new", fallback: true) ? alreadyRetried : nil
    mustBeSafe = try query.flag("safe")
    isResendableOnly = try query.flag("resendable")
    onlyIndex = query["index"] == nil ? nil : try query.integer("index", in: 0...TaskTable.maxCount, fallback: 0)
    for item in query.items {
      for word in item.value.split(separator: ",", omittingEmptySubsequences: false).map(String.init) {
        switch item.name {
        case "status":
          guard let status = Self.statusesByName[word] else {
            throw .badParameter("status", item.value, "error, cancelled or unknown")
          }
          statuses.insert(status)
        case "code":
          guard let code = ErrorCode(rawValue: word) else {
            let all = ErrorCode.allCases.map(\.rawValue).joined(separator: ", ")
            throw .badParameter("code", item.value, "one of \(all)")
          }
          codes.insert(code)
        case "host":
          guard !word.isEmpty else { throw .badParameter("host", item.value, "a host name") }
          hosts.insert(word.lowercased())
        default: break
        }
      }
    }
    // A task that misses its deadline ends as `cancelled`, never as `error`.
    let defaultStatuses: Set<TaskState> = codes.contains(.deadline) ? [.error, .cancelled] : [.error]
    self.statuses = statuses.isEmpty ? defaultStatuses : statuses
    self.codes = codes.isEmpty ? nil : codes
    self.hosts = hosts.isEmpty ? nil : hosts
  }

  init(ofDeadLetters query: RequestQuery) throws(Problem) {
    try self.init(query, nil)
    guard statuses == [.cancelled] else { return }
    throw .badParameter("status", "cancelled", "error or unknown, because a cancelled task is no dead letter")
  }

  /// Returns the index of the result's task, or nil if the filter does not select the result.
  func index(of result: ResultLine) -> Int? {
    guard statuses.contains(result.status) else { return nil }
    // `dropLast` removes the line's newline.
    return index(of: JSONValue(trusted: result.bytes.dropLast()), result.status, seq: result.seq)
  }

  func includes(_ letter: DeadLetter) -> Bool {
    statuses.contains(letter.status) && index(of: letter.result, letter.status, seq: letter.seq) != nil
  }

  private func index(of line: JSONValue, _ status: TaskState, seq: Int) -> Int? {
    if isResendableOnly, !ResendSafety.isResendable(line) { return nil }
    let code = line["error"]?["code"]?.string
    // Extract the host only if a filter needs it.
    let host = hosts == nil && alreadyRetried == nil ? nil : line["error"].flatMap { ErrorSource($0).host }
    if let hosts, !hosts.contains(host ?? "") { return nil }
    if let codes {
      guard let code = code.flatMap(ErrorCode.init), codes.contains(code) else { return nil }
    }
    if alreadyRetried?.contains(status.name, code: code, host: host, seq: seq) == true { return nil }
    // The second condition holds if `onlyIndex` is nil or equals the task's index.
    guard let index = line["index"]?.int, onlyIndex ?? index == index else { return nil }
    return alreadyRetried?.contains(index: index) == true ? nil : index
  }

  /// Describes this retry for the new batch's manifest (its stored settings).
  ///
  /// The description lets a later retry skip the failures that this one covered: those that match the
  /// filter among the batch's first `results` results. A retry of specific indexes does not cover all matching
  /// failures, so it records `results: 0`.
  ///
  /// - Parameter isListed: whether the client listed the tasks by index.
  func retry(of batch: BatchRecord, isListed: Bool) -> BatchManifest.Retry {
    BatchManifest.Retry(
      of: batch.id, statuses: statuses.map(\.name).sorted(), codes: (codes ?? []).map(\.rawValue).sorted(),
      hosts: (hosts ?? []).sorted(), results: isListed || onlyIndex != nil ? 0 : batch.resultCount)
  }

  /// A description of the filter for error messages and the audit log.
  var text: String {
    let statusNames = statuses.map(\.name).sorted().joined(separator: " or ")
    let codes = codes?.map(\.rawValue).sorted().joined(separator: " or ")
    return statusNames + (codes.map { " with the code \($0)" } ?? "")
      + (hosts.map { " at \($0.sorted().joined(separator: " or "))" } ?? "")
      + (onlyIndex.map { " at the index \($0)" } ?? "") + (isResendableOnly ? " and is safe to resend" : "")
      + (alreadyRetried == nil ? "" : " and has not been retried yet")
  }
}
