import Clockwork

/// Blocks of all kinds by chance, and what they hold: a second opinion that no packer gives, since packers use neither
/// every length of a code nor every distance.
struct RandomDeflate {
  private(set) var text: [UInt8] = []
  private var writer: DeflateWriter
  private var dice: SplitMix64

  /// - Parameter header: what stands before the blocks.
  init(seed: UInt64, behind header: [UInt8] = DeflateWriter.gzipHeader) {
    dice = SplitMix64(seed: seed)
    writer = DeflateWriter(behind: header)
    for left in (0..<Int.random(in: 1...5, using: &dice)).reversed() { block(isLast: left == 0) }
  }

  /// With the trailer of gzip.
  var gzip: [UInt8] {
    var writer = writer
    writer.trailer(text)
    return writer.bytes
  }

  var bare: [UInt8] { writer.bytes }

  private mutating func block(isLast: Bool) {
    switch Int.random(in: 0..<4, using: &dice) {
    case 0:
      let bytes = (0..<Int.random(in: 0...300, using: &dice)).map { _ in UInt8.random(in: 0...255, using: &dice) }
      writer.stored(bytes, isLast: isLast)
      text += bytes
    case 1:
      writer.bits(isLast ? 0b011 : 0b010, 3)
      let literals = (0..<288).map { $0 < 144 ? 8 : $0 < 256 ? 9 : $0 < 280 ? 7 : 8 }
      symbols(literals, [Int](repeating: 5, count: 32))
    default:
      let literals = lengths(257 + Int.random(in: 0...29, using: &dice), with: 256)
      let distances = lengths(1 + Int.random(in: 0...29, using: &dice), with: 0)
      writer.dynamicHead(literals: literals, distances: distances, isLast: isLast, repeats: &dice)
      symbols(literals, distances)
    }
  }

  /// The lengths of a code for some of the symbols, one of them for sure. A code grows by splitting what there is.
  private mutating func lengths(_ count: Int, with symbol: Int) -> [Int] {
    var codes = [1, 1]
    let (wanted, isDeep) = (Int.random(in: 1...count, using: &dice), Bool.random(using: &dice))
    while codes.count < wanted {
      let place = isDeep ? codes.count - 1 : Int.random(in: 0..<codes.count, using: &dice)
      guard let open = codes[place] < 15 ? place : codes.firstIndex(where: { $0 < 15 }) else { break }
      codes[open] += 1
      codes.append(codes[open])
    }
    var symbols = (0..<count).filter { $0 != symbol }.shuffled(using: &dice)
    symbols.insert(symbol, at: 0)
    var lengths = [Int](repeating: 0, count: count)
    // One symbol alone has a code of one bit.
    for (symbol, length) in zip(symbols, codes.shuffled(using: &dice)) { lengths[symbol] = length }
    return lengths
  }

  private mutating func symbols(_ literals: [Int], _ distances: [Int]) {
    let (codes, far) = (DeflateWriter.codes(literals), DeflateWriter.codes(distances))
    let used = (0..<min(286, literals.count)).filter { literals[$0] > 0 && $0 != 256 }
    let usedFar = (0..<min(30, distances.count)).filter { distances[$0] > 0 }
    for _ in 0..<(used.isEmpty ? 0 : Int.random(in: 0...400, using: &dice)) {
      guard let symbol = used.randomElement(using: &dice) else { break }
      if symbol < 256 {
        writer.code(codes[symbol])
        text.append(UInt8(symbol))
      } else if let place = usedFar.filter({ Self.distance($0).base <= text.count }).randomElement(using: &dice) {
        writer.code(codes[symbol])
        let length = number(Self.length(symbol))
        writer.code(far[place])
        let distance = number(Self.distance(place), upTo: text.count)
        for _ in 0..<length { text.append(text[text.count - distance]) }
      }
    }
    writer.code(codes[256])
  }

  /// Writes extra bits by chance.
  private mutating func number(_ range: (base: Int, extra: Int), upTo most: Int = .max) -> Int {
    let extra = Int.random(in: 0...min((1 << range.extra) - 1, most - range.base), using: &dice)
    writer.bits(extra, range.extra)
    return range.base + extra
  }

  /// RFC 1951, section 3.2.5.
  private static func length(_ symbol: Int) -> (base: Int, extra: Int) {
    let place = symbol - 257
    if place < 8 || place == 28 { return (place == 28 ? 258 : 3 + place, 0) }
    let extra = place / 4 - 1
    return (3 + (4 + place % 4) << extra, extra)
  }

  private static func distance(_ place: Int) -> (base: Int, extra: Int) {
    place < 4 ? (1 + place, 0) : (1 + (2 + place % 2) << (place / 2 - 1), place / 2 - 1)
  }
}
