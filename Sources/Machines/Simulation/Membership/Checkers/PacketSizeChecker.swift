import Swim

/// Checks that every gossip datagram has at most 1,400 bytes, contains no more messages than older versions can read,
/// and decodes to the messages that were encoded.
struct PacketSizeChecker {
  private(set) var failures: [Finding] = []

  /// The size limit that peers and networks rely on. It is deliberately independent of the configuration.
  private static let maxBytes = 1400

  mutating func sent(_ messages: [Message], as bytes: [UInt8], by name: String) {
    if bytes.count > Self.maxBytes { fail("\(name) sent \(bytes.count) bytes, \(Self.maxBytes) are allowed") }
    if messages.count > Swim.Limits.maxCompoundParts { fail("\(name) sent \(messages.count) parts in one packet") }
    let contents = Packet.decode(bytes)
    if contents.messages != messages || !contents.errors.isEmpty {
      fail("\(name) sent a packet that does not decode to its messages: \(messages)")
    }
  }

  private mutating func fail(_ text: String) { failures.append(Finding(checker: "packet size", text: text)) }
}
