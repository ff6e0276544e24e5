/// A prefix code as a table: the next bits of the input are the place of an entry (RFC 1951, section 3.2.2).
///
/// The first bits, `rootBits` of them, find a code that is no longer, or a further table for the bits behind them. An
/// entry is a word:
///
///     bits 0-7    how many bits the code has together with the extra bits that follow it; of a further table, how many
///                 bits lead to it
///     bits 8-11   how many bits the code has alone; of a further table, how many bits find an entry there
///     bits 12-15  what it is
///     bits 16-31  the literal, the length's or the distance's base, the further table's place
struct PrefixCode {
  static let furtherTable: UInt32 = 1 << 12
  static let endOfBlock: UInt32 = 1 << 13
  /// No length and no distance: the end of a block, a further table, or a code that means nothing, which has this bit
  /// alone.
  static let exception: UInt32 = 1 << 14
  static let literal: UInt32 = 1 << 15
  static let kinds: UInt32 = 0xf000
  /// The longest code.
  static let mostBits = 15

  /// Guarded by: the memory of the inflater that uses it, or what lives as long as the process.
  let entries: UnsafePointer<UInt32>
  let rootBits: Int

  @inline(__always) var rootMask: UInt64 { 1 &<< UInt64(truncatingIfNeeded: rootBits) &- 1 }

  /// The entry for the next bits, which may be fewer than its code has.
  @inline(__always) func entry(_ bits: UInt64) -> UInt32 {
    let entry = entries[Int(truncatingIfNeeded: bits & rootMask)]
    return entry & Self.furtherTable == 0 ? entry : Self.further(entry, entries, bits)
  }

  @inline(__always) static func further(_ entry: UInt32, _ entries: UnsafePointer<UInt32>, _ bits: UInt64) -> UInt32 {
    let place = bits &>> UInt64(entry & 0xff) & (1 &<< UInt64(entry &>> 8 & 15) &- 1)
    return entries[Int(entry &>> 16) &+ Int(truncatingIfNeeded: place)]
  }

  /// The base of a length or a distance and what its extra bits add.
  @inline(__always) static func value(_ entry: UInt32, _ bits: UInt64) -> Int {
    let extra = (bits & (1 &<< UInt64(entry & 0xff) &- 1)) &>> UInt64(entry &>> 8 & 15)
    return Int(entry &>> 16) &+ Int(truncatingIfNeeded: extra)
  }
}
