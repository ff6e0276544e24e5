/// Limits of the HTML parser that keep time and memory linear in the input size. The HTML standard allows such limits,
/// and ordinary pages reach none of them.
enum Limits {
  /// The maximum input size. It keeps offsets within 32 bits. Any input beyond this size is ignored.
  static let inputBytes = 256 << 20
  /// The maximum depth of the stack of open elements. It bounds the cost of searching the stack.
  static let openElements = 512
  /// The indexes of the entries that are dropped from the stack of open elements when it is full. The dropped elements
  /// stay in the tree, but their end tags no longer match them.
  static let droppedElements = 128..<384
  /// The maximum number of entries after the last marker in the HTML Standard's list of active formatting elements. The
  /// parser uses that list to reopen elements such as `b`. At the limit, adding an entry evicts the oldest one.
  static let formattingElements = 32
  /// The input offset at which `TreeBuilder.build` can first call its `shouldStop` closure to end parsing early. Each
  /// later checkpoint is at twice the offset of the previous one, or later.
  static let firstCheckpoint = 512

  /// Returns the maximum number of formatting elements that the parser clones in one document to repair misnested tags.
  /// For example, `<p><b>x</p>y` needs a second `b` around `y`. Past this limit, a formatting element ends where its
  /// parent does.
  static func clones(inputBytes: Int) -> Int { 256 + inputBytes / 4 }
}
