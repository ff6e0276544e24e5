import Clockwork
import HTTP

/// Fuzzes WebSocket framing. The events must not depend on how the input is chunked, must respect the limits, and must
/// survive a round trip. The server's state machine must send only valid frames.
func fuzzWebSocket(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  var tight = WebSocketLimits()
  tight.maxFrameBytes = 8
  tight.maxMessageBytes = 12
  tight.maxMessageFragments = 3
  for role in [WebSocketRole.server, client] {
    for limits in [WebSocketLimits.standard, tight] {
      let whole = readEvents(bytes, .whole, role, limits)
      require(readEvents(bytes, .single, role, limits) == whole, "single bytes say something else")
      require(readEvents(bytes, .uneven, role, limits) == whole, "uneven pieces say something else")
      for event in whole { check(event, limits) }
    }
  }
  checkWriting(readEvents(bytes, .whole, .server, .standard))
  checkMachine(bytes)
  checkText(bytes)
  return 0
}

private let client = WebSocketRole.client(maskingKeys: SplitMix64(seed: 1))

private enum ReadEvent: Equatable {
  case event(WebSocketEvent)
  case failed(WebSocketError)
}

private func readEvents(_ bytes: [UInt8], _ chunking: Chunking, _ role: WebSocketRole, _ limits: WebSocketLimits)
  -> [ReadEvent]
{
  var reader = WebSocketReader(role: role, limits: limits)
  var all: [ReadEvent] = []
  for piece in chunking.chunks(bytes) {
    var offset = 0
    do {
      while let event = try reader.next(in: piece.span, at: &offset) {
        require(offset <= piece.count, "the place left the input")
        all.append(.event(event))
      }
    } catch {
      require(repeatedError(by: &reader) == error, "an error is not thrown again")
      return all + [.failed(error)]
    }
    require(offset == piece.count, "input is left behind")
  }
  return all
}

private func check(_ event: ReadEvent, _ limits: WebSocketLimits) {
  switch event {
  case .event(.text(let bytes)):
    require(bytes.count <= limits.maxMessageBytes, "a message beyond the limit")
    require(String(validating: bytes, as: UTF8.self) != nil, "a text that is not UTF-8")
  case .event(.binary(let bytes)): require(bytes.count <= limits.maxMessageBytes, "a message beyond the limit")
  case .event(.ping(let bytes)), .event(.pong(let bytes)): require(bytes.count <= 125, "a long control frame")
  case .event(.close(let close)): require(close.code?.mayBeSent != false, "a close code that may not be sent")
  case .failed(let error):
    let codes: [WebSocketCloseCode] = [.protocolError, .invalidText, .messageTooBig]
    require(codes.contains(error.code), "an error with the code \(error.code)")
  }
}

private func checkWriting(_ all: [ReadEvent]) {
  let events = all.filter { if case .event = $0 { true } else { false } }
  for key in [nil, 0x0102_0384] as [UInt32?] {
    var bytes: [UInt8] = []
    for case .event(let event) in events {
      switch event {
      case .text(let payload): WebSocketWire.appendText(payload, maskingKey: key, to: &bytes)
      case .binary(let payload): WebSocketWire.appendBinary(payload, maskingKey: key, to: &bytes)
      case .ping(let payload): WebSocketWire.appendPing(payload, maskingKey: key, to: &bytes)
      case .pong(let payload): WebSocketWire.appendPong(payload, maskingKey: key, to: &bytes)
      case .close(let close): WebSocketWire.appendClose(close, maskingKey: key, to: &bytes)
      }
    }
    let role = key == nil ? client : .server
    require(readEvents(bytes, .uneven, role, .standard) == events, "what was written reads otherwise")
  }
}

private func checkMachine(_ bytes: [UInt8]) {
  var machine = WebSocketMachine(role: .server)
  var output: [UInt8] = []
  var ends: Int = 0
  for piece in Chunking.uneven.chunks(bytes) {
    var offset = 0
    while let event = machine.next(in: piece.span, at: &offset, output: &output) {
      guard case .closed = event else { continue }
      ends += 1
      require(!machine.isOpen, "an end that is none")
    }
    require(offset == piece.count, "input is left behind")
  }
  require(ends <= 1, "\(ends) ends of one connection")
  for event in readEvents(output, .whole, client, .standard) {
    if case .failed(let error) = event { fatalError("the machine said what breaks the protocol: \(error)") }
  }
}

/// Sends the input as a text message in three fragments. The reader must accept it exactly if it is valid UTF-8.
private func checkText(_ payload: [UInt8]) {
  guard payload.count < 126 else { return }
  let cuts = [0, payload.count / 3, payload.count / 3 * 2, payload.count]
  var bytes: [UInt8] = []
  for (fragment, head) in [0x01, 0x00, 0x80].enumerated() {
    let part = payload[cuts[fragment]..<cuts[fragment + 1]]
    bytes += [UInt8(head), UInt8(part.count)] + part
  }
  let isText = String(validating: payload, as: UTF8.self) != nil
  let whole = readEvents(bytes, .whole, client, .standard)
  if isText { require(whole == [.event(.text(payload))], "a text is refused") }
  if !isText {
    require(whole.count == 1, "what is no text says more than one thing")
    if case .failed(let error) = whole[0], error.code == .invalidText { return }
    fatalError("what is no text is taken")
  }
}

/// Returns the error that a failed reader throws when it receives more input.
private func repeatedError(by reader: inout WebSocketReader) -> WebSocketError? {
  let more: [UInt8] = [0x41]
  var offset = 0
  do {
    _ = try reader.next(in: more.span, at: &offset)
    return nil
  } catch { return error }
}
