import Clockwork
import Swim
import Testing

@testable import Swim

@Suite("Compression") struct CompressionTests {
  /// The compress messages among the test vectors, without their label header and checksum.
  static let compressed: [(name: String, bytes: [UInt8])] = Vector.readable.compactMap { vector in
    guard let (_, rest) = try? LabelHeader.split(vector.bytes[...]) else { return nil }
    // The message may be wrapped in a checksum message (type 12).
    let inner = rest.first == 12 ? rest.dropFirst(5) : rest
    return inner.first == 9 ? (vector.file, Array(inner)) : nil
  }

  @Test("recompressing a message that memberlist compressed gives identical bytes", arguments: compressed)
  func vectors(_ name: String, _ bytes: [UInt8]) throws {
    var reader = MessagePackReader(bytes, from: 1)
    let plain = try reader.decompressedBody(limit: 1 << 20)
    #expect(Compression.encode(plain) == bytes)
  }

  @Test("there are at least 20 compressed test vectors") func present() { #expect(Self.compressed.count >= 20) }

  @Test("LZW round-trips random input, including input that fills the code table")
  func roundTrip() throws {
    var generator = SplitMix64(seed: 4)
    for count in [1, 2, 3, 255, 256, 257, 3837, 3838, 3839, 3840, 5000, 20_000, 70_000] {
      for letters in [UInt8(0), 1, 3, 255] {
        let bytes = (0..<count).map { _ in UInt8.random(in: 0...letters, using: &generator) }
        #expect(try LZW.decompress(LZW.compress(bytes), limit: count) == bytes, "\(count) bytes up to \(letters)")
      }
    }
    #expect(try LZW.decompress(LZW.compress([]), limit: 0) == [])
  }

  @Test("a message is compressed only if that makes it smaller, and then decodes to the same message")
  func shorten() {
    let short = Message.nack(Nack(sequence: 1)).encoded
    #expect(Compression.compressIfSmaller(short) == short)
    let alive = Message.alive(
      Alive(
        incarnation: 1, node: "n", address: Swim.Address(ipBytes: [127, 0, 0, 1], port: 7946)!,
        meta: [UInt8](repeating: 7, count: 400), versions: .memberlistDefault))
    let compressed = Compression.compressIfSmaller(alive.encoded)
    #expect(compressed.count < alive.encoded.count)
    #expect(Packet.decode(compressed).messages == [alive])
  }
}
