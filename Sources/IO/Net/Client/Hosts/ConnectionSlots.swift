import Clockwork
import Loop

/// Bounds a client's requests in flight, per host and in total. Requests to one host are served in order; when the
/// total is the limit, hosts take turns.
///
/// Guarded by: the loop of its client.
final class ConnectionSlots: @unchecked Sendable {
  /// Guarded by: the same loop.
  final class Host: @unchecked Sendable {
    fileprivate let name: String
    @exclusivity(unchecked) fileprivate var inUse = 0
    /// Slots on loan from the pool that all loops share.
    fileprivate var borrowed = 0
    fileprivate var isBorrowing = false
    fileprivate var isStarved = false
    @exclusivity(unchecked) fileprivate var queue = LinkedList<HTTPTransfer>()

    init(name: String) { self.name = name }

    var waitingCount: Int { queue.count }
  }

  private let loop: EventLoop
  private let perHost: Int
  private let total: Int
  private let shared: SharedSlots?
  /// Hosts that are below their own limit, and wait for the total to fall.
  @exclusivity(unchecked) private var starved = FIFO<Host>()
  @exclusivity(unchecked) private(set) var inUse = 0

  init(_ configuration: HTTPClientConfiguration, on loop: EventLoop) {
    (perHost, total) = (configuration.maxConnectionsPerHost, configuration.maxConnections)
    (shared, self.loop) = (configuration.sharedSlots, loop)
  }

  /// If this returns false, the transfer is queued and gets `slotWasGranted()` later.
  func acquire(_ host: Host, for transfer: HTTPTransfer) -> Bool {
    if host.queue.isEmpty, hasFreeSlot(host), inUse < total {
      occupy(host)
      return true
    }
    host.queue.append(transfer)
    wait(host)
    return false
  }

  func cancel(_ transfer: HTTPTransfer, at host: Host) { host.queue.remove(transfer) }

  func release(_ host: Host) {
    host.inUse -= 1
    inUse -= 1
    returnBorrowed(host)
    guard !starved.isEmpty else { return serve(host) }
    wait(host)
    while inUse < total, let next = starved.popFirst() {
      next.isStarved = false
      serve(next, atMost: 1)
    }
  }

  private func hasFreeSlot(_ host: Host) -> Bool { host.inUse < perHost + host.borrowed }

  private func occupy(_ host: Host) {
    host.inUse += 1
    inUse += 1
  }

  private func serve(_ host: Host, atMost limit: Int = .max) {
    var served = 0
    while served < limit, hasFreeSlot(host), inUse < total, let transfer = host.queue.popFirst() {
      occupy(host)
      served += 1
      transfer.slotWasGranted()
    }
    wait(host)
  }

  /// Registers the host for whichever limit holds its queue up.
  private func wait(_ host: Host) {
    guard !host.queue.isEmpty else { return }
    guard hasFreeSlot(host) else { return borrow(for: host) }
    if !exchange(&host.isStarved, with: true) { starved.append(host) }
  }

  private func borrow(for host: Host) {
    guard let shared, !exchange(&host.isBorrowing, with: true) else { return }
    shared.ask(for: host.name, by: loop) { [self] in
      host.isBorrowing = false
      host.borrowed += 1
      serve(host)
      returnBorrowed(host)
      // A starved host could not use another loan either.
      if !host.isStarved { wait(host) }
    }
  }

  /// A host with more waiters borrows again, and so queues after the other loops.
  private func returnBorrowed(_ host: Host) {
    while host.borrowed > 0, hasFreeSlot(host) {
      host.borrowed -= 1
      shared?.giveBack(host.name)
    }
  }
}
