import HTTP
import Testing

/// Tests each kind of invalid gzip input in isolation.
@Suite struct GzipFlawTests {
  private func cause(_ bytes: [UInt8]) -> GzipError.Cause? { GzipReading(bytes).error?.cause }

  private func flaw(_ write: (inout DeflateWriter) -> Void) -> GzipError.Cause? {
    var writer = DeflateWriter()
    write(&writer)
    // Only zero padding follows, because detecting the error must not depend on the rest of the stream.
    writer.bits(0, 32)
    let cause = cause(writer.bytes)
    #expect(GzipReading(writer.bytes, size: 1).error?.cause == cause)
    return cause
  }

  /// Changes one byte of a valid file and returns the resulting error. A negative offset counts from the end.
  private func changed(_ vector: GzipVector, _ place: Int, _ byte: UInt8) -> GzipError.Cause? {
    var bytes = vector.bytes
    bytes[place < 0 ? bytes.count + place : place] = byte
    return cause(bytes)
  }

  @Test("an invalid gzip header is rejected")
  func headers() {
    #expect(cause(Array("{\"task\":\"echo\"}".utf8)) == .badMagic(isFirst: true))
    #expect(changed(.fixed, 1, 0x8c) == .badMagic(isFirst: true))
    #expect(changed(.fixed, 2, 7) == .unsupportedMethod(7))
    for flag: UInt8 in [0x20, 0x40, 0x80] { #expect(changed(.fixed, 3, flag) == .reservedFlags) }
    #expect(changed(.header, 20, 0x2e) == .headerChecksumMismatch)
    let endless = Array(GzipVector.fixed.bytes[..<3]) + [0x08] + [UInt8](repeating: 0x61, count: 1 << 20)
    #expect(cause(endless) == .headerTooLong)
  }

  @Test("a trailer with the wrong checksum or length is rejected")
  func trailers() {
    #expect(changed(.fixed, -8, 0) == .checksumMismatch && changed(.fixed, -5, 0) == .checksumMismatch)
    #expect(changed(.fixed, -4, 0) == .lengthMismatch && changed(.fixed, -1, 1) == .lengthMismatch)
  }

  @Test("a reserved block type, or a stored block whose LEN and NLEN disagree, is rejected")
  func blocks() {
    #expect(flaw { $0.bits(0b111, 3) } == .data(.invalidBlockType))
    #expect(
      flaw {
        $0.bits(0b001, 3)
        $0.align()
        $0.bits(5, 16)
        $0.bits(5, 16)
      } == .data(.storedLengthMismatch))
  }

  @Test("reserved length and distance symbols are rejected")
  func symbols() {
    // The fixed Huffman codes include the reserved length symbols 286 and 287 and the reserved distance symbols 30 and
    // 31.
    for code in [0b1100_0110, 0b1100_0111] {
      #expect(
        flaw {
          $0.bits(0b011, 3)
          $0.code((code, 8))
        } == .data(.invalidSymbol))
    }
    for distance in [30, 31] {
      #expect(
        flaw {
          $0.bits(0b011, 3)
          $0.code((1, 7))
          $0.code((distance, 5))
        } == .data(.invalidSymbol))
    }
  }

  @Test("a back-reference to before the start of the member is rejected, even if another member precedes it")
  func distances() {
    func copy(_ writer: inout DeflateWriter) {
      writer.bits(0b011, 3)
      writer.code((0x30 + 65, 8))
      writer.code((1, 7))
      writer.code((1, 5))
    }
    #expect(flaw(copy) == .data(.distanceTooFarBack))
    var second = DeflateWriter()
    copy(&second)
    second.bits(0, 32)
    #expect(cause(GzipVector.fixed.bytes + second.bytes) == .data(.distanceTooFarBack))
  }

  @Test("a dynamic block header that declares too many codes is rejected")
  func counts() {
    for (literals, distances) in [(30, 0), (31, 0), (0, 30), (0, 31)] {
      #expect(
        flaw {
          $0.bits(0b101, 3)
          $0.bits(literals, 5)
          $0.bits(distances, 5)
          $0.bits(15, 4)
        } == .data(.tooManyCodes))
    }
  }

  @Test("over-subscribed and incomplete Huffman codes are rejected, except for a single one-bit code")
  func codes() {
    func literals(_ lengths: [Int: Int]) -> [Int] { (0..<257).map { lengths[$0] ?? 0 } }
    func head(_ lengths: [Int: Int], _ distances: [Int]) -> GzipError.Cause? {
      flaw {
        $0.dynamicHead(literals: literals(lengths), distances: distances)
        // Write the end-of-block symbol.
        $0.code(DeflateWriter.codes(literals(lengths))[256])
      }
    }
    #expect(head([65: 1, 66: 1, 256: 1], [0]) == .data(.badCode))
    #expect(head([65: 2, 256: 2], [0]) == .data(.badCode))
    #expect(head([65: 1, 256: 1], [1, 1, 1]) == .data(.badCode))
    #expect(head([65: 1, 256: 1], [2, 2]) == .data(.badCode))
    #expect(head([65: 1, 66: 1], [0]) == .data(.missingEndOfBlock))
    // These blocks are valid, so the only error is the incomplete trailer.
    for distances in [[0], [1], [1, 1]] { #expect(head([65: 1, 256: 1], distances) == .truncated) }
    #expect(head([256: 1], [0]) == .truncated)
  }

  @Test("a code length repeat that has no previous length, or overruns the table, is rejected")
  func repeats() {
    /// Writes a block header whose code length alphabet has only the symbols 16 and 18, with one bit each, then calls
    /// `write`. Returns the resulting error.
    func head(_ write: (inout DeflateWriter) -> Void) -> GzipError.Cause? {
      flaw {
        $0.bits(0b101, 3)
        $0.bits(0, 10)
        $0.bits(0, 4)
        for length in [1, 0, 1, 0] { $0.bits(length, 3) }
        write(&$0)
      }
    }
    #expect(head { $0.bits(0, 1) } == .data(.badRepeat))
    #expect(
      head { writer in
        for _ in 0..<2 {
          writer.bits(1, 1)
          writer.bits(127, 7)
        }
      } == .data(.badRepeat))
  }
}
