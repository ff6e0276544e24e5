// Decoders for the msgpack bodies of memberlist's messages. Each decoder lists its keys in the order of the fields in
// memberlist's Go struct. The order matters when a sender encodes the message as an array instead of a map.

extension MessagePackReader {
  mutating func uint32() throws(WireError) -> UInt32 { UInt32(try unsigned(upTo: UInt64(UInt32.max))) }
  mutating func port() throws(WireError) -> UInt16 { UInt16(try unsigned(upTo: UInt64(UInt16.max))) }

  /// Reads an integer that is a count or length, and throws `.tooLarge` if it exceeds `limit`.
  mutating func count(upTo limit: Int) throws(WireError) -> Int {
    let start = position
    let count = try unsigned(upTo: UInt64(Int64.max))
    guard count <= UInt64(limit) else { throw WireError(.tooLarge, at: start) }
    return Int(count)
  }

  /// Reads a member's six protocol version bytes. Returns nil if the field is empty. Throws for a field of 1 to 5
  /// bytes, because forwarding such a field would crash members that run memberlist 0.2.2.
  mutating func versions() throws(WireError) -> Versions? {
    let start = position
    guard let bytes = try data(), !bytes.isEmpty else { return nil }
    guard let versions = Versions(bytes: bytes) else { throw WireError(.badLength, at: start) }
    return versions
  }

  mutating func ping() throws(WireError) -> Ping {
    var ping = Ping(sequence: 0, node: "")
    var source = SourceFields()
    try fields(["SeqNo", "Node", "SourceAddr", "SourcePort", "SourceNode"]) { (reader, field) throws(WireError) in
      switch field {
      case 0: ping.sequence = try reader.uint32()
      case 1: ping.node = try reader.text()
      case 2: source.ip = try reader.data() ?? []
      case 3: source.port = try reader.port()
      default: source.name = try reader.text()
      }
    }
    ping.source = source.pingSource
    return ping
  }

  mutating func indirectPing() throws(WireError) -> IndirectPing {
    let start = position
    var sequence = UInt32(0)
    var node = ""
    var wantsNack = false
    var target: [UInt8] = []
    var targetPort: UInt16 = 0
    var source = SourceFields()
    try fields(["SeqNo", "Target", "Port", "Node", "Nack", "SourceAddr", "SourcePort", "SourceNode"]) {
      (reader, field) throws(WireError) in
      switch field {
      case 0: sequence = try reader.uint32()
      case 1: target = try reader.data() ?? []
      case 2: targetPort = try reader.port()
      case 3: node = try reader.text()
      case 4: wantsNack = try reader.bool()
      case 5: source.ip = try reader.data() ?? []
      case 6: source.port = try reader.port()
      default: source.name = try reader.text()
      }
    }
    guard let address = Swim.Address(ipBytes: target, port: targetPort) else { throw WireError(.badLength, at: start) }
    return IndirectPing(
      sequence: sequence, target: address, node: node, wantsNack: wantsNack, source: source.pingSource)
  }

  mutating func ack() throws(WireError) -> Ack {
    var ack = Ack(sequence: 0)
    try fields(["SeqNo", "Payload"]) { (reader, field) throws(WireError) in
      if field == 0 { ack.sequence = try reader.uint32() } else { ack.payload = try reader.data() }
    }
    return ack
  }

  mutating func nack() throws(WireError) -> Nack {
    var nack = Nack(sequence: 0)
    try fields(["SeqNo"]) { (reader, _) throws(WireError) in nack.sequence = try reader.uint32() }
    return nack
  }

  mutating func accusation() throws(WireError) -> SuspectOrDead {
    var accusation = SuspectOrDead(incarnation: 0, node: "", from: "")
    try fields(["Incarnation", "Node", "From"]) { (reader, field) throws(WireError) in
      switch field {
      case 0: accusation.incarnation = try reader.uint32()
      case 1: accusation.node = try reader.text()
      default: accusation.from = try reader.text()
      }
    }
    return accusation
  }

