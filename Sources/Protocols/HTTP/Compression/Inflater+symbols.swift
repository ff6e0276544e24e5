/// The decoding of a DEFLATE block's literals and matches, which is the hot path of decompression.
///
/// Each symbol is looked up as a 32-bit `PrefixCode` table entry. The entry's low byte (`entry & 0xff`) is the number
/// of input bits to consume. Its high half (`entry >> 16`) is the literal byte, or the base value of a match's length
/// or distance, to which the extra bits are added.
extension Inflater {
  /// Decodes symbols until the block ends, the output buffer is full, or the input is too short for the next symbol.
  ///
  /// - Parameters:
  ///   - start: the offset in `output` of the earliest byte that a match may refer to.
  ///   - end: the offset in `output` at which the next byte is written.
  static func decode(
    _ codes: Codes, _ output: UnsafeMutableRawPointer, from start: Int, _ end: inout Int, _ reader: inout BitReader
  ) throws(InflateError) -> StopReason {
    while true {
      decodeFast(codes, output, from: start, &end, &reader)
      if end >= fullOffset { return .outputIsFull }
      if let stop = try step(codes, output, from: start, &end, &reader) { return stop }
    }
  }

  /// The slow path. Decodes one literal, match or end-of-block symbol, after checking that all its bits are available.
  /// Returns nil if decoding can continue.
  ///
  /// A whole match (length, distance and extra bits) takes at most 48 bits, so one refill is enough. If the input ends
  /// within a match, none of the match's bits are consumed.
  private static func step(
    _ codes: Codes, _ output: UnsafeMutableRawPointer, from start: Int, _ end: inout Int, _ reader: inout BitReader
  ) throws(InflateError) -> StopReason? {
    reader.refill()
    let entry = codes.literals.entry(reader.bits)
    let used = Int(entry & 0xff)
    guard used <= reader.count else { return .needsInput }
    switch entry & PrefixCode.kindMask {
    case PrefixCode.literal:
      output.storeBytes(of: UInt8(truncatingIfNeeded: entry >> 16), toByteOffset: end, as: UInt8.self)
      end += 1
      reader.drop(used)
      return nil
    // An entry without flags is a match length, which is decoded below.
    case 0: break
    case PrefixCode.exception: throw .invalidSymbol
    default:
      reader.drop(used)
      return .ended
    }
    let rest = reader.bits >> UInt64(used)
    let distanceEntry = codes.distances.entry(rest)
    guard used + Int(distanceEntry & 0xff) <= reader.count else { return .needsInput }
    guard distanceEntry & PrefixCode.exception == 0 else { throw .invalidSymbol }
    let distance = PrefixCode.value(distanceEntry, rest)
    guard distance <= end - start else { throw .distanceTooFarBack }
    let length = PrefixCode.value(entry, reader.bits)
    copy(length, from: distance, output + end)
    end += length
    reader.drop(used + Int(distanceEntry & 0xff))
    return nil
  }

