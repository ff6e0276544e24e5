/// A lenient msgpack decoder. It accepts integers of any width, nil values and unknown keys, and it accepts an array in
/// place of a map. It makes no distinction between str, bin and raw (the original specification's single type for
/// both). Every length is checked against the available bytes before any allocation.
///
/// Each value starts with a marker byte that gives its format. In hexadecimal:
/// - 00-7f, e0-ff: the byte is itself a positive or negative integer.
/// - 80-8f, 90-9f, a0-bf: a map, array or str whose length is in the low bits.
/// - c0: nil. c2, c3: false, true. ca, cb: a float of 4 or 8 bytes.
/// - cc-cf, d0-d3: an unsigned or signed integer of 1, 2, 4 or 8 bytes.
/// - c4-c6, d9-db, c7-c9: a bin, str or ext with a length field of 1, 2 or 4 bytes.
/// - d4-d8: an ext of 1, 2, 4, 8 or 16 bytes. Every ext has a type byte before its data.
/// - dc-dd, de-df: an array or map with a length field of 2 or 4 bytes.
struct MessagePackReader {
  let bytes: [UInt8]
  var position: Int
  private let end: Int
  /// The number of values in unknown fields that may still be skipped. This budget bounds the work that a message can
  /// cause.
  private var skipBudget = Swim.Limits.maxSkippedValues

  init(_ bytes: [UInt8], from start: Int = 0, to end: Int? = nil) {
    self.bytes = bytes
    position = start
    self.end = end ?? bytes.count
  }

  var remaining: Int { end - position }

  /// Reads a map. For each key that is in `names`, calls `body` with the key's index in `names`, and `body` must read
  /// exactly one value. Other keys are skipped with their values. An array is read as a map whose values are in the
  /// order of `names`.
  mutating func fields(
    _ names: [StaticString], _ body: (inout MessagePackReader, Int) throws(WireError) -> Void
  ) throws(WireError) {
    let start = position
    let marker = try byte()
    let (count, isMap): (Int, Bool)
    switch marker {
    case 0x80...0x8f:
      count = Int(marker & 15)
      isMap = true
    case 0x90...0x9f:
      count = Int(marker & 15)
      isMap = false
    case 0xdc:
      count = try length(2)
      isMap = false
    case 0xde:
      count = try length(2)
      isMap = true
    case 0xdd:
      count = try length(4)
      isMap = false
    case 0xdf:
      count = try length(4)
      isMap = true
    default: throw WireError(.notAMap, at: start)
    }
    guard count <= Swim.Limits.maxFields else { throw WireError(.tooLarge, at: start) }
    for index in 0..<count {
      let field = isMap ? try key(among: names) : (index < names.count ? index : nil)
      if let field { try body(&self, field) } else { try skip() }
    }
  }

  /// Reads a UTF-8 string. A msgpack nil is read as the empty string.
  mutating func text() throws(WireError) -> String {
    let start = position
    guard let range = try rawRange() else { return "" }
    guard let text = String(validating: bytes[range], as: UTF8.self) else { throw WireError(.badText, at: start) }
    return text
  }

  /// Reads a byte string encoded as raw, str, bin or an array of bytes. Returns nil for a msgpack nil.
  mutating func data() throws(WireError) -> [UInt8]? {
    guard position < end, 0x90...0x9f ~= bytes[position] || bytes[position] == 0xdc else {
      return try rawRange().map { Array(bytes[$0]) }
    }
    let marker = try byte()
    let count = marker == 0xdc ? try length(2) : Int(marker & 15)
    guard count <= remaining else { throw WireError(.truncated, at: end) }
    var data: [UInt8] = []
    data.reserveCapacity(count)
    for _ in 0..<count { data.append(UInt8(try unsigned(upTo: 255))) }
    return data
  }

  /// Reads a non-negative integer of any encoding, and throws `.outOfRange` if it exceeds `limit`. A msgpack nil is
  /// read as 0.
  mutating func unsigned(upTo limit: UInt64) throws(WireError) -> UInt64 {
    let start = position
    let marker = try byte()
    let value: UInt64
    switch marker {
    case 0..<0x80: value = UInt64(marker)
    case 0xc0: value = 0
    case 0xcc...0xcf: value = try integer(1 << Int(marker - 0xcc))
    case 0xd0...0xd3:
      let width = 1 << Int(marker - 0xd0)
      value = try integer(width)
      // Reject a negative value, whose sign bit is set.
      guard value >> UInt64(8 * width - 1) == 0 else { throw WireError(.outOfRange, at: start) }
    case 0xe0...0xff: throw WireError(.outOfRange, at: start)
    default: throw WireError(.wrongKind(marker), at: start)
    }
    guard value <= limit else { throw WireError(.outOfRange, at: start) }
    return value
  }

