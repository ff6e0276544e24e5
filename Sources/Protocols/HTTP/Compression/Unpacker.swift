/// Unpacks one stream of DEFLATE in whatever it is wrapped: bytes go in, in any pieces; what they hold comes out, at
/// most 64 KiB at a time.
///
/// It unpacks no further than to the next piece, so that a small input which holds a thousand times as much costs its
/// reader no memory.
struct Unpacker: ~Copyable {
  enum Format {
    /// Members one behind the other are one text: RFC 1952, section 2.2.
    case gzip
    /// RFC 1950.
    case zlib
    case bare
  }

  private enum State {
    case gzipHeader(GzipHeader)
    case zlibHeader
    case data
    /// The bytes that have come of it, the first lowest.
    case trailer(UInt64, count: Int)
    /// Behind a member: another one may follow, and whatever else does is skipped.
    case behind
    /// All that still comes is skipped.
    case over
    case failed(GzipError)
  }

  private var format: Format
  /// Whether a stream is good as soon as all of its text has come: see `end`.
  private let isLenient: Bool
  private var state: State
  private var inflater = Inflater()
  private var queue = BitReader.Queue()
  private var (crc, adler) = (CRC32(), Adler32())
  /// Of the member, modulo 2^32.
  private var length: UInt32 = 0
  /// Up to here the text is in the checksum.
  private var summed = 0
  private var members = 0
  /// Bytes of the input that were read.
  private var taken = 0

  init(_ format: Format, isLenient: Bool) {
    (self.format, self.isLenient) = (format, isLenient)
    state = Self.beginning(format)
  }

  /// Begins another stream in the same memory.
  mutating func reset(_ format: Format) {
    self.format = format
    state = Self.beginning(format)
    inflater.reset()
    (queue, summed, members, taken) = (BitReader.Queue(), 0, 0, 0)
  }

  private static func beginning(_ format: Format) -> State {
    switch format {
    case .gzip: .gzipHeader(GzipHeader())
    case .zlib: .zlibHeader
    case .bare: .data
    }
  }

  /// The next piece of what the input holds, valid until the next call; nil when all of it is used and more is needed.
  ///
  /// What stands before a fault is handed out first, whatever pieces the input comes in.
  mutating func next(
    _ input: UnsafeRawBufferPointer, at place: inout Int
  ) throws(GzipError) -> UnsafeRawBufferPointer? {
    summed -= inflater.makeRoom()
    let given = summed
    var reader = BitReader(queue, input, from: place)
    do throws(GzipError.Cause) { try advance(&reader) } catch {
      state = .failed(GzipError(error, at: max(0, taken + reader.place - place - reader.count / 8)))
    }
    taken += reader.place - place
    (place, queue) = (reader.place, reader.queue)
    sum()
    if given < inflater.end { return inflater.text(from: given) }
    if case .failed(let error) = state { throw error }
    return nil
  }

  private mutating func advance(_ reader: inout BitReader) throws(GzipError.Cause) {
    while true {
      switch state {
      case .gzipHeader(var header):
        while !header.isWhole {
          guard let byte = reader.take(8) else { return state = .gzipHeader(header) }
          try header.take(UInt8(byte), isFirst: members == 0)
        }
        beginData()
      case .zlibHeader:
        guard let word = reader.take(16) else { return }
        try Self.check(zlibHeader: word)
        beginData()
      case .data:
        guard try inflate(&reader) else { return }
      case .trailer(let word, let count):
        guard let byte = reader.take(8) else { return }
        state = .trailer(word | UInt64(byte) << UInt64(8 * count), count: count + 1)
        if count + 1 == trailerBytes { try endMember() }
      case .behind:
        guard let begins = Self.memberBegins(&reader) else { return }
        state = begins ? .gzipHeader(GzipHeader()) : .over
      case .over: return reader.skipAll()
      case .failed: return
      }
    }
  }

  /// The low byte comes first.
  private static func check(zlibHeader word: Int) throws(GzipError.Cause) {
    guard word & 15 == 8 else { throw .method(UInt8(word & 15)) }
    guard (word << 8 | word >> 8) & 0xffff % 31 == 0 else { throw .headerChecksum }
    guard word & 0x2000 == 0 else { throw .dictionary }
  }

  private mutating func beginData() {
    inflater.begin()
    (crc, adler, length) = (CRC32(), Adler32(), 0)
    state = .data
  }

  /// Whether the data has ended.
  private mutating func inflate(_ reader: inout BitReader) throws(GzipError.Cause) -> Bool {
    do throws(InflateFlaw) { guard try inflater.run(&reader) == .ended else { return false } } catch {
      throw .data(error)
    }
    sum()
    reader.align()
    state = trailerBytes == 0 ? .over : .trailer(0, count: 0)
    return true
  }

  private mutating func sum() {
    guard summed < inflater.end else { return }
    let text = inflater.text(from: summed)
    switch format {
    case .gzip: crc.take(text)
    case .zlib: adler.take(text)
    case .bare: break
    }
    length &+= UInt32(text.count)
    summed = inflater.end
  }

  private var trailerBytes: Int {
    switch format {
    case .gzip: 8
    case .zlib: 4
    case .bare: 0
    }
  }

  private mutating func endMember() throws(GzipError.Cause) {
    guard case .trailer(let word, _) = state else { return }
    if let flaw = flaw(ofTrailer: word, count: trailerBytes) { throw flaw }
    members += 1
    state = format == .zlib ? .over : isLenient ? .behind : .gzipHeader(GzipHeader())
  }

  /// What is wrong with so many bytes of it.
  private func flaw(ofTrailer word: UInt64, count: Int) -> GzipError.Cause? {
    let expected = format == .zlib ? UInt64(adler.value.byteSwapped) : UInt64(length) << 32 | UInt64(crc.value)
    let wrong = (word ^ expected) & (count == 8 ? .max : 1 << UInt64(8 * count) - 1)
    return wrong == 0 ? nil : wrong & 0xffff_ffff == 0 ? .length : .checksum
  }

  /// Whether what follows is another member; nil while that is open. Zeros may fill the room up to it.
  private static func memberBegins(_ reader: inout BitReader) -> Bool? {
    while true {
      reader.refill()
      guard reader.count >= 8 else { return nil }
      guard reader.bits & 0xff == 0 else { break }
      reader.drop(8)
    }
    let count = min(GzipHeader.mark.count, reader.count / 8)
    for place in 0..<count where reader.bits >> UInt64(8 * place) & 0xff != GzipHeader.mark[place] { return false }
    return count == GzipHeader.mark.count ? true : nil
  }

  /// Says that the input has ended. A lenient unpacker takes it for whole where nothing of the text can be missing:
  /// - The data has ended, but its checksum is cut off or was never written.
  /// - The sender has flushed all that it had and never ended the data. Only the end of the connection leaves open
  ///   whether more was to come.
  mutating func end(withConnection: Bool = false) throws(GzipError) {
    switch state {
    case .failed(let error): throw error
    case .gzipHeader(let header) where header.isEmpty && members > 0: return
    case .behind, .over: return
    case .trailer(let word, let count) where isLenient:
      guard let flaw = flaw(ofTrailer: word, count: count) else { return }
      throw fail(flaw)
    case .data where isLenient && !withConnection && inflater.isFlushed && queue.isEmpty: return
    default: throw fail(.torn)
    }
  }

  private mutating func fail(_ cause: GzipError.Cause) -> GzipError {
    let error = GzipError(cause, at: taken)
    state = .failed(error)
    return error
  }
}
