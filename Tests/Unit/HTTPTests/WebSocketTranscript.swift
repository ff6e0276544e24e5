import Clockwork

@testable import HTTP

/// An event or error from a `WebSocketReader`, in a form that tests can compare.
enum Received: Equatable {
  case event(WebSocketEvent)
  case failed(WebSocketCloseCode)
  /// The reader broke its contract: it left input unconsumed, or did not throw the same error on the next call.
  case confused
}

func readFrames(
  _ bytes: [UInt8], _ pieces: Pieces = .whole, role: WebSocketRole = .server, limits: WebSocketLimits = .standard
) -> [Received] {
  var reader = WebSocketReader(role: role, limits: limits)
  var received: [Received] = []
  for piece in pieces.cut(bytes) {
    var place = 0
    do {
      while let event = try reader.next(in: piece.span, at: &place) { received.append(.event(event)) }
    } catch {
      do {
        _ = try reader.next(in: piece.span, at: &place)
        return received + [.confused]
      } catch let again {
        return received + [again == error ? .failed(error.code) : .confused]
      }
    }
    if place != piece.count { return received + [.confused] }
  }
  return received
}

let clientRole = WebSocketRole.client(maskingKeys: SplitMix64(seed: 7))

/// Returns a serialized frame, by default masked like a client's.
func frame(
  _ opcode: WebSocketFrameHeader.Opcode, _ payload: [UInt8] = [], isFinal: Bool = true, key: UInt32? = 0x3706_fa21
) -> [UInt8] {
  var bytes: [UInt8] = []
  WebSocketWire.append(opcode, isFinal: isFinal, payload, maskingKey: key, to: &bytes)
  return bytes
}

func frame(_ opcode: WebSocketFrameHeader.Opcode, _ text: String, isFinal: Bool = true) -> [UInt8] {
  frame(opcode, Array(text.utf8), isFinal: isFinal)
}

func text(_ text: String) -> Received { .event(.text(Array(text.utf8))) }
