import Batch
import Clockwork
import JSON

/// Describes which tasks of earlier batches (the sources) a batch retries.
struct RetryRecord: Sendable {
  /// The filter (statuses, codes and hosts) that selected the tasks. Nil if the client submitted the tasks itself, with
  /// `?retries=true`.
  let selection: BatchManifest.Retry?
  /// The mappings from task indexes in the sources to task indexes in the retry.
  var links: [RetryLink]
  let owner: String?

  var sources: Set<UUIDv7> { Set(links.map(\.source) + (selection.map { [$0.of] } ?? [])) }
}

extension RetryRecord {
  init(_ manifest: BatchManifest) {
    self.init(selection: manifest.retry, links: manifest.retryLinks, owner: manifest.owner)
  }
}

/// An index of which batches have retried tasks of which other batches.
struct RetryRegistry {
  /// A retry batch's ID and its record, reduced to the links to one source.
  typealias Entry = (id: UUIDv7, record: RetryRecord)

  /// The retries of each source batch, in ID order.
  private var entries: [UUIDv7: [Entry]] = [:]
  /// The source batches of each retry.
  private var sources: [UUIDv7: Set<UUIDv7>] = [:]

  /// Replaces an earlier record of the same batch.
  mutating func register(_ id: UUIDv7, _ record: RetryRecord) {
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

  /// Returns the retries of a batch. Any client can name any source in a submission, so a retry without a `selection`
  /// counts only for the client that submitted it. Other retries count for everyone, because the retry endpoint has
  /// checked the caller's permission.
  func retries(of source: UUIDv7, for owner: String?) -> [Entry] {
    (entries[source] ?? []).filter { $0.record.selection != nil || $0.record.owner == owner }
  }

  /// Returns another batch that already retries one of the same tasks.
  func overlappingRetry(of id: UUIDv7, _ links: [RetryLink], for owner: String?) -> UUIDv7? {
    for link in links {
      let overlapping = retries(of: link.source, for: owner).first {
        $0.id != id && $0.record.links.contains(where: link.overlaps)
      }
      if let overlapping { return overlapping.id }
    }
    return nil
  }

  /// The most recent batches that retried tasks of this batch.
  func latest(of batch: BatchManifest) -> [UUIDv7] {
    retries(of: batch.id, for: batch.owner).suffix(CoordinatorLimits.maxListedRetries).map(\.id)
  }

  func retriedFailures(of batch: BatchManifest) -> RetriedFailures {
    RetriedFailures(retries(of: batch.id, for: batch.owner).map(\.record))
  }
}

/// The failures of a batch that have been retried, either as a whole kind (status, code and host) or as single tasks.
struct RetriedFailures: Sendable {
  private struct Kind: Hashable {
    let status: String
    /// Nil matches any code. The same applies to `host`.
    let code: String?
    let host: String?
  }

  /// For each retried kind, the batch's result count at the time of the retry. Later results were not retried.
  private var results: [Kind: Int] = [:]
  private let links: [RetryLink]
  /// If the batch belongs to a queue, the indexes of the tasks that the queue itself has retried.
  var byQueue: Set<Int> = []

  /// Includes everything that the retries' filters matched. A retry without a filter, or whose filter has
  /// `results == 0` because it named specific indexes, contributes its links instead.
  init(_ records: [RetryRecord]) {
    self.init(records.filter { $0.selection?.results ?? 0 == 0 }.flatMap(\.links), records.compactMap(\.selection))
  }

  /// Includes only the tasks that the retries actually copied, as recorded by their links. A retry without links falls
  /// back to its filter, which may match more tasks.
  init(copiedBy records: [RetryRecord]) {
    self.init(records.flatMap(\.links), records.filter(\.links.isEmpty).compactMap(\.selection))
  }

  private init(_ links: [RetryLink], _ selections: [BatchManifest.Retry]) {
    self.links = links
    for retry in selections {
      for status in retry.statuses {
        for code in Self.valuesOrWildcard(retry.codes) {
          for host in Self.valuesOrWildcard(retry.hosts) {
            let kind = Kind(status: status, code: code, host: host)
            results[kind] = max(results[kind] ?? 0, retry.results)
          }
        }
      }
    }
  }

  private static func valuesOrWildcard(_ words: [String]) -> [String?] { words.isEmpty ? [nil] : words }

  func contains(index: Int) -> Bool { byQueue.contains(index) || links.contains { $0.target(of: index) != nil } }

  /// Whether a dead letter (a failed task of a queue) has been retried.
  func contains(_ letter: DeadLetter) -> Bool {
    let source = letter.result["error"].map(ErrorSource.init)
    return contains(index: letter.index)
      || contains(letter.status.name, code: source?.code, host: source?.host, seq: letter.seq)
  }

  /// - Parameter seq: the result's sequence number in the batch.
  func contains(_ status: String, code: String?, host: String?, seq: Int) -> Bool {
    // Check the wildcard (nil) too. A failure without a code or a host matches only the wildcard.
    Set([nil, code]).contains { code in
      Set([nil, host]).contains { seq <= results[Kind(status: status, code: code, host: $0)] ?? 0 }
    }
  }
}
