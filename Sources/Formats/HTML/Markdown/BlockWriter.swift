/// Writes Markdown blocks inside their container blocks (block quotes and list items). Empty containers are not
/// written. `MarkdownWriter` passes in each finished block, such as a paragraph or a table, and this type adds the list
/// markers, `> ` prefixes, indentation and blank lines.
///
/// A `work` parameter is the remaining work budget, which bounds the CPU time per page. Each function subtracts its
/// cost from the budget.
struct BlockWriter {
  enum Container: Equatable {
    case quote
    /// A list item. `list` is the HTML list element that it belongs to. `number` is nil in a bullet list.
    case item(list: Node, number: Int?)
  }

  /// The kind of a block. A `rule` is a thematic break (`---`).
  enum Kind { case paragraph, rule, other }

  /// An open container.
  private struct Level {
    let container: Container
    /// The last character of a list item's marker, such as `-` in a bullet or `.` in `1.`. In Markdown, an item whose
    /// delimiter differs from the previous item's starts a new list.
    var delimiter = ""
    /// The length of `prefix` outside this container.
    var outerPrefixLength = 0
    var hasBlankLine = false
  }

  /// The maximum container depth, which bounds the indentation. Markdown parsers drop content that is nested too
  /// deeply: markdown-it allows 20 levels and counts two for each list item.
  private static let depthLimit = 8

  private var output: [UInt8] = []
  private var levels: [Level] = []
  /// The number of started containers, which are the first entries of `levels`. A container is started when its marker
  /// is written, together with its first block.
  private var startedCount = 0
  /// The indentation and `> ` markers that begin each further line inside the started containers.
  private var prefix: [UInt8] = []
  /// The outermost started container that has been closed since the last block was written, or nil if there is none.
  private var endedLevel: Level?
  private var lastKind: Kind?
  /// The length of `output` before the last thematic break.
  private var endBeforeRule = 0

  /// The output, without its final line feed and without a trailing thematic break.
  var text: String {
    String(decoding: output.prefix(lastKind == .rule ? endBeforeRule : output.count).dropLast(), as: UTF8.self)
  }

  /// Opens a container and returns true, in which case the caller must call `close` later. Opens nothing and returns
  /// false if `depthLimit` containers are already open.
  mutating func open(_ container: Container) -> Bool {
    guard levels.count < Self.depthLimit else { return false }
    levels.append(Level(container: container))
    return true
  }

  mutating func close() {
    guard let level = levels.popLast(), levels.count < startedCount else { return }
    startedCount = levels.count
    endedLevel = level
    prefix.removeLast(prefix.count - level.outerPrefixLength)
  }

  mutating func writeRule(work: inout Int) {
    // A rule is skipped at the start of the output, after another rule, and as the first block of a container. The last
    // case protects list items: `- ---` parses as one thematic break, so the item would be lost.
    guard startedCount == levels.count, lastKind != nil, lastKind != .rule else { return }
    endBeforeRule = output.count
    write(Array("---".utf8), as: .rule, work: &work)
  }

  /// Writes a block inside the open containers. The output is incomplete if `work` becomes negative.
  mutating func write(_ block: [UInt8], as kind: Kind, work: inout Int) {
    if lastKind != nil, !isTight {
      writeBlankLine()
      if startedCount > 0 { levels[startedCount - 1].hasBlankLine = true }
    }
    output += prefix
    while startedCount < levels.count { startLevel() }
    block.withUnsafeBufferPointer { block in
      var start = 0
      while start < block.count, work >= 0 {
        let end = block.find("\n", from: start)
        if start == end {
          writeBlankLine()
        } else {
          if start > 0 { output += prefix }
          output += block.part(start..<end)
          output.append(0x0A)
        }
        start = end + 1
        work -= 1 + prefix.count
      }
    }
    lastKind = kind
    endedLevel = nil
  }

  /// Whether the next block starts a list item and can follow the previous block without a blank line.
  private var isTight: Bool {
    guard startedCount < levels.count, case .item(_, let number) = levels[startedCount].container else { return false }
    if let endedLevel { return continuesList && !endedLevel.hasBlankLine }
    // A list can interrupt a paragraph only if it is a bullet list or starts at 1.
    return lastKind == .paragraph && number ?? 1 == 1 && startedCount > 0
      && levels[startedCount - 1].container != .quote
  }

  /// Whether the item about to be started continues the list of the item that just ended. An ordered item does so only
  /// if its number is the next one: Markdown parsers ignore every number but a list's first, so only a new list can
  /// preserve a gap.
  private var continuesList: Bool {
    guard case .item(let list, let number) = endedLevel?.container else { return false }
    return levels[startedCount].container == .item(list: list, number: number.map { $0 + 1 })
  }

  private mutating func startLevel() {
    levels[startedCount].outerPrefixLength = prefix.count
    switch levels[startedCount].container {
    case .quote:
      output += "> ".utf8
      prefix += "> ".utf8
    case .item(_, let number):
      let (usual, other) = number == nil ? ("-", "*") : (".", ")")
      let delimiter = continuesList ? endedLevel?.delimiter ?? usual : endedLevel?.delimiter == usual ? other : usual
      let marker = "\(number.map(String.init) ?? "")\(delimiter) ".utf8
      levels[startedCount].delimiter = delimiter
      output += marker
      prefix += repeatElement(0x20, count: marker.count)
    }
    startedCount += 1
    endedLevel = nil
  }

  private mutating func writeBlankLine() {
    output += prefix.prefix(prefix.lastIndex { $0 != 0x20 }.map { $0 + 1 } ?? 0)
    output.append(0x0A)
  }
}
