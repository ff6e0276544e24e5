import Batch
import Clockwork
import HTTP
import JSON
import Loop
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

  private static let words: [String: TaskState] = ["error": .error, "cancelled": .cancelled, "unknown": .unknown]

  /// What may have taken effect and must not be repeated runs again only where somebody says so.
  init(_ query: RequestQuery, _ ranAgain: RanAgain) throws(Problem) {
    var (statuses, codes, hosts): (Set<TaskState>, Set<ErrorCode>, Set<String>) = ([], [], [])
    self.ranAgain = try query.flag("new") ? ranAgain : nil
    isResendableOnly = try query.flag("resendable")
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

  /// The task's index, where its result is meant.
  func index(of result: ResultLine) -> Int? {
    guard statuses.contains(result.status) else { return nil }
    let line = JSONValue(trusted: result.bytes.dropLast())
    if isResendableOnly, !ResendSafety.isResendable(line) { return nil }
    let code = line["error"]?["code"]?.string
    let host = hosts == nil && ranAgain == nil ? nil : line["error"].flatMap { ErrorSource($0).host }
    if let hosts, !hosts.contains(host ?? "") { return nil }
    if let codes {
      guard let code = code.flatMap(ErrorCode.init), codes.contains(code) else { return nil }
    }
    if ranAgain?.contains(result.status.name, code: code, host: host, seq: result.seq) == true { return nil }
    return line["index"]?.int
  }

  /// - Parameter isListed: it covers no kind of failure as a whole.
  func retry(of batch: BatchRecord, isListed: Bool) -> BatchManifest.Retry {
    BatchManifest.Retry(
      of: batch.id, statuses: statuses.map(\.name).sorted(), codes: (codes ?? []).map(\.rawValue).sorted(),
      hosts: (hosts ?? []).sorted(), results: isListed ? 0 : batch.resultCount)
  }

  var text: String {
    let ends = statuses.map(\.name).sorted().joined(separator: " or ")
    let codes = codes?.map(\.rawValue).sorted().joined(separator: " or ")
    return ends + (codes.map { " with the code \($0)" } ?? "")
      + (hosts.map { " at \($0.sorted().joined(separator: " or "))" } ?? "")
      + (isResendableOnly ? " and is safe to resend" : "") + (ranAgain == nil ? "" : " and has not been retried yet")
  }
}

/// Tasks of a batch on their way into a new one: found piece by piece among the results so far.
///
/// Guarded by: the loop's thread; each turn hands it to the next.
final class RetriedTasks: @unchecked Sendable {
  private let batch: BatchRecord
  private let choice: RetryChoice
  /// If set, it replaces `choice`.
  private let list: RetryList?
  private let draft: BatchDraft
  private let exchange: HTTPExchange
  private let last: Int
  private var seq = 0
  /// The first task whose result is still to be read, where the order is that of indexes.
  private var nextIndex = 0
  /// Tasks of the latest piece of results that are still to be read: a few at a time, for each may have a megabyte.
  private var wanted: ArraySlice<Int> = []
  /// Those whose records are damaged.
  private var lost: (count: Int, first: Int)?
  /// Of the results that were read: those that may have taken effect.
  private var unknown = 0
  private let obstacle: () -> Problem?
  private let done: (Problem?) -> Void

  /// - Parameters:
  ///   - obstacle: why there is no room for more.
  ///   - done: called once, with a problem where the new batch cannot be.
  init(
    of batch: BatchRecord, _ choice: RetryChoice, _ list: RetryList?, for draft: BatchDraft, _ exchange: HTTPExchange,
    obstacle: @escaping () -> Problem?, _ done: @escaping (Problem?) -> Void
  ) {
    (self.batch, self.choice, self.draft, self.exchange, self.done) = (batch, choice, draft, exchange, done)
    (self.obstacle, self.list, wanted) = (obstacle, list, list?.indexes[...] ?? [])
    last = batch.resultCount
  }

  func read() {
    guard exchange.isOpen else { return done(.submitterLeft) }
    if let problem = obstacle() { return done(problem) }
    guard wanted.isEmpty else { return readTasks() }
    guard list == nil else { return finish() }
    guard !choice.isResendableOnly else { return readByIndex() }
    guard seq < last else { return finish() }
    batch.journal.readResults(after: seq, through: last, upTo: CoordinatorLimits.readBytes) { [self] read in
      guard case .success(let lines) = read else { return done(.unreadable) }
      seq = lines.last?.seq ?? last
      choose(from: lines)
    }
  }

