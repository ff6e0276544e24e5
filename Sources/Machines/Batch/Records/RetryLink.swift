package import Clockwork
package import JSON

/// Maps tasks of an earlier batch (the source) to the tasks that retry them in a new batch (the target). The mapping is
/// run-length encoded.
package struct RetryLink: Sendable, Equatable {
  /// `count` consecutive tasks, which start at index `source` in the earlier batch and at `target` in the new batch.
  fileprivate struct Run: Sendable, Equatable {
    let source: Int32
    let target: Int32
    let count: Int32

    var sourceEnd: Int { Int(source) + Int(count) }
  }

  /// The maximum number of runs in one link. It keeps the link's JSON within the size limit for one line of a
  /// submission.
  fileprivate static let maxRuns = 20_000
  /// The maximum number of runs in all links of a batch, which are stored in the batch's manifest.
  package static let maxRunsPerBatch = 100_000
  package static let maxLinksPerBatch = 1_024
  /// The maximum number of a batch's links to one source. It bounds the cost of comparing two batches' links pairwise.
  package static let maxLinksPerSource = maxRunsPerBatch / maxRuns

  package let source: UUIDv7
  /// Disjoint, and sorted by source index.
  private let runs: [Run]

  fileprivate init(source: UUIDv7, runs: [Run]) {
    self.source = source
    self.runs = runs.sorted { $0.source < $1.source }
  }

  package init?(_ json: JSONValue) {
    guard let source = json["retry_of"]?.string.flatMap({ UUIDv7($0) }), let elements = json["runs"]?.elements,
      (1...Self.maxRuns).contains(elements.count)
    else { return nil }
    let runs = elements.compactMap { element -> Run? in
      let numbers = element.elements?.map { $0.integer(as: Int32.self) ?? -1 } ?? []
      guard numbers.count == 3, numbers[0] >= 0, numbers[1] >= 0, numbers[2] > 0 else { return nil }
      return Run(source: numbers[0], target: numbers[1], count: numbers[2])
    }
    self.init(source: source, runs: runs)
    guard runs.count == elements.count, zip(self.runs, self.runs.dropFirst()).allSatisfy({ $0.sourceEnd <= $1.source })
    else { return nil }
  }

  package var json: JSONValue {
    .object { object in
      object.member("retry_of", source.text)
      object.array("runs") { array in
        for run in runs { array.array { for number in [run.source, run.target, run.count] { $0.int(Int(number)) } } }
      }
    }
  }

  package var runCount: Int { runs.count }
  /// The minimum number of tasks that the retrying batch must have.
  package var targetEnd: Int { runs.reduce(0) { max($0, Int($1.target) + Int($1.count)) } }

  /// The index of the task that retries the source task at `index`, or nil if that task is not retried.
  package func target(of index: Int) -> Int? {
    firstRun(endingAfter: index).flatMap { $0.source <= index ? Int($0.target) + index - Int($0.source) : nil }
  }

  /// Converts a dictionary keyed by target index into one keyed by source index.
  package func rekeyedBySource<Value>(_ targets: [Int: Value]) -> [Int: Value] {
    var sources: [Int: Value] = [:]
    for run in runs {
      for offset in 0..<Int(run.count) { sources[Int(run.source) + offset] = targets[Int(run.target) + offset] }
    }
    return sources
  }

  /// Whether both links retry at least one common task of the same source batch.
  package func overlaps(_ other: RetryLink) -> Bool {
    guard source == other.source else { return false }
    var index = 0
    // `next` is the other link's first run that ends after `run` starts. The two overlap if `next` also starts before
    // `run` ends. If not, skip ahead to `next`.
    while let run = firstRun(endingAfter: index), let next = other.firstRun(endingAfter: Int(run.source)) {
      if next.source < run.sourceEnd { return true }
      index = Int(next.source)
    }
    return false
  }

  private func firstRun(endingAfter index: Int) -> Run? {
    var low = 0
    var high = runs.count
    while low < high {
      let middle = (low + high) / 2
      if runs[middle].sourceEnd <= index { low = middle + 1 } else { high = middle }
    }
    return low < runs.count ? runs[low] : nil
  }
}

extension RetryLink {
  /// Collects the links of a new batch, one task at a time.
  package struct Builder {
    /// Links that have reached `maxRuns`.
    private var full: [RetryLink] = []
    /// The runs of the link that is still being filled, by source batch.
    private var open: [UUIDv7: [Run]] = [:]
    private var runCount = 0

    package init() {}

    package var links: [RetryLink] { full + open.sorted { $0.key < $1.key }.map { RetryLink(source: $0, runs: $1) } }

    /// Records that the task at `target` retries the task at `index` of `source`.
    ///
    /// - Returns: false if the batch has reached its limit on runs or links.
    package mutating func add(_ index: Int, of source: UUIDv7, as target: Int) -> Bool {
      if let last = open[source]?.last, last.sourceEnd == index, Int(last.target + last.count) == target {
        open[source]?.removeLast()
        open[source]?.append(Run(source: last.source, target: last.target, count: last.count + 1))
        return true
      }
      guard runCount < RetryLink.maxRunsPerBatch, full.count + open.count < RetryLink.maxLinksPerBatch else {
        return false
      }
      if open[source]?.count == RetryLink.maxRuns, let runs = open.removeValue(forKey: source) {
        full.append(RetryLink(source: source, runs: runs))
      }
      open[source, default: []].append(Run(source: Int32(index), target: Int32(target), count: 1))
      runCount += 1
      return true
    }
  }
}
