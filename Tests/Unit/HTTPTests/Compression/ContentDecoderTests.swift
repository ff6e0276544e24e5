import Clockwork
import HTTP
import Testing

@Suite struct ContentDecoderTests {
  private static let bodies: [(coding: String, bytes: [UInt8], text: [UInt8])] = [
    ("gzip", GzipVector.dynamic.bytes, GzipVector.dynamic.text),
    (
      "gzip", GzipVector.header.bytes + GzipVector.empty.bytes + GzipVector.fixed.bytes,
      GzipVector.header.text + GzipVector.fixed.text
    ),
    ("deflate", ContentVector.zlib, ContentVector.text), ("deflate", ContentVector.bare, ContentVector.text),
    ("deflate, gzip", ContentVector.twice, ContentVector.text), ("gzip", ContentVector.text, ContentVector.text),
    ("deflate", ContentVector.text, ContentVector.text), ("gzip, gzip", GzipVector.zeros.bytes, GzipVector.zeros.text),
  ]

  @Test(
    "a body decodes to the same output however it is split, and whether or not the consumer pauses",
    arguments: bodies.indices)
  func pieces(_ number: Int) {
    let body = Self.bodies[number]
    var dice = SplitMix64(seed: UInt64(number))
    #expect(ContentReading(body.bytes, body.coding).text == body.text)
    for sizes in [[1], [2], [3, 1], [40]]
      + (0..<8).map({ _ in (0..<5).map { _ in Int.random(in: 1...90, using: &dice) } })
    {
      let reading = ContentReading(body.bytes, body.coding, sizes: sizes, pauses: sizes[0] % 2 == 0)
      #expect(reading.text == body.text && reading.error == nil, "\(sizes)")
    }
  }

  @Test("random DEFLATE streams decompress correctly with decoders reused from a pool", arguments: 0..<8)
  func random(_ part: UInt64) {
    let pool = ContentDecoderPool()
    for seed in part * 6..<part * 6 + 6 {
      let made = RandomDeflate(seed: seed)
      let sizes = [[Int.max], [1], [29, 3, 1]][Int(seed % 3)]
      let reading = ContentReading(made.gzip, sizes: sizes, pool: pool)
      #expect(reading.error == nil && reading.text == made.text, "seed \(seed)")
      let bare = ContentReading(RandomDeflate(seed: seed, behind: []).bare, "deflate", sizes: sizes, pool: pool)
      #expect(bare.error == nil && bare.text == made.text, "seed \(seed), without a wrapping")
    }
  }

  @Test("a mislabeled body is decoded according to its actual format")
  func mislabelled() {
    let zlib = ContentVector.zlib
    let gzip = GzipVector.fixed
    #expect(ContentReading(zlib, "gzip").text == ContentVector.text)
    #expect(ContentReading(gzip.bytes, "deflate").text == gzip.text)
    // The body is compressed once, but `Content-Encoding` lists two codings.
    #expect(ContentReading(gzip.bytes, "gzip, gzip").text == gzip.text)
    #expect(ContentReading(gzip.bytes, "gzip, deflate").text == gzip.text)
    let image: [UInt8] = [0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a, 0]
    #expect(ContentReading(image, "gzip") == ContentReading(image, "identity"))
  }

  @Test(
    "uncompressed text that is labeled as compressed is passed through, however short it is",
    arguments: [
      "x", "x^2 + y^2", "{}", "{\"a\":[1,2,3]}", "<!DOCTYPE html>\r\n<title>ü</title>", "\u{feff}[]", "8", "ok\n",
    ])
  func plain(_ page: String) {
    for coding in ["gzip", "deflate", "gzip, gzip", "gzip, deflate"] {
      for sizes in [[Int.max], [1]] {
        let reading = ContentReading(Array(page.utf8), coding, sizes: sizes)
        #expect(reading.text == Array(page.utf8) && reading.error == nil, "\(coding), \(sizes)")
      }
    }
  }

  @Test("an empty body decodes to empty output without an error")
  func empty() {
    for coding in ["gzip", "deflate", "gzip, gzip"] {
      #expect(ContentReading([], coding) == ContentReading([], "identity"), "\(coding)")
    }
    #expect(ContentReading(GzipVector.empty.bytes).error == nil)
  }

  @Test(
    "trailing garbage after a complete stream is ignored",
    arguments: ["\r\n", "\0", "\0\0\0\0\0\0\0\0\0\0\0\0", "rest", "\u{1f}", "\u{1f}x"])
  func trailing(_ tail: String) {
    for (coding, bytes, text) in Self.bodies[..<5] {
      for sizes in [[Int.max], [1]] {
        let reading = ContentReading(bytes + Array(tail.utf8), coding, sizes: sizes)
        #expect(reading.text == text && reading.error == nil, "\(coding), \(sizes)")
      }
    }
  }

  @Test("a gzip member after zero padding is also decoded")
  func padded() {
    let bytes = GzipVector.fixed.bytes + [UInt8](repeating: 0, count: 700) + GzipVector.header.bytes
    for sizes in [[Int.max], [1]] {
      #expect(ContentReading(bytes, sizes: sizes).text == GzipVector.fixed.text + GzipVector.header.text)
    }
  }

