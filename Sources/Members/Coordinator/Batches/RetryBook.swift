import Batch
import Clockwork

/// Which batches ran failed tasks of others again, of those that are kept.
struct RetryBook {
  private var retries: [UUIDv7: [(id: UUIDv7, retry: BatchManifest.Retry)]] = [:]
  private var oldOf: [UUIDv7: UUIDv7] = [:]

  mutating func note(_ id: UUIDv7, _ retry: BatchManifest.Retry) {
    guard oldOf.updateValue(retry.of, forKey: id) == nil else { return }
    retries[retry.of, default: []].append((id, retry))
  }

  mutating func forget(_ id: UUIDv7) {
    guard let old = oldOf.removeValue(forKey: id) else { return }
    retries[old]?.removeAll { $0.id == id }
    if retries[old]?.isEmpty == true { retries[old] = nil }
  }

  /// The latest batches that ran tasks of this one again.
  func latest(of id: UUIDv7) -> [UUIDv7] { (retries[id] ?? []).suffix(CoordinatorLimits.retriesTold).map(\.id) }

  func ranAgain(of id: UUIDv7) -> RanAgain { RanAgain((retries[id] ?? []).map(\.retry)) }
}

/// Which failures of a batch ran again already. However often that was, it is asked in one step.
struct RanAgain: Sendable {
  private struct Kind: Hashable {
    let status: String
    /// Nil for any.
    let code: String?
    let host: String?
  }

  /// By kind, how many of the batch's results there were then.
  private var results: [Kind: Int] = [:]

  init(_ retries: [BatchManifest.Retry]) {
    for retry in retries {
      for status in retry.statuses {
        for code in Self.anyOr(retry.codes) {
          for host in Self.anyOr(retry.hosts) {
            let kind = Kind(status: status, code: code, host: host)
            results[kind] = max(results[kind] ?? 0, retry.results)
          }
        }
      }
    }
  }

  private static func anyOr(_ words: [String]) -> [String?] { words.isEmpty ? [nil] : words }

  /// - Parameter seq: the result's number.
  func contains(_ status: String, code: String?, host: String?, seq: Int) -> Bool {
    // A failure without a code or a host is among those of any.
    Set([nil, code]).contains { code in
      Set([nil, host]).contains { seq <= results[Kind(status: status, code: code, host: $0)] ?? 0 }
    }
  }
}
