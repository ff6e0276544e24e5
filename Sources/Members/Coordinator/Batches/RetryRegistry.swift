import Batch
import Clockwork
import JSON

/// Describes which tasks a retry batch runs again.
///
/// A client retries failed tasks by creating a new batch (the retry) with copies of them. The batches that the tasks
/// came from are its sources. Either the retry endpoint selects and copies the tasks, or the client submits the copies
/// itself.
struct RetryRecord: Sendable {
  /// The filter (statuses, error codes and hosts) by which the retry endpoint selected the tasks. Nil if the client
  /// submitted the tasks itself, with `?retries=true`.
  let selection: BatchManifest.Retry?
  /// The mappings from task indexes in the sources to task indexes in the retry.
  var links: [RetryLink]
  /// The client that created the retry.
  let owner: String?

  /// The IDs of the batches whose tasks are retried.
  var sources: Set<UUIDv7> { Set(links.map(\.source) + (selection.map { [$0.of] } ?? [])) }
}

extension RetryRecord {
  init(_ manifest: BatchManifest) {
    self.init(selection: manifest.retry, links: manifest.retryLinks, owner: manifest.owner)
  }
}

/// An index from each source batch to the batches that retry its tasks. It is used to list a batch's retries, and to
/// avoid retrying a task twice.
///
/// Guarded by: the loop's thread.
final class RetryRegistry: BatchObserver {
  /// A retry batch's ID and its record, reduced to the links to one source.
  typealias Entry = (id: UUIDv7, record: RetryRecord)

  /// The retries of each source batch, in ID order.
  private var entries: [UUIDv7: [Entry]] = [:]
  /// The source batches of each retry.
  private var sources: [UUIDv7: Set<UUIDv7>] = [:]

  func batchAdded(_ batch: AddedBatch) { if let retry = batch.retry { register(batch.id, retry) } }
  func batchRemoved(_ removal: inout BatchRemoval) { forget(removal.id) }

  /// Indexes the retry `id` under each of its sources. Replaces an earlier record of the same retry.
  func register(_ id: UUIDv7, _ record: RetryRecord) {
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

  func forget(_ id: UUIDv7) {
    for source in sources.removeValue(forKey: id) ?? [] {
      entries[source]?.removeAll { $0.id == id }
      if entries[source]?.isEmpty == true { entries[source] = nil }
    }
  }

  func hasRetries(_ source: UUIDv7) -> Bool { entries[source] != nil }
  func sources(of retry: UUIDv7) -> Set<UUIDv7> { sources[retry] ?? [] }

  /// Returns the retries of `source` that apply to the client `owner`.
  ///
  /// A retry made by the retry endpoint applies to every client, because the endpoint checked the caller's permission.
  /// A retry that a client submitted itself (with no `selection`) can name any batch as its source, so it applies only
  /// to that client.
  func retries(of source: UUIDv7, for owner: String?) -> [Entry] {
    (entries[source] ?? []).filter { $0.record.selection != nil || $0.record.owner == owner }
  }

  /// Returns a retry other than `id` that already covers one of the source tasks in `links`.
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

/// Determines whether a failed task of a batch has already been retried. A task counts as retried if a `RetryLink`
/// lists its index, or if its failure matches the filter of a retry.
struct RetriedFailures: Sendable {
  /// A kind of failure that a filter matches: a task status, an error code and a host.
  private struct Kind: Hashable {
    let status: String
    /// Nil matches any code. The same applies to `host`.
    let code: String?
    let host: String?
  }

  /// For each kind, how many results the batch had when that kind was last retried. For example, 100 means that
  /// matching failures among results 1 to 100 were retried, and later ones were not.
  private var results: [Kind: Int] = [:]
  /// The links whose source tasks count as retried.
  private let links: [RetryLink]
  /// If the batch belongs to a queue, the indexes of the tasks that the queue itself has retried or discarded.
  var byQueue: Set<Int> = []
  /// The tasks whose retries may be missing from these records.
  var doubt = RetryDoubt.noTasks

  var isEmpty: Bool { results.isEmpty && links.isEmpty && byQueue.isEmpty }

  /// Includes every failure that the filters of the retries match. Links are used only for retries without a usable
  /// filter: those that a client submitted itself, and those that named specific task indexes. The latter have a
  /// `selection` whose `results` is 0, which matches no result.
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

  /// Whether a link or the batch's queue lists this task as retried. Filters are not checked.
  func contains(index: Int) -> Bool { byQueue.contains(index) || links.contains { $0.target(of: index) != nil } }

  /// Whether a dead letter (a failed task of a queue) has been retried.
  func contains(_ letter: DeadLetter) -> Bool {
    let source = letter.result["error"].map(ErrorSource.init)
    return contains(index: letter.index)
      || contains(letter.status.name, code: source?.code, host: source?.host, seq: letter.seq)
  }

  /// Whether the filter of a retry matches this failure. Links are not checked.
  ///
  /// - Parameter seq: the result's sequence number in the batch.
  func contains(_ status: String, code: String?, host: String?, seq: Int) -> Bool {
    // Check the wildcard (nil) too. A failure without a code or a host matches only the wildcard.
    Set([nil, code]).contains { code in
      Set([nil, host]).contains { seq <= results[Kind(status: status, code: code, host: $0)] ?? 0 }
    }
  }
}
