/// A parsed DNS response to one question.
enum Response: Equatable {
  /// A conclusive result: addresses, NXDOMAIN or NODATA.
  case final(Resolution)
  case truncated
  /// This server failed to resolve the name, but another server or a later attempt may succeed.
  case rejected(LookupFailure)

  private enum Flag {
    static let response = 0x8000
    static let opcode = 0x7800
    static let authoritative = 0x0400
    static let truncated = 0x0200
    static let recursionAvailable = 0x0080
  }

  /// The RCODE values.
  private static let codes = (noError: 0, noSuchName: 3, refused: 5)
  /// The record TYPE values.
  private static let types = (cname: 5, soa: 6)

  /// Parses a DNS message. Returns nil if `bytes` is not a response to `question`. The caller must check the header ID
  /// and the source address.
  init?(_ bytes: [UInt8], to question: Question) {
    // Skip the ID, then read the flags and the four section counts.
    var reader = MessageReader(bytes, at: 2)
    guard let flags = reader.integer(2), flags & (Flag.response | Flag.opcode) == Flag.response,
      let questions = reader.integer(2), let answers = reader.integer(2), let authorities = reader.integer(2),
      reader.integer(2) != nil
    else { return nil }
    let code = flags & 15
    let isRejection = code != Self.codes.noError && code != Self.codes.noSuchName
    // The response must repeat the question. The exception is an error response without a question section, because
    // some servers send only a header.
    if questions > 0 || !isRejection {
      guard questions == 1, reader.name() == question.name, reader.integer(2) == question.family.rawValue,
        reader.integer(2) == 1
      else { return nil }
    }
    if isRejection {
      self = .rejected(code == Self.codes.refused ? .refused : .serverFailure)
    } else if flags & Flag.truncated != 0 {
      self = .truncated
    } else if code == Self.codes.noError, answers == 0, flags & (Flag.authoritative | Flag.recursionAvailable) == 0 {
      // An empty response that is neither authoritative nor from a recursive server is a referral. It does not show
      // whether the name exists, so treat it as a server failure.
      self = .rejected(.serverFailure)
    } else if let records = Self.records(answers, from: &reader) {
      if code == Self.codes.noError, let found = Self.addresses(for: question, in: records, of: bytes) {
        self = .final(found)
      } else {
        let ttl = Self.negativeTTL(in: Self.records(authorities, from: &reader) ?? [], of: bytes)
        self = .final(Resolution(.failure(code == Self.codes.noError ? .noAddress : .noSuchName), ttl: ttl))
      }
    } else {
      self = .rejected(.malformed)
    }
  }

  private static func records(_ count: Int, from reader: inout MessageReader) -> [MessageReader.Record]? {
    var records: [MessageReader.Record] = []
    for _ in 0..<min(count, DNSLimits.maxRecordsPerSection) {
      guard let record = reader.record() else { return nil }
      if record.isInternetClass { records.append(record) }
    }
    return records
  }

  /// Returns the addresses of the queried name in the answer section, or nil if there are none. Follows the CNAME
  /// chain, whose records may appear in any order. Addresses of names outside that chain are ignored.
  private static func addresses(
    for question: Question, in records: [MessageReader.Record], of bytes: [UInt8]
  ) -> Resolution? {
    var name = question.name
    var ttl = Int.max
    var addresses = [IPBytes]()
    for _ in 0...DNSLimits.maxCNAMEChainLength {
      for record in records where record.type == question.family.rawValue && record.owner == name {
        guard record.data.count == question.family.addressLength else { continue }
        let address = Array(bytes[record.data])
        if addresses.count < DNSLimits.maxAddressesPerFamily, !addresses.contains(address) { addresses.append(address) }
        ttl = min(ttl, record.ttl)
      }
      if !addresses.isEmpty { return Resolution(.success(addresses), ttl: .seconds(ttl)) }
      guard let alias = records.first(where: { $0.type == types.cname && $0.owner == name }) else { return nil }
      var reader = MessageReader(bytes, at: alias.data.lowerBound)
      guard let target = reader.name() else { return nil }
      name = target
      ttl = min(ttl, alias.ttl)
    }
    return nil
  }

  /// Returns the TTL of a negative response: the lesser of the SOA record's TTL and its MINIMUM field (RFC 2308,
  /// section 5), capped at `DNSLimits.maxNegativeTTL`.
  private static func negativeTTL(in records: [MessageReader.Record], of bytes: [UInt8]) -> Duration {
    // The data of an SOA record has at least 22 bytes: two names and five 32-bit fields, of which MINIMUM is the last.
    guard let soa = records.first(where: { $0.type == types.soa && $0.data.count >= 22 }) else {
      return DNSLimits.defaultNegativeTTL
    }
    var reader = MessageReader(bytes, at: soa.data.upperBound - 4)
    return min(.seconds(min(soa.ttl, reader.integer(4) ?? 0)), DNSLimits.maxNegativeTTL)
  }
}