  /// Reads a Boolean. Also accepts the integers 0 and 1, and reads a msgpack nil as false.
  mutating func bool() throws(WireError) -> Bool {
    let start = position
    let marker = try byte()
    switch marker {
    case 0xc3, 0x01: return true
    case 0xc2, 0x00, 0xc0: return false
    default: throw WireError(.wrongKind(marker), at: start)
    }
  }

  /// Reads `count` bytes that are not msgpack-encoded, such as the payload that follows a header.
  mutating func rawBytes(_ count: Int) throws(WireError) -> [UInt8] {
    guard count <= remaining else { throw WireError(.truncated, at: end) }
    defer { position += count }
    return Array(bytes[position..<position + count])
  }

  /// Reads a map key and returns its index in `names`, or nil if it is unknown or not a string.
  private mutating func key(among names: [StaticString]) throws(WireError) -> Int? {
    guard position < end else { throw WireError(.truncated, at: end) }
    switch bytes[position] {
    case 0xa0...0xbf, 0xc4...0xc6, 0xd9...0xdb:
      guard let range = try rawRange() else { return nil }
      return names.firstIndex { name in
        name.utf8CodeUnitCount == range.count && name.withUTF8Buffer { bytes[range].elementsEqual($0) }
      }
    default:
      try skip()
      return nil
    }
  }

  /// Consumes a raw, str or bin value and returns the range of its contents in `bytes`, or nil for a msgpack nil.
  private mutating func rawRange() throws(WireError) -> Range<Int>? {
    let start = position
    let marker = try byte()
    let count: Int
    switch marker {
    case 0xa0...0xbf: count = Int(marker & 31)
    case 0xc0: return nil
    case 0xc4, 0xd9: count = try length(1)
    case 0xc5, 0xda: count = try length(2)
    case 0xc6, 0xdb: count = try length(4)
    default: throw WireError(.wrongKind(marker), at: start)
    }
    guard count <= Swim.Limits.maxStreamBytes else { throw WireError(.tooLarge, at: start) }
    guard count <= remaining else { throw WireError(.truncated, at: end) }
    position += count
    return position - count..<position
  }

  /// Skips one value of any type, including the values nested in it.
  private mutating func skip(depth: Int = 0) throws(WireError) {
    let start = position
    guard depth <= Swim.Limits.maxSkippedNestingDepth, skipBudget > 0 else { throw WireError(.tooDeep, at: start) }
    skipBudget -= 1
    let marker = try byte()
    switch marker {
    case 0...0x7f, 0xe0...0xff, 0xc0, 0xc2, 0xc3: return
    case 0x80...0x8f: try skip(values: 2 * Int(marker & 15), depth: depth)
    case 0x90...0x9f: try skip(values: Int(marker & 15), depth: depth)
    case 0xdc: try skip(values: try length(2), depth: depth)
    case 0xdd: try skip(values: try length(4), depth: depth)
    case 0xde: try skip(values: 2 * (try length(2)), depth: depth)
    case 0xdf: try skip(values: 2 * (try length(4)), depth: depth)
    case 0xa0...0xbf, 0xc4...0xc6, 0xd9...0xdb:
      position = start
      _ = try rawRange()
    case 0xca: try advance(4)
    case 0xcb: try advance(8)
    case 0xcc...0xcf: try advance(1 << Int(marker - 0xcc))
    case 0xd0...0xd3: try advance(1 << Int(marker - 0xd0))
    case 0xd4...0xd8: try advance(1 + 1 << Int(marker - 0xd4))
    case 0xc7: try advance(1 + (try length(1)))
    case 0xc8: try advance(1 + (try length(2)))
    case 0xc9: try advance(1 + (try length(4)))
    default: throw WireError(.wrongKind(marker), at: start)
    }
  }

  private mutating func skip(values count: Int, depth: Int) throws(WireError) {
    for _ in 0..<count { try skip(depth: depth + 1) }
  }

  private mutating func advance(_ count: Int) throws(WireError) {
    guard count <= remaining else { throw WireError(.truncated, at: end) }
    position += count
  }

  private mutating func byte() throws(WireError) -> UInt8 {
    guard position < end else { throw WireError(.truncated, at: end) }
    defer { position += 1 }
    return bytes[position]
  }

  /// Reads a length field of `width` bytes.
  private mutating func length(_ width: Int) throws(WireError) -> Int { Int(try integer(width)) }

  /// Reads a big-endian unsigned integer of `width` bytes.
  private mutating func integer(_ width: Int) throws(WireError) -> UInt64 {
    guard width <= remaining else { throw WireError(.truncated, at: end) }
    var value: UInt64 = 0
    for index in position..<position + width { value = value << 8 | UInt64(bytes[index]) }
    position += width
    return value
  }
}
