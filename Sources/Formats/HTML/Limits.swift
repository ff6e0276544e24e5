/// Limits of the HTML parser that keep time and memory linear in the input size. The HTML standard allows such limits,
/// and ordinary pages reach none of them.
enum Limits {
  /// The maximum input size, so that offsets fit in 32 bits. The rest of a longer input is ignored.
  static let inputBytes = 256 << 20
  /// The maximum depth of the stack of open elements, which bounds every search of it.
  static let openElements = 512
  /// The stack indexes that are dropped when the stack of open elements is full. The dropped elements stay in the tree,
  /// but no end tag matches them.
  static let droppedElements = 128..<384
  /// The maximum number of active formatting elements that are reconstructed. The oldest is evicted first.
  static let formattingElements = 32
  /// The input offset at which the parser first asks its caller whether to stop early. Later checkpoints come each time
  /// the offset doubles.
  static let firstCheckpoint = 512

  /// Returns the maximum number of formatting elements that are cloned for misnested tags. Past this limit, a
  /// formatting element ends where its parent does.
  static func clones(inputBytes: Int) -> Int { 256 + inputBytes / 4 }
}
