import Clockwork
import Loop

/// Limits an `HTTPClient`'s requests in flight, per host and in total. Each request (an `HTTPTransfer`) holds one slot,
/// which is one unit of both limits and not an actual connection. Requests to the same host get slots in FIFO order.
/// When the total limit is reached, hosts are served round-robin.
///
/// Guarded by: the client's event loop.
final class ConnectionSlots: @unchecked Sendable {
  /// The slot counts and the wait queue of one host.
  ///
  /// Guarded by: the client's event loop.
  final class Host: @unchecked Sendable {
    fileprivate let name: String
    @exclusivity(unchecked) fileprivate var inUse = 0
    /// The number of slots borrowed from `SharedSlots`, in addition to this loop's own `maxPerHost`. The process's
    /// per-host limit is divided evenly among the event loops, and `SharedSlots` lends out the remainder of that
    /// division.
    fileprivate var borrowed = 0
    /// Whether a request for a shared slot is pending.
    fileprivate var isBorrowing = false
    /// Whether the host is in the `starved` queue below, waiting because of the total limit.
    fileprivate var isStarved = false
    @exclusivity(unchecked) fileprivate var queue = LinkedList<HTTPTransfer>()

    init(name: String) { self.name = name }

    var waitingCount: Int { queue.count }
  }

  private let loop: EventLoop
  private let maxPerHost: Int
  private let maxTotal: Int
  private let shared: SharedSlots?
  /// The hosts that have queued transfers and are below their per-host limit, but are blocked by the total limit.
  @exclusivity(unchecked) private var starved = FIFO<Host>()
  @exclusivity(unchecked) private(set) var inUse = 0

  init(_ configuration: HTTPClientConfiguration, on loop: EventLoop) {
    maxPerHost = configuration.maxConnectionsPerHost
    maxTotal = configuration.maxConnections
    shared = configuration.sharedSlots
    self.loop = loop
  }

  /// Acquires a slot for `transfer` and returns true if one is available now. If none is, queues the transfer and
  /// returns false; the transfer's `slotWasGranted()` is called once it has a slot.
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

  /// Grants slots to at most `limit` of the host's queued transfers, as far as the per-host and total limits allow. If
  /// transfers remain queued, arranges for them to be served later.
  private func serve(_ host: Host, atMost limit: Int = .max) {
    var served = 0
    while served < limit, hasFreeSlot(host), inUse < maxTotal, let transfer = host.queue.popFirst() {
      occupy(host)
      served += 1
      transfer.slotWasGranted()
    }
    enqueue(host)
  }

  /// Arranges for a host with queued transfers to be served later. A host at its per-host limit requests a shared slot,
  /// if the client has `SharedSlots`. A host below that limit is added to `starved`.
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
      // If transfers are still queued, another slot is borrowed. A starved host is skipped, because the total limit
      // would keep it from using that slot.
      if !host.isStarved { enqueue(host) }
    }
  }

  /// Gives the host's unused borrowed slots back to `SharedSlots`, even if the host has queued transfers. The host must
  /// then borrow again, so that event loops that are already waiting get their turn first.
  private func returnBorrowed(_ host: Host) {
    while host.borrowed > 0, hasFreeSlot(host) {
      host.borrowed -= 1
      shared?.release(host.name)
    }
  }
}
