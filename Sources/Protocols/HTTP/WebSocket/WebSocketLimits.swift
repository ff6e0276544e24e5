/// The size limits for incoming WebSocket data. If the peer exceeds a limit, the connection is closed with code 1009
/// (Message Too Big).
package struct WebSocketLimits: Sendable, Equatable {
  /// The maximum payload length of one data frame, in bytes.
  package var maxFrameBytes = 2 << 20
  /// The maximum size of a reassembled message, in bytes. Clients submit tasks to the server in messages, so the
  /// default leaves space for the largest allowed task.
  package var maxMessageBytes = 2 << 20
  /// The maximum number of frames per message. Without this limit, a peer could use up CPU time with endless empty
  /// frames, which never reach `maxMessageBytes`.
  package var maxMessageFragments = 4096

  package init() {}

  package static let standard = WebSocketLimits()
}