  /// The fast path, like zlib's `inflate_fast`. Decodes while at least 16 input bytes (two refills) remain and the
  /// output has not reached `fullOffset`. It returns without consuming an end-of-block symbol or invalid data; `step`
  /// handles both.
  ///
  /// No per-byte bounds checks are needed, for three reasons:
  /// - The tables have an entry for every bit pattern.
  /// - One iteration writes at most `InflateMemory.maxStepBytes` bytes, and the buffer has that much space after
  ///   `fullOffset`.
  /// - Each match's distance is checked, so a match never starts before `start`.
  private static func decodeFast(
    _ codes: Codes, _ output: UnsafeMutableRawPointer, from start: Int, _ callerEnd: inout Int,
    _ callerReader: inout BitReader
  ) {
    guard let input = callerReader.input.baseAddress else { return }
    let lastOffset = callerReader.input.count &- 16
    let literals = codes.literals.entries
    let literalMask = codes.literals.rootMask
    let distances = codes.distances.entries
    let distanceMask = codes.distances.rootMask
    var reader = callerReader
    var end = callerEnd
    defer {
      callerReader = reader
      callerEnd = end
    }
    while reader.offset <= lastOffset, end < fullOffset {
      reader.refillWord(input)
      var entry = literals[Int(truncatingIfNeeded: reader.bits & literalMask)]
      if entry & PrefixCode.literal != 0 {
        // A refill buffers at least 56 bits. Three codes from the root table take at most 33, so no refill is needed
        // between them.
        write(entry, output, &end, &reader)
        entry = literals[Int(truncatingIfNeeded: reader.bits & literalMask)]
        if entry & PrefixCode.literal != 0 {
          write(entry, output, &end, &reader)
          entry = literals[Int(truncatingIfNeeded: reader.bits & literalMask)]
          if entry & PrefixCode.literal != 0 {
            write(entry, output, &end, &reader)
            continue
          }
        }
        reader.refillWord(input)
      }
      if entry & PrefixCode.exception != 0 {
        guard entry & PrefixCode.subtable != 0 else { return }
        entry = PrefixCode.subtableEntry(entry, literals, reader.bits)
        if entry & PrefixCode.literal != 0 {
          write(entry, output, &end, &reader)
          continue
        }
        if entry & PrefixCode.exception != 0 { return }
      }
      let rest = reader.bits &>> UInt64(entry & 0xff)
      var distanceEntry = distances[Int(truncatingIfNeeded: rest & distanceMask)]
      if distanceEntry & PrefixCode.exception != 0 {
        guard distanceEntry & PrefixCode.subtable != 0 else { return }
        distanceEntry = PrefixCode.subtableEntry(distanceEntry, distances, rest)
        if distanceEntry & PrefixCode.exception != 0 { return }
      }
      let distance = PrefixCode.value(distanceEntry, rest)
      guard distance <= end &- start else { return }
      let length = PrefixCode.value(entry, reader.bits)
      reader.drop(Int(truncatingIfNeeded: entry & 0xff &+ distanceEntry & 0xff))
      copy(length, from: distance, output + end)
      end &+= length
    }
  }

  @inline(__always) private static func write(
    _ literal: UInt32, _ output: UnsafeMutableRawPointer, _ end: inout Int, _ reader: inout BitReader
  ) {
    output.storeBytes(of: UInt8(truncatingIfNeeded: literal &>> 16), toByteOffset: end, as: UInt8.self)
    end &+= 1
    reader.drop(Int(truncatingIfNeeded: literal & 0xff))
  }

  /// Copies `length` bytes to `end` from `distance` bytes before it. The source and destination may overlap. Up to 15
  /// extra bytes may be written after the match, so the output buffer must be valid that far.
  @inline(__always) private static func copy(_ length: Int, from distance: Int, _ end: UnsafeMutableRawPointer) {
    var from = UnsafeRawPointer(end - distance)
    var to = end
    let stop = end + length
    if distance >= 8 {
      // Most matches are short, so the first two words are copied without checking the length.
      to.storeBytes(of: from.loadUnaligned(as: UInt64.self), as: UInt64.self)
      (to + 8).storeBytes(of: (from + 8).loadUnaligned(as: UInt64.self), as: UInt64.self)
      while to + 16 < stop {
        from += 16
        to += 16
        to.storeBytes(of: from.loadUnaligned(as: UInt64.self), as: UInt64.self)
        (to + 8).storeBytes(of: (from + 8).loadUnaligned(as: UInt64.self), as: UInt64.self)
      }
    } else if distance == 1 {
      // A distance of 1 repeats a single byte. The multiplication copies it into all eight bytes of a word.
      let word = UInt64(from.load(as: UInt8.self)) &* 0x0101_0101_0101_0101
      while to < stop {
        to.storeBytes(of: word, as: UInt64.self)
        to += 8
      }
    } else {
      // The word that is loaded extends past `to`, into bytes that are not written yet. Only its first `distance` bytes
      // are correct, so the copy advances by that much.
      while to < stop {
        to.storeBytes(of: from.loadUnaligned(as: UInt64.self), as: UInt64.self)
        from += distance
        to += distance
      }
    }
  }
}
