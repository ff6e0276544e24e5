import Clockwork
package import Loop

/// The remainder of a per-host limit that several loops have divided evenly, lent for one request at a time in FIFO
/// order. A limit of three for two loops is one slot for each and one that they share.
///
/// Guarded by: its loop; other loops send messages there.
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
  private let perHost: Int
  /// Only hosts with a slot on loan.
  private var hosts: [String: Host] = [:]

  /// Divides `limit` among `clients`: the slots that each owns, and the remainder if there is one.
  ///
  /// - Parameter loop: manages the remainder.
  package static func divide(_ limit: Int, among clients: Int, on loop: EventLoop) -> (own: Int, shared: SharedSlots?) {
    let rest = limit % clients
    return (limit / clients, rest == 0 ? nil : SharedSlots(rest, on: loop))
  }

  init(_ perHost: Int, on loop: EventLoop) { (self.perHost, self.loop) = (perHost, loop) }

  /// Calls `granted` on `borrower`'s loop once, however long that takes; the borrower must give the slot back.
  func ask(for host: String, by borrower: EventLoop, granted: @escaping @Sendable () -> Void) {
    loop.execute { [self] in
      if hosts[host, default: Host()].lent < perHost {
        hosts[host, default: Host()].lent += 1
        borrower.execute(granted)
      } else {
        hosts[host]?.waiting.append(Borrower(loop: borrower, granted: granted))
      }
    }
  }

  func giveBack(_ host: String) {
    loop.execute { [self] in
      if let next = hosts[host]?.waiting.popFirst() { return next.loop.execute(next.granted) }
      hosts[host]?.lent -= 1
      if hosts[host]?.lent == 0 { hosts[host] = nil }
    }
  }

  /// Pending requests for a slot. Call it on its loop.
  var waitingCount: Int {
    loop.assertCurrent()
    return hosts.values.map(\.waiting.count).reduce(0, +)
  }

  /// Hosts with a slot on loan. Call it on its loop.
  var hostCount: Int {
    loop.assertCurrent()
    return hosts.count
  }
}
