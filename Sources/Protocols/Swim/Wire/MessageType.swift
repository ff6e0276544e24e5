/// The message type, which is the first byte of every message. The raw values are memberlist's.
enum MessageType: UInt8 {
  case ping = 0
  case indirectPing = 1
  case ack = 2
  case suspect = 3
  case alive = 4
  case dead = 5
  case pushPull = 6
  /// Several messages bundled in one datagram.
  case compound = 7
  /// An application-defined payload.
  case user = 8
  /// A wrapper around one compressed message.
  case compress = 9
  /// A wrapper around one encrypted message on a TCP stream.
  case encrypt = 10
  case nack = 11
  /// A wrapper that adds a CRC-32 to a datagram.
  case checksum = 12
  case error = 13
  /// A header with the label that identifies the cluster (see `LabelHeader`).
  case label = 244
}
