/// A streaming decompressor for the gzip, zlib and raw DEFLATE formats. The input may be split at any byte, and the
/// output is returned in chunks of at most 64 KiB.
///
/// Each call decompresses only one chunk, so memory use stays constant even for a decompression bomb, which can expand
/// a thousandfold.
struct Decompressor: ~Copyable {
  enum Format {
    /// The gzip format. It consists of one or more members, each with a header, DEFLATE data and a trailer. The
    /// members' outputs are concatenated (RFC 1952, section 2.2).
    case gzip
    /// The zlib format (RFC 1950).
    case zlib
    /// Raw DEFLATE data without a header or trailer (RFC 1951).
    case raw
  }

  private enum State {
    case gzipHeader(GzipHeader)
    case zlibHeader
    case data
    /// The trailer is being read. The first value holds the bytes received so far, as a little-endian integer, and
    /// `count` is their number.
    case trailer(UInt64, count: Int)
    /// A gzip member has ended, in lenient mode. Another member may follow. If anything else follows, the stream is
    /// finished.
    case afterMember
    /// The stream has ended, and all further input is ignored.
    case finished
    case failed(GzipError)
  }

  private var format: Format
  /// Whether to ignore trailing garbage after a gzip member, and to accept a truncated stream whose output is complete
  /// (see `end`).
  private let isLenient: Bool
  private var state: State
  private var inflater = Inflater()
  private var pendingBits = BitReader.PendingBits()
  private var crc = CRC32()
  private var adler = Adler32()
  /// The uncompressed size of the current member, modulo 2^32.
  private var length: UInt32 = 0
  /// The offset in the inflater's output up to which the checksum has been computed.
  private var checksumOffset = 0
  /// The number of gzip members that have been read completely.
  private var memberCount = 0
  /// The total number of input bytes read.
  private var totalInputBytes = 0

  init(_ format: Format, isLenient: Bool) {
    self.format = format
    self.isLenient = isLenient
    state = Self.initialState(format)
  }

  /// Starts a new stream, reusing the allocated memory.
  mutating func reset(_ format: Format) {
    self.format = format
    state = Self.initialState(format)
    inflater.reset()
    pendingBits = BitReader.PendingBits()
    checksumOffset = 0
    memberCount = 0
    totalInputBytes = 0
  }

  private static func initialState(_ format: Format) -> State {
    switch format {
    case .gzip: .gzipHeader(GzipHeader())
    case .zlib: .zlibHeader
    case .raw: .data
    }
  }

  /// Returns the next chunk of output, or nil if the input is exhausted and more is needed. The chunk is valid until
  /// the next call.
  ///
  /// If the data is corrupt, the output that precedes the corruption is returned first, and a later call throws. The
  /// output thus does not depend on how the input is split.
  mutating func next(
    _ input: UnsafeRawBufferPointer, at offset: inout Int
  ) throws(GzipError) -> UnsafeRawBufferPointer? {
    checksumOffset -= inflater.slideWindow()
    let chunkStart = checksumOffset
    var reader = BitReader(pendingBits, input, from: offset)
    do throws(GzipError.Cause) { try advance(&reader) } catch {
      // The error's offset excludes the whole bytes that the reader has loaded but not consumed.
      state = .failed(GzipError(error, at: max(0, totalInputBytes + reader.offset - offset - reader.count / 8)))
    }
    totalInputBytes += reader.offset - offset
    offset = reader.offset
    pendingBits = reader.pendingBits
    updateChecksum()
    if chunkStart < inflater.end { return inflater.output(from: chunkStart) }
    if case .failed(let error) = state { throw error }
    return nil
  }

  private mutating func advance(_ reader: inout BitReader) throws(GzipError.Cause) {
    while true {
      switch state {
      case .gzipHeader(var header):
        while !header.isComplete {
          guard let byte = reader.readBits(8) else { return state = .gzipHeader(header) }
          try header.parse(UInt8(byte), isFirstMember: memberCount == 0)
        }
        beginData()
      case .zlibHeader:
        guard let word = reader.readBits(16) else { return }
        try Self.check(zlibHeader: word)
        beginData()
      case .data:
        guard try inflate(&reader) else { return }
      case .trailer(let word, let count):
        guard let byte = reader.readBits(8) else { return }
        state = .trailer(word | UInt64(byte) << UInt64(8 * count), count: count + 1)
        if count + 1 == trailerBytes { try endMember() }
      case .afterMember:
        guard let begins = Self.skipPaddingAndDetectMember(&reader) else { return }
        state = begins ? .gzipHeader(GzipHeader()) : .finished
      case .finished: return reader.skipAll()
      case .failed: return
      }
    }
  }

