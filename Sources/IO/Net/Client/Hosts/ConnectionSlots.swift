import Clockwork
import Loop

/// Limits a client's requests in flight, per host and in total; each request holds one slot. Requests to the same host
/// get slots in FIFO order. When the total limit is reached, hosts are served round-robin.
///
/// Guarded by: the client's event loop.
final class ConnectionSlots: @unchecked Sendable {
  /// The slot counts and the wait queue of one host.
  ///
  /// Guarded by: the client's event loop.
  final class Host: @unchecked Sendable {
    fileprivate let name: String
    @exclusivity(unchecked) fileprivate var inUse = 0
    /// The number of slots borrowed from `SharedSlots`. The per-host limit is divided evenly among the event loops, and
    /// `SharedSlots` lends out the remainder.
    fileprivate var borrowed = 0
    /// Whether a request for a shared slot is pending.
    fileprivate var isBorrowing = false
    /// Whether the host is in `starved`, waiting because of the total limit.
    fileprivate var isStarved = false
    @exclusivity(unchecked) fileprivate var queue = LinkedList<HTTPTransfer>()

    init(name: String) { self.name = name }

    var waitingCount: Int { queue.count }
  }

  private let loop: EventLoop
  private let maxPerHost: Int
  private let maxTotal: Int
  private let shared: SharedSlots?
  /// The hosts that are below their per-host limit, but are blocked by the total limit.
  @exclusivity(unchecked) private var starved = FIFO<Host>()
  @exclusivity(unchecked) private(set) var inUse = 0

  init(_ configuration: HTTPClientConfiguration, on loop: EventLoop) {
    maxPerHost = configuration.maxConnectionsPerHost
    maxTotal = configuration.maxConnections
    shared = configuration.sharedSlots
    self.loop = loop
  }

  /// Acquires a slot for `transfer`. If this returns false, the transfer is queued, and its `slotWasGranted()` is
  /// called later.
  func acquire(_ host: Host, for transfer: HTTPTransfer) -> Bool {
    if host.queue.isEmpty, hasFreeSlot(host), inUse < maxTotal {
      occupy(host)
      return true
    }
    host.queue.append(transfer)
    enqueue(host)
    return false
  }

  func cancel(_ transfer: HTTPTransfer, at host: Host) { host.queue.remove(transfer) }

  func release(_ host: Host) {
    host.inUse -= 1
    inUse -= 1
    returnBorrowed(host)
    guard !starved.isEmpty else { return serve(host) }
    enqueue(host)
    while inUse < maxTotal, let next = starved.popFirst() {
      next.isStarved = false
      serve(next, atMost: 1)
    }
  }

  private func hasFreeSlot(_ host: Host) -> Bool { host.inUse < maxPerHost + host.borrowed }

  private func occupy(_ host: Host) {
    host.inUse += 1
    inUse += 1
  }

  /// Grants slots to the host's queued transfers, as far as the limits allow.
  private func serve(_ host: Host, atMost limit: Int = .max) {
    var served = 0
    while served < limit, hasFreeSlot(host), inUse < maxTotal, let transfer = host.queue.popFirst() {
      occupy(host)
      served += 1
      transfer.slotWasGranted()
    }
    enqueue(host)
  }

  /// Arranges for a host with queued transfers to be served later. If the per-host limit blocks it, it requests a
  /// shared slot. If the total limit blocks it, it joins `starved`.
  private func enqueue(_ host: Host) {
    guard !host.queue.isEmpty else { return }
    guard hasFreeSlot(host) else { return borrow(for: host) }
    if !exchange(&host.isStarved, with: true) { starved.append(host) }
  }

  private func borrow(for host: Host) {
    guard let shared, !exchange(&host.isBorrowing, with: true) else { return }
    shared.acquire(for: host.name, by: loop) { [self] in
      host.isBorrowing = false
      host.borrowed += 1
      serve(host)
      returnBorrowed(host)
      // A host that is blocked by the total limit could not use another borrowed slot either.
      if !host.isStarved { enqueue(host) }
    }
  }

  /// Returns the host's unused borrowed slots. A host that still has queued transfers must borrow again, which puts it
  /// in line after the other event loops.
  private func returnBorrowed(_ host: Host) {
    while host.borrowed > 0, hasFreeSlot(host) {
      host.borrowed -= 1
      shared?.release(host.name)
    }
  }
}
