/// A Huffman code (RFC 1951, section 3.2.2) as a two-level lookup table that is indexed by the next input bits.
///
/// The first `rootBits` input bits index the root table. If the code is no longer than that, the root entry decodes it.
/// If it is longer, the root entry points to a subtable, and the next input bits index that subtable. Each entry is a
/// 32-bit word:
///
///     bits 0-7    the code length plus the number of extra bits; for a subtable pointer, `rootBits`
///     bits 8-11   the code length alone; for a subtable pointer, the number of bits that index the subtable
///     bits 12-15  flags for the kind of entry; none is set for a length or distance
///     bits 16-31  the literal, the base length or distance, or the subtable's offset
struct PrefixCode {
  /// The flag for an entry that points to a subtable.
  static let subtable: UInt32 = 1 << 12
  static let endOfBlock: UInt32 = 1 << 13
  /// The flag for an entry that is not a literal, length or distance: the end of a block, a subtable pointer, or an
  /// invalid code. An invalid code has no other flag.
  static let exception: UInt32 = 1 << 14
  static let literal: UInt32 = 1 << 15
  static let kindMask: UInt32 = 0xf000
  /// The maximum code length in bits.
  static let maxBits = 15

  /// The root table, followed by the subtables. The memory is owned by the `Inflater` that uses this code, except that
  /// the tables of DEFLATE's fixed codes live as long as the process.
  let entries: UnsafePointer<UInt32>
  let rootBits: Int

  @inline(__always) var rootMask: UInt64 { 1 &<< UInt64(truncatingIfNeeded: rootBits) &- 1 }

  /// Returns the entry for the code in the low bits of `bits`. The entry is meaningful only if `bits` held enough
  /// input, so the caller must compare the entry's bit count (bits 0-7) with the number of bits available.
  @inline(__always) func entry(_ bits: UInt64) -> UInt32 {
    let entry = entries[Int(truncatingIfNeeded: bits & rootMask)]
    return entry & Self.subtable == 0 ? entry : Self.subtableEntry(entry, entries, bits)
  }

  @inline(__always) static func subtableEntry(_ entry: UInt32, _ entries: UnsafePointer<UInt32>, _ bits: UInt64)
    -> UInt32
  {
    let index = bits &>> UInt64(entry & 0xff) & (1 &<< UInt64(entry &>> 8 & 15) &- 1)
    return entries[Int(entry &>> 16) &+ Int(truncatingIfNeeded: index)]
  }

  /// Returns the length or distance that `entry` decodes to: its base value plus the extra bits.
  @inline(__always) static func value(_ entry: UInt32, _ bits: UInt64) -> Int {
    let extra = (bits & (1 &<< UInt64(entry & 0xff) &- 1)) &>> UInt64(entry &>> 8 & 15)
    return Int(entry &>> 16) &+ Int(truncatingIfNeeded: extra)
  }
}
