import Clockwork

/// Writes the result log of a batch. Results are buffered so that several share a commit, then encoded by the caller,
/// and appended in their order of arrival. Each gets a consecutive sequence number (`seq`). A commit that must include
/// the buffered results waits for them. All other records are appended without waiting.
struct ResultLog {
  /// A group of results, and the steps (follow-up actions) to take once the group is durable. Later results can still
  /// join the group, so a step does not split the results into more commits.
  private struct Entry {
    var group: ResultGroup
    var steps: [JournalOutput.Step] = []
  }

  private enum Phase {
    case idle
    /// Results with this count and total size are buffered until `Input.flush`.
    case coalescing(results: Int, bytes: Int)
    /// The caller is encoding this group. Results that arrive in the meantime wait in `entries`.
    case encoding(Entry)
  }

  /// When the batch was created.
  private let created: Timestamp
  /// Whether the batch's tasks take items from pools (shared lists of values).
  private let usesItems: Bool
  private let limits: JournalMachine.Limits
  /// Writes the records that are not results.
  private var writer: LogWriter
  /// The groups that are waiting to be encoded, oldest first.
  private var entries: [Entry] = []
  private var phase = Phase.idle
  /// The number of results that have arrived.
  private(set) var received = 0
  /// The last `seq` assigned to a result.
  private var lastSeq = 0
  /// The number that stands for each node's name in result records.
  private var nodes: [String: UInt16] = [:]
  private var nextNode: UInt16 = 0
  /// Caches the last lookup in `nodes`, because consecutive results usually come from the same node.
  private var lastNode: (name: String, number: UInt16)?

  init(_ manifest: BatchManifest, _ limits: JournalMachine.Limits) {
    created = manifest.createdAt
    usesItems = manifest.poolJoin != nil
    self.limits = limits
    writer = LogWriter(LogID(manifest.id, .results))
  }

  init(_ manifest: BatchManifest, _ recovery: borrowing BatchRecovery, _ limits: JournalMachine.Limits) {
    self.init(manifest, limits)
    received = recovery.resultCount
    lastSeq = recovery.resultCount
    nextNode = recovery.nextNode
    for (number, name) in recovery.nodeNames { nodes[name] = max(number, nodes[name] ?? 0) }
  }

  private var batch: UUIDv7 { writer.log.owner }

  // MARK: Records that do not wait

  mutating func append(_ record: JournalRecord, into output: inout JournalOutput) {
    writer.append(record)
    output.append(writer.takeFullChunk())
  }

  mutating func commit(then step: JournalOutput.Step?, into output: inout JournalOutput) {
    output.append(writer.takeChunk())
    output.commit(writer.log, then: step)
  }

  // MARK: Results

  /// Queues results for writing. A commit costs far more than a result, so a small number of results may wait for more.
  /// The last results of a batch never wait.
  ///
  /// - Parameter total: the number of tasks in the batch.
  mutating func add(_ group: ResultGroup, of total: Int, into output: inout JournalOutput) {
    enqueue(group)
    received += group.ends.count
    output.didQueue(group)
    var results = group.ends.count
    var bytes = group.byteCount
    switch phase {
    case .encoding: return
    case .coalescing(let earlier, let earlierBytes):
      results = results + earlier
      bytes = bytes + earlierBytes
    case .idle: break
    }
    phase = .coalescing(results: results, bytes: bytes)
    if results < limits.coalescedResults, bytes < limits.coalescedBytes, received < total {
      output.emit(.coalesce(batch))
    } else {
      flush(into: &output)
    }
  }

  /// Merges the group into the last queued one, unless that would exceed the size limits.
  private mutating func enqueue(_ group: ResultGroup) {
    guard let last = entries.indices.last, entries[last].group.ends.count < limits.groupResults,
      entries[last].group.byteCount + group.byteCount <= limits.groupBytes
    else { return entries.append(Entry(group: group)) }
    entries[last].group.append(group)
  }

  /// Takes the step once all results that have arrived so far are committed.
  mutating func commitAfterResults(then step: JournalOutput.Step, into output: inout JournalOutput) {
    if let last = entries.indices.last { return entries[last].steps.append(step) }
    guard case .encoding(var entry) = phase else { return commit(then: step, into: &output) }
    entry.steps.append(step)
    phase = .encoding(entry)
  }

  mutating func flush(into output: inout JournalOutput) {
    if case .coalescing = phase { encodeNextGroup(into: &output) }
  }

  /// Appends and commits the group that the caller has encoded, then requests the encoding of the next group.
  mutating func appendEncoded(_ encoded: ResultRecords.Encoded, into output: inout JournalOutput) {
    guard case .encoding(let entry) = phase, encoded.chunk.total == lastSeq else {
      preconditionFailure("results through \(encoded.chunk.total) of \(batch.text) were not asked to be encoded")
    }
    let group = entry.group
    // Append the buffered records first, because they define the node numbers that these results use.
    output.append(writer.takeChunk())
    output.append(encoded.chunk)
    let results = JournalMachine.PublishedResults(
      lines: encoded.lines, through: lastSeq, counts: group.counts, byteCount: encoded.chunk.bytes.count,
      itemOutcomes: usesItems ? group.ends.map { ($0.index, ItemOutcome($0)) } : [])
    output.commit(writer.log, then: .publish(results))
    output.didAppend(group)
    for step in entry.steps { commit(then: step, into: &output) }
    encodeNextGroup(into: &output)
  }

  private mutating func encodeNextGroup(into output: inout JournalOutput) {
    guard !entries.isEmpty else { return phase = .idle }
    let entry = entries.removeFirst()
    let group = entry.group
    let numbers = group.ends.map { end in end.node.map { number(ofNode: $0) } }
    let records = ResultRecords(
      batch: batch, group: group, nodes: numbers, firstSeq: lastSeq + 1, created: created, usesItems: usesItems)
    lastSeq += group.ends.count
    phase = .encoding(entry)
    output.emit(.encode(records))
  }

  private mutating func number(ofNode name: String) -> UInt16 {
    if let lastNode, lastNode.name == name { return lastNode.number }
    let number = nodes[name] ?? add(node: name)
    lastNode = (name, number)
    return number
  }

  /// Assigns the next number to a node, and writes the record that defines that number.
  private mutating func add(node name: String) -> UInt16 {
    // Once the numbers run out, further node names appear only in the results' JSON lines. A restarted coordinator then
    // omits those nodes from its per-node counts.
    guard nextNode < UInt16.max else { return .max }
    nodes[name] = nextNode
    writer.append(.node(number: nextNode, name: name))
    nextNode += 1
    return nextNode - 1
  }
}