  mutating func alive() throws(WireError) -> Alive {
    let start = position
    var incarnation = UInt32(0)
    var node = ""
    var port = UInt16(0)
    var ip = [UInt8]()
    var meta = [UInt8]()
    var versions: Versions?
    try fields(["Incarnation", "Node", "Addr", "Port", "Meta", "Vsn"]) { (reader, field) throws(WireError) in
      switch field {
      case 0: incarnation = try reader.uint32()
      case 1: node = try reader.text()
      case 2: ip = try reader.data() ?? []
      case 3: port = try reader.port()
      case 4: meta = try reader.data() ?? []
      default: versions = try reader.versions()
      }
    }
    guard let address = Swim.Address(ipBytes: ip, port: port) else { throw WireError(.badLength, at: start) }
    return Alive(incarnation: incarnation, node: node, address: address, meta: meta, versions: versions)
  }

  /// Reads one member state of a push/pull. Returns `.failure` for a state that is well-formed but has invalid values,
  /// so that the caller can skip it and read the next one.
  ///
  /// A state without a name throws instead, which fails the whole message. Such a state can be encoded in a single byte
  /// (an empty map). If it were skippable, a peer could make the decoder skip a huge number of them at little cost to
  /// the peer.
  ///
  /// - Throws: `WireError` if the state is incomplete, malformed or has no name.
  mutating func pushPullState() throws(WireError) -> Result<PushPull.State, WireError> {
    let start = position
    var name = [UInt8]()
    var incarnation = UInt32(0)
    var port = UInt16(0)
    var ip = [UInt8]()
    var meta = [UInt8]()
    var versions = [UInt8]()
    var state: UInt64 = 0
    try fields(["Name", "Addr", "Port", "Meta", "Incarnation", "State", "Vsn"]) { (reader, field) throws(WireError) in
      switch field {
      case 0: name = try reader.data() ?? []
      case 1: ip = try reader.data() ?? []
      case 2: port = try reader.port()
      case 3: meta = try reader.data() ?? []
      case 4: incarnation = try reader.uint32()
      case 5: state = try reader.unsigned(upTo: .max)
      default: versions = try reader.data() ?? []
      }
    }
    guard !name.isEmpty else { throw WireError(.nameless, at: start) }
    guard let name = String(validating: name, as: UTF8.self) else { return .failure(WireError(.badText, at: start)) }
    guard let address = Swim.Address(ipBytes: ip, port: port), versions.isEmpty || versions.count >= Versions.byteCount
    else { return .failure(WireError(.badLength, at: start)) }
    guard let state = UInt8(exactly: state).flatMap({ MemberState(rawValue: $0) }) else {
      return .failure(WireError(.outOfRange, at: start))
    }
    return .success(
      PushPull.State(
        name: name, address: address, meta: meta, incarnation: incarnation, state: state,
        versions: Versions(bytes: versions)))
  }

  /// Reads the body of a compressed message and decompresses it. Throws `.tooLarge` if the result exceeds `limit`
  /// bytes, or if it exceeds both `Swim.Limits.decompressionAllowance` and `Swim.Limits.maxDecompressionRatio` times
  /// the compressed size.
  mutating func decompressedBody(limit: Int) throws(WireError) -> [UInt8] {
    let start = position
    var algorithm: UInt64 = 0
    var compressed: [UInt8] = []
    try fields(["Algo", "Buf"]) { (reader, field) throws(WireError) in
      if field == 0 { algorithm = try reader.unsigned(upTo: 255) } else { compressed = try reader.data() ?? [] }
    }
    // Algorithm 0 is LZW, the only one that memberlist defines.
    guard algorithm == 0 else { throw WireError(.unknownCompression, at: start) }
    let ratioLimit = max(Swim.Limits.decompressionAllowance, Swim.Limits.maxDecompressionRatio * compressed.count)
    let decompressed = try LZW.decompress(compressed, limit: min(limit, ratioLimit))
    guard !decompressed.isEmpty else { throw WireError(.emptyExpansion, at: start) }
    return decompressed
  }
}

/// The three optional fields of a ping or indirect ping that identify the sender and its reply address.
private struct SourceFields {
  var ip: [UInt8] = []
  var port: UInt16 = 0
  var name = ""

  var pingSource: PingSource? {
    let address = port == 0 ? nil : Swim.Address(ipBytes: ip, port: port)
    return address == nil && name.isEmpty ? nil : PingSource(name: name, address: address)
  }
}
