import Clockwork

/// Writes the result log of a batch. Results keep their order of arrival while a group waits for more or is being
/// encoded, and a commit that must include them waits with them. Other records do not wait.
struct ResultLog {
  /// A group, and the steps that follow once it is durable. Later results may join it, so that a step adds no commit.
  private struct Entry {
    var group: ResultGroup
    var steps: [JournalOutput.Step] = []
  }

  private enum Phase {
    case idle
    /// So much waits for `Input.flush`.
    case coalescing(results: Int, bytes: Int)
    case encoding(Entry)
  }

  private let created: Timestamp
  private let usesItems: Bool
  private let limits: JournalMachine.Limits
  /// For the records that are not results.
  private var writer: LogWriter
  private var entries: [Entry] = []
  private var phase = Phase.idle
  /// Results that have arrived, and the last `seq` that one of them has got.
  private(set) var received = 0
  private var lastSeq = 0
  private var nodes: [String: UInt16] = [:]
  private var nextNode: UInt16 = 0
  /// Consecutive results mostly share their node.
  private var lastNode: (name: String, number: UInt16)?

  init(_ manifest: BatchManifest, _ limits: JournalMachine.Limits) {
    (created, usesItems, self.limits) = (manifest.createdAt, manifest.joining != nil, limits)
    writer = LogWriter(LogID(manifest.id, .results))
  }

  init(_ manifest: BatchManifest, _ recovery: borrowing BatchRecovery, _ limits: JournalMachine.Limits) {
    self.init(manifest, limits)
    (received, lastSeq, nextNode) = (recovery.resultCount, recovery.resultCount, recovery.nextNode)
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

  /// A commit costs far more than a result, so a few results may wait for more. The last ones of a batch never wait.
  ///
  /// - Parameter total: the batch's tasks.
  mutating func add(_ group: ResultGroup, of total: Int, into output: inout JournalOutput) {
    enqueue(group)
    received += group.ends.count
    output.didQueue(group)
    var (results, bytes) = (group.ends.count, group.byteCount)
    switch phase {
    case .encoding: return
    case .coalescing(let earlier, let earlierBytes): (results, bytes) = (results + earlier, bytes + earlierBytes)
    case .idle: break
    }
    phase = .coalescing(results: results, bytes: bytes)
    if results < limits.coalescedResults, bytes < limits.coalescedBytes, received < total {
      output.emit(.coalesce(batch))
    } else {
      flush(into: &output)
    }
  }

  /// Consecutive groups are encoded together, but large values by themselves.
  private mutating func enqueue(_ group: ResultGroup) {
    guard let last = entries.indices.last, entries[last].group.ends.count < limits.groupResults,
      entries[last].group.byteCount + group.byteCount <= limits.groupBytes
    else { return entries.append(Entry(group: group)) }
    entries[last].group.append(group)
  }

  /// Commits after all results that have arrived.
  mutating func commitAfterResults(then step: JournalOutput.Step, into output: inout JournalOutput) {
    if let last = entries.indices.last { return entries[last].steps.append(step) }
    guard case .encoding(var entry) = phase else { return commit(then: step, into: &output) }
    entry.steps.append(step)
    phase = .encoding(entry)
  }

  mutating func flush(into output: inout JournalOutput) {
    if case .coalescing = phase { advance(into: &output) }
  }

  mutating func take(_ encoded: ResultRecords.Encoded, into output: inout JournalOutput) {
    guard case .encoding(let entry) = phase, encoded.chunk.total == lastSeq else {
      preconditionFailure("results through \(encoded.chunk.total) of \(batch.text) were not asked to be encoded")
    }
    let group = entry.group
    // First, because it names the nodes of these results.
    output.append(writer.takeChunk())
    output.append(encoded.chunk)
    let results = JournalMachine.PublishedResults(
      lines: encoded.lines, through: lastSeq, counts: group.counts, byteCount: encoded.chunk.bytes.count,
      itemsEnds: usesItems ? group.ends.map { ($0.index, ItemsEnd($0)) } : [])
    output.commit(writer.log, then: .publish(results))
    output.didAppend(group)
    for step in entry.steps { commit(then: step, into: &output) }
    advance(into: &output)
  }

  private mutating func advance(into output: inout JournalOutput) {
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

  private mutating func add(node name: String) -> UInt16 {
    // Further names are only in the results' lines; the counts by node of a restarted coordinator lack them.
    guard nextNode < UInt16.max else { return .max }
    nodes[name] = nextNode
    writer.append(.node(number: nextNode, name: name))
    nextNode += 1
    return nextNode - 1
  }
}