  @Test("a truncated body is an error that gives the offset, unless only the gzip trailer is incomplete")
  func torn() throws {
    let vector = GzipVector.dynamic
    for count in 1..<vector.bytes.count {
      let reading = ContentReading(Array(vector.bytes[..<count]))
      if count >= vector.bytes.count - 8 {
        #expect(reading.text == vector.text && reading.error == nil, "\(count) bytes")
      } else {
        let error = try #require(reading.error, "\(count) bytes")
        #expect(error.isTruncated && error.underlying.offset == count && error.outputByteCount == reading.text.count)
        #expect(vector.text.starts(with: reading.text) && "\(error)".contains("at byte \(count)"))
      }
    }
    for bytes in [ContentVector.zlib, ContentVector.bare] {
      #expect(ContentReading(Array(bytes[..<(bytes.count / 2)]), "deflate").error?.isTruncated == true)
    }
    let second = ContentReading(vector.bytes + vector.bytes[..<50])
    #expect(second.error?.isTruncated == true && second.text.starts(with: vector.text))
  }

  @Test("a body that ends after a sync flush is complete, unless it is close-delimited")
  func flushed() {
    var writer = DeflateWriter()
    writer.stored("all of it".utf8, isLast: false)
    #expect(ContentReading(writer.bytes).error?.isTruncated == true)
    writer.stored([], isLast: false)
    for sizes in [[Int.max], [1]] {
      #expect(ContentReading(writer.bytes, sizes: sizes) == ContentReading(Array("all of it".utf8), "identity"))
      #expect(ContentReading(writer.bytes, sizes: sizes, endsWithConnection: true).error?.isTruncated == true)
    }
  }

  @Test("a checksum or length mismatch is an error, reported after the output has been delivered")
  func checksums() {
    func cause(_ bytes: [UInt8], _ coding: String, _ place: Int) -> GzipError.Cause? {
      var bytes = bytes
      bytes[bytes.count - place] ^= 1
      let reading = ContentReading(bytes, coding)
      #expect(reading.error?.outputByteCount == reading.text.count && !reading.text.isEmpty)
      return reading.error?.underlying.cause
    }
    #expect(
      cause(GzipVector.fixed.bytes, "gzip", 8) == .checksumMismatch
        && cause(GzipVector.fixed.bytes, "gzip", 1) == .lengthMismatch)
    #expect(cause(ContentVector.zlib, "deflate", 1) == .checksumMismatch)
    // The bytes that are present of a truncated checksum are still verified.
    #expect(cause(GzipVector.fixed.bytes.dropLast(6), "gzip", 1) == .checksumMismatch)
  }

  @Test("output comes in chunks of at most 64 KiB, and decoding pauses when the consumer asks")
  func bounded() throws {
    guard case .compressed(let layers) = ResponseCoding(["Content-Encoding": "gzip"]) else { return }
    let decoder = ContentDecoder(layers)
    var largest = 0
    var calls = 0
    func take(_ piece: UnsafeRawBufferPointer) -> Bool {
      largest = max(largest, piece.count)
      calls = calls + 1
      return false
    }
    let bytes = GzipVector.zeros.bytes
    var isUsed = try bytes.withUnsafeBytes { try decoder.decode($0, take) }
    #expect(calls == 1 && !isUsed)
    while !isUsed { isUsed = try decoder.resume(take) }
    #expect(largest <= 64 << 10 && decoder.outputByteCount == 1 << 20 && calls >= 16)
    #expect(try decoder.end(take))
  }

  @Test("decoding pauses periodically even if the inner coding produces no output")
  func fruitless() throws {
    // Build a megabyte of empty stored blocks.
    var blocks: [UInt8] = [0, 0, 0, 0xff, 0xff]
    for _ in 0..<18 { blocks += blocks }
    let within = DeflateWriter.gzipHeader + blocks
    var writer = DeflateWriter()
    for start in stride(from: 0, to: within.count, by: 65_000) {
      writer.stored(within[start..<min(start + 65_000, within.count)], isLast: false)
    }
    guard case .compressed(let layers) = ResponseCoding(["Content-Encoding": "gzip, gzip"]) else { return }
    let decoder = ContentDecoder(layers)
    var turns = 1
    var isUsed = try writer.bytes.withUnsafeBytes { try decoder.decode($0) { _ in true } }
    while !isUsed {
      isUsed = try decoder.resume { _ in true }
      turns += 1
    }
    #expect(turns > 2 && decoder.outputByteCount == 0)
  }

  @Test("a decoder that is returned to the pool during its own callback is not reused")
  func reentered() throws {
    guard case .compressed(let layers) = ResponseCoding(["Content-Encoding": "gzip"]) else { return }
    let pool = ContentDecoderPool()
    let decoder = pool.acquire(layers)
    let isUsed = try GzipVector.fixed.bytes.withUnsafeBytes { bytes in
      try decoder.decode(bytes) { _ in
        pool.release(decoder)
        #expect(pool.acquire(layers) !== decoder)
        return true
      }
    }
    #expect(isUsed)
    pool.release(decoder)
    #expect(pool.acquire(layers) === decoder)
  }
}
