import Checksum

/// The codec for the plaintext of one UDP datagram: messages, optionally wrapped in checksum, compression and compound
/// layers.
///
/// A compound message bundles several messages, which are called its parts. It consists of a type byte, a one-byte part
/// count, a big-endian 16-bit length for each part, and then the parts.
package enum Packet {
  /// The result of decoding a datagram. A corrupt part of a compound message does not invalidate the other parts.
  package struct Contents: Sendable, Equatable {
    package var messages: [Message] = []
    package var errors: [WireError] = []
  }

  /// The size of a compound message's header: the type byte and the part count.
  package static let compoundHeaderBytes = 2
  /// The size of the length field of each part of a compound message.
  package static let partLengthBytes = 2

  /// Encodes one message on its own, or several as a compound message. `messages` must hold 1 to
  /// `Swim.Limits.maxCompoundParts` messages.
  package static func encode(_ messages: [Message]) -> [UInt8] {
    if messages.count == 1 { return messages[0].encoded }
    precondition(
      1...Swim.Limits.maxCompoundParts ~= messages.count,
      "\(messages.count) messages in one packet; a compound holds 127")
    let parts = messages.map(\.encoded)
    var bytes = [MessageType.compound.rawValue, UInt8(parts.count)]
    for part in parts {
      precondition(1...Int(UInt16.max) ~= part.count, "a part of \(part.count) bytes has no length in a compound")
      bytes.append(UInt8(part.count >> 8))
      bytes.append(UInt8(part.count & 0xff))
    }
    for part in parts { bytes += part }
    return bytes
  }

  /// Encodes the messages. If the encoding exceeds `limit` bytes, compresses it, unless that would not make it smaller.
  /// The result may still exceed `limit`.
  package static func encode(_ messages: [Message], within limit: Int) -> [UInt8] {
    let bytes = encode(messages)
    return bytes.count > limit ? Compression.compressIfSmaller(bytes) : bytes
  }

  /// Decodes a datagram into its messages, in order, and the errors for the parts that could not be decoded.
  package static func decode(_ bytes: [UInt8]) -> Contents {
    var decoder = PacketDecoder()
    decoder.decodeDatagram(bytes)
    return decoder.contents
  }
}

private struct PacketDecoder {
  var contents = Packet.Contents()
  /// The number of bytes that decompression may still produce. All parts of the datagram share this budget, so that
  /// nesting cannot multiply it.
  private var decompressionBudget = Swim.Limits.maxDecompressedPacketBytes

  init() {}

  mutating func decodeDatagram(_ bytes: [UInt8]) {
    guard bytes.count <= Swim.Limits.maxIncomingPacketBytes else { return recordError(.tooLarge, at: 0) }
    guard bytes.first == MessageType.checksum.rawValue else { return decode(bytes, 0, bytes.count, depth: 0) }
    // The checksum layer is the type byte, a 4-byte big-endian CRC-32 of the message, and the message.
    guard bytes.count > 5 else { return recordError(.truncated, at: bytes.count) }
    let expectedChecksum = bytes[1..<5].reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
    guard bytes[5...].withUnsafeBytes({ checksum_crc32(0, $0.baseAddress, $0.count) }) == expectedChecksum else {
      return recordError(.badChecksum, at: 1)
    }
    decode(bytes, 5, bytes.count, depth: 0)
  }

  private mutating func decode(_ bytes: [UInt8], _ start: Int, _ end: Int, depth: Int) {
    guard start < end else { return recordError(.empty, at: start) }
    guard depth <= Swim.Limits.maxNestingDepth else { return recordError(.tooDeep, at: start) }
    guard let type = MessageType(rawValue: bytes[start]) else {
      return recordError(.unknownType(bytes[start]), at: start)
    }
    var reader = MessagePackReader(bytes, from: start + 1, to: end)
    do throws(WireError) {
      switch type {
      case .ping: contents.messages.append(.ping(try reader.ping()))
      case .indirectPing: contents.messages.append(.indirectPing(try reader.indirectPing()))
      case .ack: contents.messages.append(.ack(try reader.ack()))
      case .nack: contents.messages.append(.nack(try reader.nack()))
      case .suspect: contents.messages.append(.suspect(try reader.accusation()))
      case .alive: contents.messages.append(.alive(try reader.alive()))
      case .dead: contents.messages.append(.dead(try reader.accusation()))
      case .user: contents.messages.append(.user(Array(bytes[start + 1..<end])))
      case .compound: decodeParts(bytes, start + 1, end, depth: depth + 1)
      case .compress:
        let limit = decompressionBudget
        // Zero the budget first, so that it stays at zero if decompression throws. A failed decompression does not
        // report how many bytes it produced, so it is charged the whole budget.
        decompressionBudget = 0
        guard limit > 0 else { throw WireError(.tooLarge, at: start) }
        let decompressed = try reader.decompressedBody(limit: limit)
        decompressionBudget = max(0, limit - max(decompressed.count, Swim.Limits.minDecompressedPartCost))
        decode(decompressed, 0, decompressed.count, depth: depth + 1)
      case .pushPull, .encrypt, .checksum, .error, .label: recordError(.misplacedType(bytes[start]), at: start)
      }
    } catch {
      contents.errors.append(error)
    }
  }

  /// Decodes the parts of a compound message. If the table of lengths is truncated, no part is decoded. If a part runs
  /// past the end, it and all later parts are dropped.
  private mutating func decodeParts(_ bytes: [UInt8], _ start: Int, _ end: Int, depth: Int) {
    guard start < end else { return recordError(.truncated, at: end) }
    let count = Int(bytes[start])
    guard count > 0 else { return recordError(.empty, at: start) }
    var offset = start + 1 + 2 * count
    guard offset <= end else { return recordError(.truncated, at: end) }
    for part in 0..<count {
      let entry = start + 1 + 2 * part
      let length = Int(bytes[entry]) << 8 | Int(bytes[entry + 1])
      guard offset + length <= end else { return recordError(.truncated, at: end) }
      if length == 0 {
        recordError(.emptyPart, at: offset)
      } else {
        decode(bytes, offset, offset + length, depth: depth)
      }
      offset += length
    }
  }

  private mutating func recordError(_ code: WireError.Code, at offset: Int) {
    contents.errors.append(WireError(code, at: offset))
  }
}
