import Swim

/// Fuzzes the decoding of SWIM gossip's TCP streams. The events must not depend on how the input is chunked, and each
/// message must survive a round trip.
func fuzzSwimStreams(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  for readsLabel in [true, false] {
    let whole = decodeEvents(bytes, .whole, readsLabel)
    require(decodeEvents(bytes, .single, readsLabel) == whole, "single bytes say something else")
    require(decodeEvents(bytes, .uneven, readsLabel) == whole, "uneven pieces say something else")
    for case .event(let event) in whole {
      switch event {
      case .label(let label): require((1...255).contains(label.count), "a label of no length")
      case .encrypted(let header, let frame): require(header.count == 5 && frame.count >= 29, "an odd frame")
      case .skipped(let skipped): require(skipped.count > 0, "nobody was left out")
      case .message(let message):
        let again = decodeEvents(message.encoded, .whole, false)
        require(again == [.event(.message(message))], "\(message) reads otherwise once written: \(again)")
      }
    }
  }
  // The decrypted contents of a frame must decode to the same message as an unencrypted stream.
  let inner: DecodeEvent
  do throws(WireError) {
    inner = .event(.message(try StreamDecoder.decode(decrypted: bytes).message))
  } catch {
    inner = .failed(error)
  }
  if case .event = inner {
    require(decodeEvents(bytes, .whole, false).last == inner, "decrypted bytes say something else")
  }
  return 0
}

private enum DecodeEvent: Equatable {
  case event(StreamDecoder.Event)
  case failed(WireError)
}

private func decodeEvents(_ bytes: [UInt8], _ chunking: Chunking, _ readsLabel: Bool) -> [DecodeEvent] {
  var decoder = StreamDecoder(readsLabel: readsLabel)
  var all: [DecodeEvent] = []
  do throws(WireError) {
    for piece in chunking.chunks(bytes) {
      decoder.append(piece)
      while let event = try decoder.next() { all.append(.event(event)) }
    }
  } catch {
    all.append(.failed(error))
  }
  return all
}
