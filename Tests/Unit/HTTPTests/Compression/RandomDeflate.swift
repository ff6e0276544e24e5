import Clockwork

/// A random DEFLATE stream with blocks of all types, and its uncompressed contents. It covers cases that real
/// compressors do not produce, since they use neither every code length nor every distance.
struct RandomDeflate {
  private(set) var text: [UInt8] = []
  private var writer: DeflateWriter
  private var dice: SplitMix64

  /// - Parameter header: the bytes that precede the blocks.
  init(seed: UInt64, behind header: [UInt8] = DeflateWriter.gzipHeader) {
    dice = SplitMix64(seed: seed)
    writer = DeflateWriter(behind: header)
    for left in (0..<Int.random(in: 1...5, using: &dice)).reversed() { block(isLast: left == 0) }
  }

  /// The stream followed by a gzip trailer.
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

  /// Returns the code lengths of a random Huffman code for a subset of `count` symbols that always includes `symbol`.
  /// The code tree is grown by splitting leaves.
  private mutating func lengths(_ count: Int, with symbol: Int) -> [Int] {
    var codes = [1, 1]
    let wanted = Int.random(in: 1...count, using: &dice)
    let isDeep = Bool.random(using: &dice)
    while codes.count < wanted {
      let place = isDeep ? codes.count - 1 : Int.random(in: 0..<codes.count, using: &dice)
      guard let open = codes[place] < 15 ? place : codes.firstIndex(where: { $0 < 15 }) else { break }
      codes[open] += 1
      codes.append(codes[open])
    }
    var symbols = (0..<count).filter { $0 != symbol }.shuffled(using: &dice)
    symbols.insert(symbol, at: 0)
    var lengths = [Int](repeating: 0, count: count)
    // If there is only one symbol, it gets a one-bit code.
    for (symbol, length) in zip(symbols, codes.shuffled(using: &dice)) { lengths[symbol] = length }
    return lengths
  }

  private mutating func symbols(_ literals: [Int], _ distances: [Int]) {
    let codes = DeflateWriter.codes(literals)
    let far = DeflateWriter.codes(distances)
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

  /// Writes random extra bits, and returns the length or distance that they encode.
  private mutating func number(_ range: (base: Int, extra: Int), upTo most: Int = .max) -> Int {
    let extra = Int.random(in: 0...min((1 << range.extra) - 1, most - range.base), using: &dice)
    writer.bits(extra, range.extra)
    return range.base + extra
  }

  /// Returns the base length and the number of extra bits of a length symbol (RFC 1951, section 3.2.5).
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
