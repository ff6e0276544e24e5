import JSON

/// Finds a secret whichever of its characters are escaped for a URL, JSON or HTML. Encoders differ in what they escape,
/// but leave ASCII letters and digits alone, so the search starts from the longest run of those.
struct EscapedSecret: Sendable, Equatable {
  /// The spellings of one character, longest first.
  private typealias Spellings = [[UInt8]]

  private static let entities: [Unicode.Scalar: [String]] = [
    "&": ["&amp;"], "<": ["&lt;"], ">": ["&gt;"], "\"": ["&quot;"], "'": ["&apos;", "&#039;"], " ": ["+"], "/": ["\\/"],
  ]

  let anchor: [UInt8]
  private let before: [Spellings]
  private let after: [Spellings]

  /// Nil for a secret with no letter or digit, or with nothing else.
  init?(_ secret: String) {
    let scalars = Array(secret.unicodeScalars)[...]
    let runs = scalars.split { !Self.isPlain($0) }
    guard let run = runs.max(by: { $0.count < $1.count }), run.count < scalars.count else { return nil }
    let spellings = Dictionary(uniqueKeysWithValues: Set(scalars).map { ($0, Self.spellings(of: $0)) })
    anchor = run.map { UInt8(ascii: $0) }
    before = scalars[..<run.startIndex].reversed().compactMap { spellings[$0] }
    after = scalars[run.endIndex...].compactMap { spellings[$0] }
  }

  func ranges(in bytes: [UInt8]) -> [Range<Int>] {
    var (ranges, offset) = ([Range<Int>](), 0)
    while let position = bytes[offset...].firstMatch(of: anchor) {
      let match = match(in: bytes, anchoredAt: position)
      if let match { ranges.append(match) }
      offset = match?.upperBound ?? position + 1
    }
    return ranges
  }

  private func match(in bytes: [UInt8], anchoredAt position: Int) -> Range<Int>? {
    var (start, end) = (position, position + anchor.count)
    for spellings in after {
      guard let found = spellings.first(where: { bytes[end...].starts(with: $0) }) else { return nil }
      end += found.count
    }
    for spellings in before {
      guard let found = spellings.first(where: { bytes[..<start].suffix($0.count) == $0[...] }) else { return nil }
      start -= found.count
    }
    return start..<end
  }

  private static func isPlain(_ scalar: Unicode.Scalar) -> Bool {
    (scalar.value | 0x20) &- 0x61 < 26 || scalar.value &- 0x30 < 10
  }

  private static func spellings(of scalar: Unicode.Scalar) -> Spellings {
    let text = String(scalar)
    guard !isPlain(scalar) else { return [Array(text.utf8)] }
    func hex(_ value: some BinaryInteger, _ width: Int) -> String {
      let digits = String(value, radix: 16, uppercase: true)
      return String(repeating: "0", count: max(0, width - digits.count)) + digits
    }
    let numeric = [
      text.utf8.map { "%" + hex($0, 2) }.joined(), text.utf16.map { "\\u" + hex($0, 4) }.joined(),
      "&#x\(hex(scalar.value, 2));", "&#\(scalar.value);",
    ]
    let texts = Set([text] + numeric + numeric.map { $0.lowercased() } + entities[scalar, default: []])
    let json = Array(JSONValue.string(text).bytes.dropFirst().dropLast())
    return (texts.sorted().map { Array($0.utf8) } + [json]).sorted { $0.count > $1.count }
  }
}
