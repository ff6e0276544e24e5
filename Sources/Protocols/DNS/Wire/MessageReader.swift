/// Reads the fields of a DNS message in order. Each method returns nil if its field is malformed or truncated.
struct MessageReader {
  /// A resource record (RFC 1035, section 4.1.3).
  struct Record {
    let owner: DomainName
    let type: Int
    /// Whether the record's class is IN.
    let isInternetClass: Bool
    let ttl: Int
    /// The byte range of RDATA in the message.
    let data: Range<Int>
  }

  private let bytes: [UInt8]
  private var offset: Int

  init(_ bytes: [UInt8], at offset: Int) {
    self.bytes = bytes
    self.offset = offset
  }

  /// Reads a big-endian integer of `length` bytes.
  mutating func integer(_ length: Int) -> Int? {
    guard offset + length <= bytes.count else { return nil }
    var value = 0
    for index in offset..<offset + length { value = value << 8 | Int(bytes[index]) }
    offset += length
    return value
  }

  /// Reads a domain name, following compression pointers (RFC 1035, section 4.1.4).
  mutating func name() -> DomainName? {
    var name = [UInt8]()
    var position = offset
    name.reserveCapacity(64)
    // The offset of the next field if the name is compressed: just after its first compression pointer. Nil until a
    // pointer is found.
    var end: Int?
    // The iteration limit stops compression pointer loops. It is high enough for a name with the maximum number of
    // labels, even if each label is reached through a pointer.
    for _ in 0...DomainName.maxLength {
      guard position < bytes.count else { return nil }
      let length = Int(bytes[position])
      // If the top two bits are set, the other 14 bits of this byte and the next are a pointer to the rest of the name.
      if length >= 0xc0, position + 1 < bytes.count {
        end = end ?? position + 2
        position = (length & 0x3f) << 8 | Int(bytes[position + 1])
        continue
      }
      guard length < 64, position + length < bytes.count, name.count + length < DomainName.maxLength else { return nil }
      for index in position...position + length { name.append(DomainName.lowercased(bytes[index])) }
      position += length + 1
      if length == 0 {
        offset = end ?? position
        return DomainName(wire: name)
      }
    }
    return nil
  }

  mutating func record() -> Record? {
    guard let owner = name(), let type = integer(2), let recordClass = integer(2), let ttl = integer(4),
      let length = integer(2), offset + length <= bytes.count
    else { return nil }
    offset += length
    // RFC 2181, section 8: a TTL with its top bit set counts as zero.
    return Record(
      owner: owner, type: type, isInternetClass: recordClass == 1, ttl: ttl > Int32.max ? 0 : ttl,
      data: offset - length..<offset)
  }
}
