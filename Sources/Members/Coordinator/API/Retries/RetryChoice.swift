import Batch
import HTTP
import JSON
import Messages
import Net

/// Which of a batch's tasks run once more.
struct RetryChoice: Sendable {
  let statuses: Set<TaskState>
  /// Nil for any.
  let codes: Set<ErrorCode>?
  /// Where they failed, as `/batches/{id}/errors` tells it; nil for anywhere.
  private let hosts: Set<String>?
  /// What is left out, for it ran again before; nil where it is meant, too.
  private let ranAgain: RanAgain?
  /// Only `ResendSafety.isResendable` tasks, in the order of their indexes, so that the client can match them up.
  let isResendableOnly: Bool
  /// Nil for any task.
  private let onlyIndex: Int?

  var skipsRetried: Bool { ranAgain != nil }
  /// How many tasks of a segment it skips because their queue has retried them.
  var retriedByQueue: Int { ranAgain?.byQueue.count ?? 0 }

  static let filters = ["status", "code", "host"]
  private static let words: [String: TaskState] = ["error": .error, "cancelled": .cancelled, "unknown": .unknown]

  /// What may have taken effect and must not be repeated runs again only where somebody says so.
  init(_ query: RequestQuery, _ ranAgain: RanAgain) throws(Problem) {
    var (statuses, codes, hosts): (Set<TaskState>, Set<ErrorCode>, Set<String>) = ([], [], [])
    self.ranAgain = try query.flag("new") ? ranAgain : nil
    isResendableOnly = try query.flag("resendable")
    onlyIndex = query["index"] == nil ? nil : try query.whole("index", in: 0...TaskTable.countLimit, otherwise: 0)
    for item in query.items {
      for word in item.value.split(separator: ",", omittingEmptySubsequences: false).map(String.init) {
        switch item.name {
        case "status":
          guard let status = Self.words[word] else {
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
    // No task ends as `error` with that code.
    let usual: Set<TaskState> = codes.contains(.deadline) ? [.error, .cancelled] : [.error]
    self.statuses = statuses.isEmpty ? usual : statuses
    self.codes = codes.isEmpty ? nil : codes
    self.hosts = hosts.isEmpty ? nil : hosts
  }

  /// For a queue's dead letters. A misspelled filter would select all of them, so no other parameter is allowed.
  init(ofDeadLetters query: RequestQuery) throws(Problem) {
    if let other = query.items.first(where: { !Self.filters.contains($0.name) }) {
      throw .badRequest("?\(other.name)= is not a known parameter; dead letters accept ?status=, ?code= and ?host=.")
    }
    try self.init(query, RanAgain([]))
    guard statuses == [.cancelled] else { return }
    throw .badParameter("status", "cancelled", "error or unknown, because a cancelled task is no dead letter")
  }

  /// The task's index, where its result is meant.
  func index(of result: ResultLine) -> Int? {
    guard statuses.contains(result.status) else { return nil }
    return index(of: JSONValue(trusted: result.bytes.dropLast()), result.status, seq: result.seq)
  }

  func includes(_ letter: DeadLetter) -> Bool {
    statuses.contains(letter.status) && index(of: letter.result, letter.status, seq: letter.seq) != nil
  }

  private func index(of line: JSONValue, _ status: TaskState, seq: Int) -> Int? {
    if isResendableOnly, !ResendSafety.isResendable(line) { return nil }
    let code = line["error"]?["code"]?.string
    let host = hosts == nil && ranAgain == nil ? nil : line["error"].flatMap { ErrorSource($0).host }
    if let hosts, !hosts.contains(host ?? "") { return nil }
    if let codes {
      guard let code = code.flatMap(ErrorCode.init), codes.contains(code) else { return nil }
    }
    if ranAgain?.contains(status.name, code: code, host: host, seq: seq) == true { return nil }
    guard let index = line["index"]?.int, onlyIndex ?? index == index else { return nil }
    return ranAgain?.contains(index: index) == true ? nil : index
  }

  /// - Parameter isListed: it covers no kind of failure as a whole.
  func retry(of batch: BatchRecord, isListed: Bool) -> BatchManifest.Retry {
    BatchManifest.Retry(
      of: batch.id, statuses: statuses.map(\.name).sorted(), codes: (codes ?? []).map(\.rawValue).sorted(),
      hosts: (hosts ?? []).sorted(), results: isListed || onlyIndex != nil ? 0 : batch.resultCount)
  }

  var text: String {
    let ends = statuses.map(\.name).sorted().joined(separator: " or ")
    let codes = codes?.map(\.rawValue).sorted().joined(separator: " or ")
    return ends + (codes.map { " with the code \($0)" } ?? "")
      + (hosts.map { " at \($0.sorted().joined(separator: " or "))" } ?? "")
      + (onlyIndex.map { " at the index \($0)" } ?? "") + (isResendableOnly ? " and is safe to resend" : "")
      + (ranAgain == nil ? "" : " and has not been retried yet")
  }
}

extension BatchBook {
  /// Calls `body` with the choice that a request makes of a batch's tasks, or responds with a problem. For a segment,
  /// that may have to read which of them its queue has retried.
  func withRetryChoice(
    of batch: BatchRecord, _ exchange: HTTPExchange, _ body: @escaping (RetryChoice) throws(Problem) -> Void
  ) throws(Problem) {
    let query = RequestQuery(exchange)
    let choice = try RetryChoice(query, retries.ranAgain(of: batch.manifest))
    guard choice.skipsRetried, let queue = queues?.queue(withDeadLettersOf: batch.id) else { return try body(choice) }
    queue.deadLetters.findRetried(in: batch.id) { [self] found in
      do throws(Problem) {
        var ranAgain = retries.ranAgain(of: batch.manifest)
        ranAgain.byQueue = try found.get()
        try body(RetryChoice(query, ranAgain))
      } catch { exchange.respond(error) }
    }
  }
}
