import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Messages
import Net

/// One request for a shard, and what its node answers. What follows from it the machine decides.
///
/// Guarded by: the loop's thread.
final class ShardExchange: @unchecked Sendable {
  /// Gets what is heard, in order; `over` once and last, unless the request is dropped before.
  private let onNews: (ShardNews) -> Void
  private let loop: EventLoop
  private var transfer: HTTPTransfer?
  private var isOver = false
  private var status = 0
  private var headers = HTTPHeaders()
  /// The beginning of an answer that is no stream of results.
  private var refusal: [UInt8] = []
  private var retryAfter: Duration?
  /// For so long the node knows all shards that it took, says an answer that it does not know this one.
  private var knowledge: Duration?
  private let lines = ShardLines()
  private let budget: TurnBudget
  private let reader: BackgroundThread?
  private var sawEnd = false
  /// What has come while a piece is read beside the loop; nil while none is.
  private var unread: [UInt8]?
  /// The end that came meanwhile.
  private var end: Result<HTTPClientTiming, HTTPClientError>?
  /// Results of the piece that is being read: told together.
  @exclusivity(unchecked) private var ends: [AttemptResult] = []

  /// - Parameters:
  ///   - budget: bytes that the loop reads in a turn.
  ///   - reader: reads what is more; nil: the loop does, but for long lines.
  init(on loop: EventLoop, _ budget: TurnBudget, _ reader: BackgroundThread?, _ onNews: @escaping (ShardNews) -> Void) {
    (self.loop, self.budget, self.reader, self.onNews) = (loop, budget, reader, onNews)
  }

  func start(_ request: HTTPClientRequest, on client: HTTPClient) {
    let transfer = client.start(
      request, onHead: { [weak self] in self?.take($0) }, onBody: { [weak self] in self?.take($0) },
      onEnd: { [weak self] in self?.finish($0) })
    if !isOver { self.transfer = transfer }
  }

  /// Breaks the request off and tells nothing more.
  func drop() {
    isOver = true
    transfer?.cancel()
    transfer = nil
  }

  // MARK: The answer

  private func take(_ head: HTTPClientResponse.Head) {
    guard !isOver else { return }
    (status, headers) = (head.status, head.headers)
    retryAfter = head.headers["Retry-After"].flatMap(Int.init).map { .seconds(max(0, min($0, 3_600))) }
    knowledge = head.headers[ShardResponseHeader.historyWindow].flatMap(Int.init).map {
      .milliseconds(min($0, 1 << 50))
    }
    guard status == 200 else { return }
    guard let start = head.headers[ShardResponseHeader.after] else { return onNews(.taken(after: nil)) }
    guard let number = Int(start) else {
      return onNews(.senseless(why: "it resumes after result '\(start.prefix(20))', which is not a number"))
    }
    onNews(.taken(after: number))
  }

  private func take(_ bytes: [UInt8]) {
    guard !isOver else { return }
    guard status == 200 else {
      if refusal.count < CoordinatorLimits.refusalBytes { refusal += bytes }
      return
    }
    guard let waiting = unread?.count else { return read(bytes) }
    unread? += bytes
    if waiting + bytes.count > CoordinatorLimits.resultBytesUnread { transfer?.pause() }
  }

  private func read(_ bytes: [UInt8]) {
    if lines.endsLongLine(with: bytes) {
      // By itself: others' results are not to wait for it.
      readBeside { [lines, loop] in BackgroundThread.offloadIfLarge(.max, on: loop, { lines.take(bytes) }, then: $0) }
    } else if let reader, bytes.count > CoordinatorLimits.resultBytesKept, !budget.take(lines.cost(of: bytes)) {
      readBeside { [lines, loop] in reader.run(on: loop, { lines.take(bytes) }, then: $0) }
    } else {
      take(lines.take(bytes))
    }
  }

  /// What comes meanwhile waits until that is read.
  private func readBeside(_ read: (_ then: @escaping ([ShardLines.Found]) -> Void) -> Void) {
    unread = []
    read { [self] found in
      let rest = unread ?? []
      unread = nil
      take(found)
      if !rest.isEmpty, !isOver { self.read(rest) }
      guard unread == nil, !isOver else { return }
      transfer?.resume()
      if let end { finish(end) }
    }
  }

  private func take(_ found: [ShardLines.Found]) {
    ends.reserveCapacity(found.count)
    for found in found where !isOver {
      switch found {
      case .line(.attempt(let end)): ends.append(end)
      case .line(.load): if ends.isEmpty { onNews(.alive) }
      case .line(.held(let indexes)):
        tell()
        onNews(.held(indexes))
      case .line(.end): sawEnd = true
      case .senseless(let index, let why, let isCut):
        tell()
        onNews(.unreadable(index: index, why: why, isCut: isCut))
      }
    }
    tell()
  }

  private func tell() {
    guard !ends.isEmpty, !isOver else { return }
    let told = ends
    ends = []
    onNews(.results(told))
  }

  private func finish(_ result: Result<HTTPClientTiming, HTTPClientError>) {
    guard !isOver else { return }
    guard unread == nil else {
      end = result
      return
    }
    isOver = true
    onNews(.over(answer(result)))
  }

  private func answer(_ result: Result<HTTPClientTiming, HTTPClientError>) -> ShardAnswer {
    if status != 0, status != 200 {
      // Also when the rest of its answer never comes.
      return .refused(
        status: status, why: refusalText, retryAfter: retryAfter, knowledge: knowledge,
        neverTakenBy: headers[ShardResponseHeader.neverAccepted].flatMap { UInt64($0, radix: 16) })
    }
    switch result {
    case .success where sawEnd: return .whole
    case .success: return .broken(why: "its response ended before its last line", isRefused: false)
    case .failure(let error) where error.isKnownUnprocessed && status == 0:
      return .unsent(why: error.message, isRefused: error.isRefused)
    case .failure(let error): return .broken(why: error.message, isRefused: error.isRefused)
    }
  }

  private var detail: String? { (try? JSONValue.parse(refusal))?["detail"]?.string }

  private var refusalText: String { "it responded with \(status)" + (detail.map { ": \($0)" } ?? "") }

  /// The process that the node obeys, if it has refused this one.
  var holder: ClaimHolder? { ClaimHolder(status: status, headers: headers, body: refusal) }
}
