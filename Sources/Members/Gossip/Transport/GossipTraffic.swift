/// Counters of the gossip traffic that this member has sent and received since it started.
struct GossipTraffic: Sendable {
  struct Direction: Sendable {
    private(set) var datagrams = 0
    private(set) var bytes = 0
    /// The number of messages carried in packets. One packet can carry several.
    private(set) var messages = 0
    var streams = 0

    mutating func record(datagramBytes: Int, messages: Int) {
      datagrams += 1
      bytes += datagramBytes
      self.messages += messages
    }
  }

  var sent = Direction()
  var received = Direction()
  /// The number of packets whose send failed locally.
  var unsentDatagrams = 0
}
