/// Appends framed journal records to a byte buffer. `RecordFrame` describes the format.
package struct RecordWriter {
  package var bytes: [UInt8] = []

  package init() {}

  /// Writes one record. `body` writes the part of the payload that follows the kind byte.
  mutating func record(_ kind: JournalRecord.Kind, _ body: (inout RecordWriter) -> Void) {
    let start = bytes.count
    bytes.append(addingCapacity: RecordFrame.headerBytes + 1) {
      $0.append(repeating: 0, count: RecordFrame.headerBytes)
      $0.append(kind.rawValue)
    }
    body(&self)
    // Fill in the header: the marker, the length at offset 8, and the checksum at offset 4.
    overwrite(RecordFrame.marker, at: start)
    overwrite(UInt32(bytes.count - start - RecordFrame.headerBytes), at: start + 8)
    overwrite(
      bytes.withUnsafeBytes { CRC32C.checksum(UnsafeRawBufferPointer(rebasing: $0[(start + 8)...])) }, at: start + 4)
  }

  mutating func uint8(_ value: UInt8) { bytes.append(value) }
  mutating func uint16(_ value: UInt16) { number(value) }
  mutating func uint32(_ value: UInt32) { number(value) }
  mutating func uint64(_ value: UInt64) { number(value) }

  private mutating func number(_ value: some FixedWidthInteger) {
    withUnsafeBytes(of: value.littleEndian) { bytes.append(contentsOf: $0) }
  }

  mutating func raw(_ value: ArraySlice<UInt8>) { bytes.append(contentsOf: value) }

  /// Writes a string with a 16-bit length prefix, truncated to 65,535 bytes.
  mutating func text(_ value: String) {
    let utf8 = Array(value.utf8.prefix(0xffff))
    uint16(UInt16(utf8.count))
    bytes += utf8
  }

  private mutating func overwrite(_ value: UInt32, at offset: Int) {
    bytes.withUnsafeMutableBytes {
      $0.storeBytes(of: value.littleEndian, toByteOffset: offset, as: UInt32.self)
    }
  }
}

/// Collects up to 32 bytes of little-endian integers, so that they can be appended to an array in a single operation.
struct PackedIntegers {
  private var storage = SIMD32<UInt8>()
  private var count = 0

  mutating func add<Number: FixedWidthInteger & BitwiseCopyable>(_ value: Number) {
    precondition(count + MemoryLayout<Number>.size <= storage.scalarCount)
    withUnsafeMutableBytes(of: &storage) { [count] in
      $0.storeBytes(of: value.littleEndian, toByteOffset: count, as: Number.self)
    }
    count += MemoryLayout<Number>.size
  }

  func append(to bytes: inout [UInt8]) {
    withUnsafeBytes(of: storage) { bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: $0[..<count])) }
  }
}

/// Reads the fields of a record's payload in order. A read past the end sets `isTruncated`. That read and all later
/// reads return zero or an empty value.
struct RecordReader {
  private let payload: ArraySlice<UInt8>
  /// The number of bytes read so far.
  private var position = 0
  private(set) var isTruncated = false

  init(_ payload: ArraySlice<UInt8>) { self.payload = payload }

  var remaining: ArraySlice<UInt8> { payload[(payload.startIndex + position)...] }

  mutating func uint8() -> UInt8 { number() }
  mutating func uint16() -> UInt16 { number() }
  mutating func uint32() -> UInt32 { number() }
  mutating func uint64() -> UInt64 { number() }
  mutating func text() -> String { String(decoding: bytes(Int(uint16())), as: UTF8.self) }

  mutating func bytes(_ count: Int) -> ArraySlice<UInt8> {
    guard let start = advance(over: count) else { return [] }
    return payload[payload.startIndex + start..<payload.startIndex + position]
  }

  private mutating func number<Number: FixedWidthInteger & BitwiseCopyable>() -> Number {
    guard let start = advance(over: MemoryLayout<Number>.size) else { return 0 }
    return Number(littleEndian: payload.withUnsafeBytes { $0.loadUnaligned(fromByteOffset: start, as: Number.self) })
  }

  /// - Returns: the offset of the skipped bytes, or nil if the payload is too short.
  private mutating func advance(over count: Int) -> Int? {
    isTruncated = isTruncated || count > payload.count - position
    guard !isTruncated else { return nil }
    position += count
    return position - count
  }
}
