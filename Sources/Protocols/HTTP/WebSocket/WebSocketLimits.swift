/// The size limits for incoming WebSocket data. Exceeding one fails the connection with close code 1009.
package struct WebSocketLimits: Sendable, Equatable {
  /// The maximum payload length of one data frame, in bytes.
  package var maxFrameBytes = 2 << 20
  /// The maximum size of a reassembled message, in bytes. The default is large enough for a message that submits a task
  /// of the maximum size.
  package var maxMessageBytes = 2 << 20
  /// The maximum number of frames per message. Without it, endless empty fragments would use CPU time and never reach
  /// the byte limit.
  package var maxMessageFragments = 4096

  package init() {}

  package static let standard = WebSocketLimits()
}
