/// An incremental parser for WebSocket frames (RFC 6455, section 5) that reassembles fragmented messages.
///
///     var offset = 0
///     while let event = try reader.next(in: received.span, at: &offset) { … }
///     // All of `received` is consumed. The next chunk starts at offset 0 again.
///
/// Events and errors do not depend on how the input is split into chunks. Each is reported as soon as enough bytes have
/// arrived to determine it. After an error, every call to `next` throws that error again. After the `close` event,
/// `next` discards all further input and returns nil (section 5.5.1). No extensions are supported, so frames with
/// reserved bits set are rejected.
package struct WebSocketReader: Sendable {
  private enum State: Sendable {
    case header(WebSocketFrameHeaderReader)
    case payload(WebSocketFrameHeader, consumed: Int)
    case closed
    case failed(WebSocketError)
  }

  /// A message whose final fragment has not been completely received.
  private struct PartialMessage: Sendable {
    let isText: Bool
    var fragments = 0
    var validator = UTF8Validator()
  }

  private var state = State.header(WebSocketFrameHeaderReader())
  private let limits: WebSocketLimits
  private let expectsMask: Bool
  private var partial: PartialMessage?
  /// The unmasked payload of the current message. It grows as data arrives and is never preallocated from the length in
  /// a frame header, which the peer controls.
  private var message: [UInt8] = []
  /// The payload of the current control frame. It has its own buffer because control frames may arrive between the
  /// fragments of a message.
  private var controlPayload: [UInt8] = []

  /// - Parameter role: the role of this endpoint. A server expects masked frames and a client unmasked ones.
  package init(role: WebSocketRole, limits: WebSocketLimits = .standard) {
    self.limits = limits
    expectsMask = role.expectsMaskedFrames
  }

  /// The number of bytes buffered for an incomplete message, or nil if no message is in progress.
  package var partialMessageBytes: Int? { partial == nil ? nil : message.count }

  /// Whether the next byte starts a new frame.
  var isBetweenFrames: Bool { if case .header(let reader) = state { reader.isAtStart } else { false } }

  /// Returns the next event, or nil if all input is consumed and more is needed.
  package mutating func next(in span: Span<UInt8>, at offset: inout Int) throws(WebSocketError) -> WebSocketEvent? {
    do {
      return try step(span, &offset)
    } catch {
      state = .failed(error)
      partial = nil
      message = []
      controlPayload = []
      throw error
    }
  }

  private mutating func step(_ span: Span<UInt8>, _ offset: inout Int) throws(WebSocketError) -> WebSocketEvent? {
    while true {
      switch state {
      case .header(var reader):
        let rules = WebSocketFrameHeaderReader.Rules(
          isMasked: expectsMask, isInMessage: partial != nil, receivedMessageBytes: message.count, limits: limits)
        guard let frame = try reader.next(span, &offset, rules) else {
          state = .header(reader)
          return nil
        }
        try beginFrame(frame)
        state = .payload(frame, consumed: 0)
      case .payload(let frame, let consumed):
        let count = min(frame.length - consumed, span.count - offset)
        try appendPayload(span.extracting(offset..<offset + count), of: frame, from: consumed)
        offset += count
        guard consumed + count == frame.length else {
          state = .payload(frame, consumed: consumed + count)
          return nil
        }
        state = .header(WebSocketFrameHeaderReader())
        if let event = try endFrame(frame) { return event }
      case .closed:
        offset = span.count
        return nil
      case .failed(let error): throw error
      }
    }
  }

  private mutating func beginFrame(_ frame: WebSocketFrameHeader) throws(WebSocketError) {
    guard !frame.opcode.isControl else { return controlPayload.removeAll(keepingCapacity: true) }
    var message = partial ?? PartialMessage(isText: frame.opcode == .text)
    message.fragments += 1
    guard message.fragments <= limits.maxMessageFragments else {
      throw .tooBig("a message has more than \(limits.maxMessageFragments) fragments")
    }
    partial = message
  }

  private mutating func appendPayload(_ bytes: Span<UInt8>, of frame: WebSocketFrameHeader, from consumed: Int)
    throws(WebSocketError)
  {
    guard !bytes.isEmpty else { return }
    if frame.opcode.isControl {
      bytes.withUnsafeBufferPointer { controlPayload.append(contentsOf: $0) }
      return WebSocketMask.apply(frame.maskingKey, to: &controlPayload, from: consumed, payloadStart: 0)
    }
    let start = message.count
    bytes.withUnsafeBufferPointer { message.append(contentsOf: $0) }
    WebSocketMask.apply(frame.maskingKey, to: &message, from: start, payloadStart: start - consumed)
    guard var validator = partial?.validator, partial?.isText == true else { return }
    guard validator.validate(message.span.extracting(start..<message.count)) else { throw .notUTF8 }
    partial?.validator = validator
  }

  private mutating func endFrame(_ frame: WebSocketFrameHeader) throws(WebSocketError) -> WebSocketEvent? {
    switch frame.opcode {
    case .ping: return .ping(controlPayload)
    case .pong: return .pong(controlPayload)
    case .close:
      let close = try WebSocketClose(payload: controlPayload)
      state = .closed
      partial = nil
      message = []
      return .close(close)
    case .continuation, .text, .binary:
      guard frame.isFinal, let ended = partial else { return nil }
      partial = nil
      guard ended.isText else { return .binary(takeMessage()) }
      guard ended.validator.isAtBoundary else { throw .notUTF8 }
      return .text(takeMessage())
    }
  }

  private mutating func takeMessage() -> [UInt8] {
    let taken = message
    message = []
    return taken
  }
}