  private func readByIndex() {
    guard nextIndex < batch.total else { return finish() }
    let end = min(batch.total, nextIndex + batch.journal.resultsPerRead(of: CoordinatorLimits.readBytes))
    batch.journal.readResults(of: nextIndex..<end, upTo: CoordinatorLimits.readBytes) { [self] read in
      guard case .success(let (lines, next)) = read else { return done(.unreadable) }
      nextIndex = next
      choose(from: lines.filter { $0.seq <= last })
    }
  }

  private func choose(from lines: [ResultLine]) {
    unknown += lines.reduce(0) { $0 + ($1.status == .unknown ? 1 : 0) }
    wanted = lines.compactMap { choice.index(of: $0) }.sorted()[...]
    goOn()
  }

  private func readTasks() {
    let log = batch.journal.engine.end(of: batch.journal.tasks)
    let atOnce = max(1, CoordinatorLimits.pooledBytes * max(1, batch.total) / max(1, log))
    let indexes = Array(wanted.prefix(min(atOnce, CoordinatorLimits.pooledTasksAtOnce)))
    wanted = wanted.dropFirst(indexes.count)
    batch.journal.readTasks(indexes) { [self] read in
      guard case .success(let tasks) = read else { return done(.unreadable) }
      for index in indexes {
        if let list {
          // The client matches results to its list by position.
          guard let task = tasks[index], !task.isRefused else {
            return done(.badRequest("Task \(index) is invalid or lost, and cannot run again.", pointer: "/indexes"))
          }
          let bytes = list.amendment?.applied(to: JSONValue(trusted: task.bytes)).bytes ?? task.bytes
          draft.tasks.add(draft.tasks.reader(bytes), line: index)
        } else if let task = tasks[index] {
          if !task.isRefused { draft.tasks.add(draft.tasks.reader(task.bytes), line: index) }
        } else {
          lost = ((lost?.count ?? 0) + 1, lost?.first ?? index)
        }
      }
      guard !draft.tasks.isHopeless else { return done(draft.tasks.problem) }
      // What is read faster than it is written waits for the disk.
      if draft.journal.pendingBytes > JournalLimits.submissionBytes {
        draft.journal.makeTasksDurable { [self] in goOn() }
      } else {
        goOn()
      }
    }
  }

  /// The new batch says what it lacks, for its submitter counts on all of them.
  private func finish() {
    if let lost {
      batch.journal.onLostTasks(batch.id, lost.count, lost.first)
      draft.journal.missing =
        "\(lost.count) of the tasks to retry are lost: their journal records in batch "
        + "\(batch.id.text) are corrupt, starting with task \(lost.first)"
    }
    guard draft.tasks.count == 0, list == nil else { return inheritHistory() }
    done(.nothingToRetry(choice, draft.journal.missing, unknown: choice.statuses.contains(.unknown) ? 0 : unknown))
  }

  private func inheritHistory() {
    if let problem = draft.tasks.problem { return done(problem) }
    draft.inheritHistory(of: draft.ancestor ?? batch, amendment: list?.amendment, done)
  }

  private func goOn() { exchange.loop.execute { self.read() } }
}

extension Problem {
  /// Nobody hears it.
  fileprivate static let submitterLeft = Problem(
    status: 400, code: "bad_request", title: "The client disconnected", detail: "Nothing was stored.")

  /// - Parameter unknown: how many ended so and were not meant.
  fileprivate static func nothingToRetry(_ choice: RetryChoice, _ missing: String?, unknown: Int) -> Problem {
    let others =
      unknown == 0
      ? "?status=, ?code= and ?host= select other tasks; GET /batches/{id}/errors shows what failed."
      : "\(unknown) ended as unknown and may have taken effect; ?status=unknown retries them."
    return Problem(
      status: 409, code: "nothing_to_retry", title: "There is nothing to retry",
      detail: missing ?? "So far no task of this batch ended as \(choice.text). \(others)")
  }
}
