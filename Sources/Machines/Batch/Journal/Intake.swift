import Clockwork

/// Whether a batch accepts more tasks, or a pool (a shared list of items that tasks draw from) more items. The state
/// changes as soon as a request arrives, before the change is durable.
package enum IntakeState: Sendable { case open, closed, cancelled }

/// A journal log that grows by offers. An offer is a group of tasks or items that is appended atomically.
protocol IntakeLog {
  associatedtype Offer
  /// The maximum number of tasks or items in the log.
  static var capacity: Int { get }
  /// The record that closes the log to further offers.
  static var closingRecord: JournalRecord { get }
  var writer: LogWriter { get set }

  /// Writes as much of an offer as one event loop iteration allows. After the last part, writes the record that marks
  /// the whole offer as accepted.
  ///
  /// - Returns: the position at which to continue, or nil if the offer is completely written.
  mutating func write(
    _ offer: inout Offer, from start: Int, _ limits: JournalMachine.Limits, into output: inout JournalOutput
  ) -> Int?
  /// Called when the offer has become durable.
  mutating func didCommit(_ offer: Offer)
  /// Called after the log was truncated to `mark`, so that state derived from the removed records can be discarded.
  mutating func didTruncate(to mark: LogWriter.Mark)
}

/// Queues the offers to one batch or pool, and the request to close it, and writes them to its log one at a time. A
/// crash therefore leaves at most one incomplete offer, at the end of the log, where recovery truncates it.
struct Intake<Log: IntakeLog> {
  struct Entry {
    /// Nil if the entry closes the log.
    var offer: Log.Offer?
    /// The client requests to acknowledge. There are none for child tasks that results add. A closing gets those of all
    /// clients that asked for it when it is settled.
    var requests: [JournalMachine.Request]
    /// The capacity reserved for the offer until it is written.
    fileprivate var reserved = 0
    /// The log position at which the entry starts. Nil until its first record is written.
    fileprivate var mark: LogWriter.Mark?

    /// The index of the offer's first task or item.
    var firstIndex: Int { mark?.total ?? 0 }
  }

  private(set) var log: Log
  private(set) var state: IntakeState
  /// The number of tasks or items, including those that are not durable yet.
  private(set) var offered: Int
  private let limits: JournalMachine.Limits
  /// The entries that are completely written but not durable yet, oldest first.
  private var written = FIFO<Entry>()
  /// The entries that follow them. There are any only while a large offer is being written.
  private var unwritten: [Entry] = []
  /// The clients that have asked to close the log; empty unless a closing is pending.
  private var closingRequests: [JournalMachine.Request] = []
  /// The position within the next entry's offer at which writing continues.
  private var position = 0
  /// Whether writing is suspended until `resume` is called in a later event loop iteration.
  private var hasYielded = false

  init(_ log: Log, _ state: IntakeState, _ limits: JournalMachine.Limits) {
    self.log = log
    self.state = state
    offered = log.writer.total
    self.limits = limits
  }

  var isIdle: Bool { written.isEmpty && unwritten.isEmpty }
  var offers: [Log.Offer] { (written + unwritten).compactMap(\.offer) }
  var requests: [JournalMachine.Request] { (written + unwritten).flatMap(\.requests) + closingRequests }
  var hasRequests: Bool {
    !closingRequests.isEmpty || written.contains { !$0.requests.isEmpty } || unwritten.contains { !$0.requests.isEmpty }
  }
  var freeCapacity: Int { Log.capacity - offered }

  /// Queues a client's offer of `count` tasks or items, or rejects it if the log is closed or lacks capacity.
  mutating func add(
    _ offer: consuming Log.Offer, count: Int, _ request: JournalMachine.Request, into output: inout JournalOutput
  ) {
    guard state == .open else { return output.emit(.acknowledge(request, .closed)) }
    guard count <= freeCapacity else { return output.emit(.acknowledge(request, .full)) }
    enqueue(offer, reserving: count, [request], into: &output)
  }

  /// Queues an offer without checking the state or the capacity.
  mutating func enqueue(
    _ offer: consuming Log.Offer, reserving count: Int, _ requests: [JournalMachine.Request] = [],
    into output: inout JournalOutput
  ) {
    offered += count
    unwritten.append(Entry(offer: offer, requests: requests, reserved: count))
    write(into: &output)
  }

  mutating func close(_ request: JournalMachine.Request, into output: inout JournalOutput) {
    guard closingRequests.isEmpty else { return closingRequests.append(request) }
    guard state == .open else { return output.emit(.acknowledge(request, nil)) }
    state = .closed
    closingRequests = [request]
    unwritten.append(Entry(offer: nil, requests: []))
    write(into: &output)
  }

  mutating func cancel() { state = .cancelled }

  mutating func resume(into output: inout JournalOutput) {
    hasYielded = false
    write(into: &output)
  }

  /// Commits everything written to the log so far, including records that were not part of an offer.
  mutating func commit(then step: JournalOutput.Step, into output: inout JournalOutput) {
    output.append(log.writer.takeChunk())
    output.commit(log.writer.log, then: step)
  }

  /// Writes and commits the queued entries in order. Yields in the middle of a large offer, to avoid blocking the event
  /// loop.
  private mutating func write(into output: inout JournalOutput) {
    while !hasYielded, !unwritten.isEmpty {
      if position == 0 { unwritten[0].mark = log.writer.mark }
      if unwritten[0].offer == nil {
        log.writer.append(Log.closingRecord)
      } else if let next = log.write(&unwritten[0].offer!, from: position, limits, into: &output) {
        position = next
        hasYielded = true
        return output.emit(.yield(log.writer.log.owner))
      }
      // Release the reserved capacity that the offer did not use, such as that of dropped duplicates.
      offered -= unwritten[0].reserved - (log.writer.total - unwritten[0].firstIndex)
      written.append(unwritten.removeFirst())
      position = 0
      commit(then: .settleOffer, into: &output)
    }
  }

  /// Removes and returns the oldest entry, which has become durable.
  mutating func settle() -> Entry {
    guard var entry = written.popFirst() else { preconditionFailure("no entry of \(log.writer.log) awaits a commit") }
    if let offer = entry.offer { log.didCommit(offer) } else { entry.requests = exchange(&closingRequests, with: []) }
    return entry
  }

  /// Rejects all pending entries and truncates the log. Clients may resend a rejected offer, so they get the rejection
  /// only after the truncation is complete.
  ///
  /// - Parameter retry: an effect to emit after the truncation.
  mutating func rollBack(retry: JournalMachine.Effect? = nil, into output: inout JournalOutput) {
    guard let mark = (written.first ?? unwritten.first)?.mark else { return }
    let refused = requests
    if !closingRequests.isEmpty, state == .closed { state = .open }
    // A `resume` call for a rejected offer may still arrive, which is harmless.
    written = FIFO()
    unwritten = []
    closingRequests = []
    position = 0
    hasYielded = false
    output.abandonCommits(of: log.writer.log)
    output.append(log.writer.takeChunk())
    let bytes = log.writer.truncate(to: mark)
    log.didTruncate(to: mark)
    offered = mark.total
    let erasure = output.registerErasure(for: refused, .storeFailed, then: retry)
    output.emit(.truncate(log.writer.log, bytes: bytes, total: mark.total, erasure))
  }
}
