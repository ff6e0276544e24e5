/// Counters of the gossip traffic that this cluster member has sent and received since it started, for `/metrics`.
struct GossipTraffic: Sendable {
  struct Direction: Sendable {
    private(set) var datagrams = 0
    private(set) var bytes = 0
    /// The number of gossip messages in the datagrams. One datagram can carry several.
    private(set) var messages = 0
    // The number of gossip requests over TCP: connections accepted, or requests started (not counting retries).
    var streams = 0

    mutating func record(datagramBytes: Int, messages: Int) {
      datagrams += 1
      bytes += datagramBytes
      self.messages += messages
    }
  }

  var sent = Direction()
  var received = Direction()
  /// The number of datagrams that the local socket failed to send.
  var unsentDatagrams = 0
}
