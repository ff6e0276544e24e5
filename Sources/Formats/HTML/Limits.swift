/// What keeps a tree's time and memory linear in its input. The standard allows such limits; ordinary pages meet none.
enum Limits {
  /// The rest of a longer input is ignored, so that offsets fit 32 bits.
  static let inputBytes = 256 << 20
  /// Bounds every search of the stack of open elements. A full stack forgets `forgottenElements`: they stay in the
  /// tree, but no end tag matches them.
  static let openElements = 512
  static let forgottenElements = 128..<384
  /// Unclosed formatting elements that are reopened; the oldest gives way.
  static let formattingElements = 32
  /// After so many bytes, and each time that their number has doubled, a caller may end the parsing.
  static let firstCheckpoint = 512

  /// Copies of formatting elements, made for misnested tags. After these, formatting ends where its parent does.
  static func clones(inputBytes: Int) -> Int { 256 + inputBytes / 4 }
}