  /// Validates a zlib header. `word` holds `CMF` in its low byte and `FLG` in its high byte.
  private static func check(zlibHeader word: Int) throws(GzipError.Cause) {
    // The checks are those of RFC 1950, section 2.2: the method is 8 (deflate), the header as a big-endian value is a
    // multiple of 31, and the preset dictionary flag (`FDICT`) is clear.
    guard word & 15 == 8 else { throw .unsupportedMethod(UInt8(word & 15)) }
    guard (word << 8 | word >> 8) & 0xffff % 31 == 0 else { throw .headerChecksumMismatch }
    guard word & 0x2000 == 0 else { throw .presetDictionary }
  }

  private mutating func beginData() {
    inflater.beginStream()
    crc = CRC32()
    adler = Adler32()
    length = 0
    state = .data
  }

  /// Runs the inflater and returns whether it reached the end of the DEFLATE data.
  private mutating func inflate(_ reader: inout BitReader) throws(GzipError.Cause) -> Bool {
    do throws(InflateError) { guard try inflater.run(&reader) == .ended else { return false } } catch {
      throw .data(error)
    }
    updateChecksum()
    reader.alignToByte()
    state = trailerBytes == 0 ? .finished : .trailer(0, count: 0)
    return true
  }

  private mutating func updateChecksum() {
    guard checksumOffset < inflater.end else { return }
    let output = inflater.output(from: checksumOffset)
    switch format {
    case .gzip: crc.update(output)
    case .zlib: adler.update(output)
    case .raw: break
    }
    length &+= UInt32(output.count)
    checksumOffset = inflater.end
  }

  private var trailerBytes: Int {
    switch format {
    case .gzip: 8
    case .zlib: 4
    case .raw: 0
    }
  }

  private mutating func endMember() throws(GzipError.Cause) {
    guard case .trailer(let word, _) = state else { return }
    if let mismatch = mismatch(inTrailer: word, count: trailerBytes) { throw mismatch }
    memberCount += 1
    state = format == .zlib ? .finished : isLenient ? .afterMember : .gzipHeader(GzipHeader())
  }

  /// Compares the first `count` bytes of the trailer, given in `word`, with the checksum and length of the output.
  /// Returns the error if they differ, or nil if they match.
  private func mismatch(inTrailer word: UInt64, count: Int) -> GzipError.Cause? {
    // A zlib trailer is a big-endian Adler-32. A gzip trailer is a CRC-32 and then the length, both little-endian.
    let expected = format == .zlib ? UInt64(adler.value.byteSwapped) : UInt64(length) << 32 | UInt64(crc.value)
    let difference = (word ^ expected) & (count == 8 ? .max : 1 << UInt64(8 * count) - 1)
    return difference == 0 ? nil : difference & 0xffff_ffff == 0 ? .lengthMismatch : .checksumMismatch
  }

  /// Consumes any zero padding, then returns whether the next bytes begin a gzip member. Returns nil if more input is
  /// needed to decide.
  private static func skipPaddingAndDetectMember(_ reader: inout BitReader) -> Bool? {
    while true {
      reader.refill()
      guard reader.count >= 8 else { return nil }
      guard reader.bits & 0xff == 0 else { break }
      reader.drop(8)
    }
    let count = min(GzipHeader.magic.count, reader.count / 8)
    for offset in 0..<count where reader.bits >> UInt64(8 * offset) & 0xff != GzipHeader.magic[offset] { return false }
    return count == GzipHeader.magic.count ? true : nil
  }

  /// Signals the end of the input and throws if the stream is incomplete. Lenient mode also accepts two kinds of
  /// incomplete stream:
  /// - The DEFLATE data has ended, and the trailer is truncated or absent. The trailer bytes that are present must be
  ///   correct.
  /// - The DEFLATE data ends with a sync flush (zlib's `Z_SYNC_FLUSH`) instead of a final block, and
  ///   `atConnectionClose` is false.
  ///
  /// - Parameter atConnectionClose: whether the input ended because the connection closed. The sender might then have
  ///   had more data to send after a sync flush.
  mutating func end(atConnectionClose: Bool = false) throws(GzipError) {
    switch state {
    case .failed(let error): throw error
    case .gzipHeader(let header) where header.isEmpty && memberCount > 0: return
    case .afterMember, .finished: return
    case .trailer(let word, let count) where isLenient:
      guard let mismatch = mismatch(inTrailer: word, count: count) else { return }
      throw fail(mismatch)
    case .data where isLenient && !atConnectionClose && inflater.isFlushed && pendingBits.isEmpty: return
    default: throw fail(.truncated)
    }
  }

  private mutating func fail(_ cause: GzipError.Cause) -> GzipError {
    let error = GzipError(cause, at: totalInputBytes)
    state = .failed(error)
    return error
  }
}
