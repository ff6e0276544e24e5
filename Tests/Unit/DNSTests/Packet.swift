/// Builds responses byte by byte, independently of the codec under test.
struct Packet {
  let query: [UInt8]

  var type: UInt8 { query[query.count - 3] }
  var host: String {
    var labels = [String]()
    var offset = 12
    while query[offset] > 0 {
      labels.append(String(decoding: query[(offset + 1)...].prefix(Int(query[offset])), as: UTF8.self))
      offset += Int(query[offset]) + 1
    }
    return labels.joined(separator: ".")
  }

  static let ipv4: [UInt8] = [192, 0, 2, 1]
  static let ipv6: [UInt8] = [0x20, 1, 0x0d, 0xb8] + repeatElement(1, count: 12)

  var found: [UInt8] { response([Self.record(type, type == 1 ? Self.ipv4 : Self.ipv6)]) }
  var noData: [UInt8] { response() }
  var serverFailure: [UInt8] { response(flags: 0x8182) }
  var noSuchName: [UInt8] { response(flags: 0x8183) }
  var refused: [UInt8] { response(flags: 0x8185) }
  var truncated: [UInt8] { response(flags: 0x8380) }

  func response(_ answers: [[UInt8]] = [], authority: [[UInt8]] = [], flags: UInt16 = 0x8180) -> [UInt8] {
    var bytes = query
    bytes[2] = UInt8(flags >> 8)
    bytes[3] = UInt8(flags & 255)
    bytes[7] = UInt8(answers.count)
    bytes[9] = UInt8(authority.count)
    return bytes + (answers + authority).joined()
  }

  static func record(_ type: UInt8, _ data: [UInt8], owner: [UInt8] = [0xc0, 12], ttl: UInt8 = 200) -> [UInt8] {
    let fields: [UInt8] = [0, type, 0, 1, 0, 0, 0, ttl, 0, UInt8(data.count)]
    return owner + fields + data
  }

  static func name(_ label: String) -> [UInt8] { [UInt8(label.utf8.count)] + Array(label.utf8) + [0] }
}
