import Batch
import Clockwork
import JSON

/// What a batch retries.
struct RetryRecord: Sendable {
  /// Nil for a submission with `?retries=true`.
  let selection: BatchManifest.Retry?
  var links: [RetryLink]
  let owner: String?

  var sources: Set<UUIDv7> { Set(links.map(\.source) + (selection.map { [$0.of] } ?? [])) }
}

extension RetryRecord {
  init(_ manifest: BatchManifest) {
    self.init(selection: manifest.retry, links: manifest.retryLinks, owner: manifest.owner)
  }
}

/// Which of the kept batches have retried tasks of which others.
struct RetryBook {
  /// A record with only the links to one source.
  typealias Entry = (id: UUIDv7, record: RetryRecord)

  /// By source, in the order of their ids.
  private var entries: [UUIDv7: [Entry]] = [:]
  private var sources: [UUIDv7: Set<UUIDv7>] = [:]

  /// Replaces an earlier record of the same batch.
  mutating func note(_ id: UUIDv7, _ record: RetryRecord) {
    forget(id)
    let links = Dictionary(grouping: record.links, by: \.source)
    for source in record.sources {
      var part = record
      part.links = links[source] ?? []
      let index = entries[source]?.lastIndex { $0.id < id }.map { $0 + 1 } ?? 0
      entries[source, default: []].insert((id, part), at: index)
      sources[id, default: []].insert(source)
    }
  }

  mutating func forget(_ id: UUIDv7) {
    for source in sources.removeValue(forKey: id) ?? [] {
      entries[source]?.removeAll { $0.id == id }
      if entries[source]?.isEmpty == true { entries[source] = nil }
    }
  }

  /// Any client can name any batch in a submission, so those count only for their own token's name. The retry route
  /// has checked its caller's permission.
  func retries(of source: UUIDv7, for owner: String?) -> [Entry] {
    (entries[source] ?? []).filter { $0.record.selection != nil || $0.record.owner == owner }
  }

  /// Another batch that already retries one of the same tasks.
  func rival(of id: UUIDv7, _ links: [RetryLink], for owner: String?) -> UUIDv7? {
    for link in links {
      let rival = retries(of: link.source, for: owner).first {
        $0.id != id && $0.record.links.contains(where: link.overlaps)
      }
      if let rival { return rival.id }
    }
    return nil
  }

  /// The latest batches that ran tasks of this one again.
  func latest(of batch: BatchManifest) -> [UUIDv7] {
    retries(of: batch.id, for: batch.owner).suffix(CoordinatorLimits.retriesTold).map(\.id)
  }

  func ranAgain(of batch: BatchManifest) -> RanAgain { RanAgain(retries(of: batch.id, for: batch.owner).map(\.record)) }
}

/// Which failures of a batch have been retried: whole kinds of them, or single tasks.
struct RanAgain: Sendable {
  private struct Kind: Hashable {
    let status: String
    /// Nil for any.
    let code: String?
    let host: String?
  }

  /// By kind, how many of the batch's results there were then.
  private var results: [Kind: Int] = [:]
  private let links: [RetryLink]
  /// For a segment, the indexes that its queue has retried.
  var byQueue: Set<Int> = []

  init(_ records: [RetryRecord]) {
    self.init(records.filter { $0.selection?.results ?? 0 == 0 }.flatMap(\.links), records.compactMap(\.selection))
  }

  /// Only the tasks that these batches have really taken, as far as that is recorded. A kind may cover more.
  init(takenBy records: [RetryRecord]) {
    self.init(records.flatMap(\.links), records.filter(\.links.isEmpty).compactMap(\.selection))
  }

  private init(_ links: [RetryLink], _ selections: [BatchManifest.Retry]) {
    self.links = links
    for retry in selections {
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

  func contains(index: Int) -> Bool { byQueue.contains(index) || links.contains { $0.target(of: index) != nil } }

  func contains(_ letter: DeadLetter) -> Bool {
    let source = letter.result["error"].map(ErrorSource.init)
    return contains(index: letter.index)
      || contains(letter.status.name, code: source?.code, host: source?.host, seq: letter.seq)
  }

  /// - Parameter seq: the result's number.
  func contains(_ status: String, code: String?, host: String?, seq: Int) -> Bool {
    // A failure without a code or a host is among those of any.
    Set([nil, code]).contains { code in
      Set([nil, host]).contains { seq <= results[Kind(status: status, code: code, host: $0)] ?? 0 }
    }
  }
}
