import Clockwork

/// Whether a batch or a pool takes more. It changes when the request arrives, before that is durable.
package enum IntakeState: Sendable { case open, closed, cancelled }

/// A log that grows by offers.
protocol IntakeLog {
  associatedtype Offer
  /// How many tasks or items it holds at most.
  static var capacity: Int { get }
  static var closing: JournalRecord { get }
  var writer: LogWriter { get set }

  /// Writes one turn's share of an offer, and after the last share the record that accepts all of it.
  ///
  /// - Returns: where to continue; nil when the offer is written.
  mutating func write(
    _ offer: inout Offer, from start: Int, _ limits: JournalMachine.Limits, into output: inout JournalOutput
  ) -> Int?
  mutating func didCommit(_ offer: Offer)
  mutating func didTruncate(to mark: LogWriter.Mark)
}

/// The offers to one batch or pool, and its closing, on their way into its log: one after the other, so that a crash
/// leaves at most one incomplete offer, at the end, where recovery cuts it off.
struct Intake<Log: IntakeLog> {
  struct Entry {
    /// Nil for the closing.
    var offer: Log.Offer?
    /// Several if more than one client asked to close, and none for the children of results.
    var requests: [JournalMachine.Request]
    /// The capacity that is reserved for it until it is written.
    fileprivate var reserved = 0
    /// Nil until its first record is written.
    fileprivate var mark: LogWriter.Mark?

    /// The number of its first task or item.
    var first: Int { mark?.total ?? 0 }
  }

  private(set) var log: Log
  private(set) var state: IntakeState
  /// Tasks or items, including those that are not durable yet.
  private(set) var offered: Int
  private let limits: JournalMachine.Limits
  /// Not durable yet, oldest first.
  private var entries: [Entry] = []
  /// How many of the entries are written, and where the next one continues.
  private var written = 0
  private var position = 0
  private var hasYielded = false

  init(_ log: Log, _ state: IntakeState, _ limits: JournalMachine.Limits) {
    (self.log, self.state, offered, self.limits) = (log, state, log.writer.total, limits)
  }

  var isIdle: Bool { entries.isEmpty }
  var offers: some Sequence<Log.Offer> { entries.lazy.compactMap(\.offer) }
  var requests: [JournalMachine.Request] { entries.flatMap(\.requests) }
  var freeCapacity: Int { Log.capacity - offered }
  private var closing: Int? { entries.lastIndex { $0.offer == nil } }

  mutating func add(
    _ offer: consuming Log.Offer, count: Int, _ request: JournalMachine.Request, into output: inout JournalOutput
  ) {
    guard state == .open else { return output.emit(.acknowledge(request, .closed)) }
    guard count <= freeCapacity else { return output.emit(.acknowledge(request, .full)) }
    enqueue(offer, reserving: count, [request], into: &output)
  }

  /// Takes an offer in any state.
  mutating func enqueue(
    _ offer: consuming Log.Offer, reserving count: Int, _ requests: [JournalMachine.Request] = [],
    into output: inout JournalOutput
  ) {
    offered += count
    entries.append(Entry(offer: offer, requests: requests, reserved: count))
    write(into: &output)
  }

  mutating func close(_ request: JournalMachine.Request, into output: inout JournalOutput) {
    if let closing { return entries[closing].requests.append(request) }
    guard state == .open else { return output.emit(.acknowledge(request, nil)) }
    state = .closed
    entries.append(Entry(offer: nil, requests: [request]))
    write(into: &output)
  }

  mutating func cancel() { state = .cancelled }

  mutating func resume(into output: inout JournalOutput) {
    hasYielded = false
    write(into: &output)
  }

  /// Commits what the log has so far, whoever wrote it.
  mutating func commit(then step: JournalOutput.Step, into output: inout JournalOutput) {
    output.append(log.writer.takeChunk())
    output.commit(log.writer.log, then: step)
  }

  private mutating func write(into output: inout JournalOutput) {
    while !hasYielded, written < entries.count {
      if position == 0 { entries[written].mark = log.writer.mark }
      if entries[written].offer == nil {
        log.writer.append(Log.closing)
      } else if let next = log.write(&entries[written].offer!, from: position, limits, into: &output) {
        (position, hasYielded) = (next, true)
        return output.emit(.yield(log.writer.log.owner))
      }
      offered -= entries[written].reserved - (log.writer.total - entries[written].first)
      (written, position) = (written + 1, 0)
      commit(then: .settleOffer, into: &output)
    }
  }

  /// The oldest entry is durable.
  mutating func settle() -> Entry {
    written -= 1
    let entry = entries.removeFirst()
    if let offer = entry.offer { log.didCommit(offer) }
    return entry
  }

  /// Refuses all entries. Their clients may send them again, so they hear of it only after the truncation.
  ///
  /// - Parameter retry: an effect for after the truncation.
  mutating func rollBack(retry: JournalMachine.Effect? = nil, into output: inout JournalOutput) {
    guard let mark = entries.first?.mark else { return }
    let refused = requests
    if closing != nil, state == .closed { state = .open }
    // The `resume` of a refused offer may still come, and does no harm.
    (entries, written, position, hasYielded) = ([], 0, 0, false)
    output.abandonCommits(of: log.writer.log)
    output.append(log.writer.takeChunk())
    let bytes = log.writer.truncate(to: mark)
    log.didTruncate(to: mark)
    offered = mark.total
    let erasure = output.erasure(for: refused, .storeFailed, then: retry)
    output.emit(.truncate(log.writer.log, bytes: bytes, total: mark.total, erasure))
  }
}
