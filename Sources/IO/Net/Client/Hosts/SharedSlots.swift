import Clockwork
package import Loop

/// Connection slots that several event loops share. A slot permits one concurrent request to a host.
///
/// The per-host limit is divided evenly among the loops, and this class holds the remainder. For example, a limit of
/// three on two loops gives each loop one slot, and leaves one to share. A shared slot is lent for one request at a
/// time, in FIFO order.
///
/// Guarded by: `loop`; calls from other event loops are forwarded to it.
package final class SharedSlots: @unchecked Sendable {
  private struct Host {
    var lent = 0
    var waiting = FIFO<Borrower>()
  }

  private struct Borrower {
    let loop: EventLoop
    let granted: @Sendable () -> Void
  }

  private let loop: EventLoop
  private let slotsPerHost: Int
  /// The state of each host that currently has a slot on loan.
  private var hosts: [String: Host] = [:]

  /// Divides `limit` among `clients` HTTP clients, one per event loop. Returns the number of slots that each client
  /// owns, and the shared remainder if there is one.
  ///
  /// - Parameter loop: the event loop that manages the remainder.
  package static func divide(_ limit: Int, among clients: Int, on loop: EventLoop) -> (
    perClient: Int, shared: SharedSlots?
  ) {
    let remainder = limit % clients
    return (limit / clients, remainder == 0 ? nil : SharedSlots(remainder, on: loop))
  }

  init(_ slotsPerHost: Int, on loop: EventLoop) {
    self.slotsPerHost = slotsPerHost
    self.loop = loop
  }

  /// Requests a slot for `host`, and calls `granted` on the `borrower` loop once a slot is available. The wait has no
  /// timeout. The borrower must return the slot with `release`.
  func acquire(for host: String, by borrower: EventLoop, granted: @escaping @Sendable () -> Void) {
    loop.execute { [self] in
      if hosts[host, default: Host()].lent < slotsPerHost {
        hosts[host, default: Host()].lent += 1
        borrower.execute(granted)
      } else {
        hosts[host]?.waiting.append(Borrower(loop: borrower, granted: granted))
      }
    }
  }

  func release(_ host: String) {
    loop.execute { [self] in
      if let next = hosts[host]?.waiting.popFirst() { return next.loop.execute(next.granted) }
      hosts[host]?.lent -= 1
      if hosts[host]?.lent == 0 { hosts[host] = nil }
    }
  }

  /// The number of pending requests for a slot. Must be read on `loop`.
  var waitingCount: Int {
    loop.assertCurrent()
    return hosts.values.map(\.waiting.count).reduce(0, +)
  }

  /// The number of hosts that have a slot on loan. Must be read on `loop`.
  var hostCount: Int {
    loop.assertCurrent()
    return hosts.count
  }
}
