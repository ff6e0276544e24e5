/// A protocol message that members exchange over TCP. Each stream carries one request and at most one response.
package enum StreamMessage: Hashable, Sendable {
  case ping(Ping)
  case ack(Ack)
  case pushPull(PushPull)
  /// An application-defined payload.
  case user([UInt8])
  /// A human-readable error message, sent as the response when the request could not be read.
  case error(String)

  /// The message in memberlist's wire format, uncompressed. If encryption is on, the caller wraps it in an
  /// `EncryptionFrame`.
  package var encoded: [UInt8] {
    var writer = MessagePackWriter()
    switch self {
    case .ping(let ping):
      writer.bytes.append(MessageType.ping.rawValue)
      ping.write(to: &writer)
    case .ack(let ack):
      writer.bytes.append(MessageType.ack.rawValue)
      ack.write(to: &writer)
    case .pushPull(let pushPull):
      writer.bytes.append(MessageType.pushPull.rawValue)
      pushPull.write(to: &writer)
    case .user(let payload):
      writer.bytes.append(MessageType.user.rawValue)
      writer.mapHeader(1)
      writer.key("UserMsgLen")
      writer.unsigned(UInt64(payload.count))
      writer.bytes += payload
    case .error(let text):
      writer.bytes.append(MessageType.error.rawValue)
      writer.mapHeader(1)
      writer.key("Error")
      writer.raw(text.utf8)
    }
    return writer.bytes
  }
}

extension PushPull {
  fileprivate func write(to writer: inout MessagePackWriter) {
    writer.mapHeader(3)
    writer.key("Join")
    writer.bool(isJoin)
    writer.key("Nodes")
    writer.unsigned(UInt64(states.count))
    writer.key("UserStateLen")
    writer.unsigned(UInt64(userState.count))
    // 96 bytes is an estimate of the encoded size of one member state.
    writer.bytes.reserveCapacity(writer.bytes.count + 96 * states.count + userState.count)
    for state in states { state.write(to: &writer) }
    writer.bytes += userState
  }
}
