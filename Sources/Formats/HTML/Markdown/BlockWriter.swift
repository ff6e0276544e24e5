/// Writes Markdown's blocks inside their quotes and list items. A container that gets no block leaves no trace.
struct BlockWriter {
  enum Container: Equatable {
    case quote
    /// Without a number, the item has a bullet.
    case item(list: Node, number: Int?)
  }

  enum Kind { case paragraph, rule, other }

  private struct Level {
    let container: Container
    /// The last character of an item's marker. A different one begins a new list.
    var delimiter = ""
    /// The length of `prefix` outside this container.
    var outerPrefix = 0
    var hasBlankLine = false
  }

  /// Bounds the indentation. Parsers drop deeper content: markdown-it after 20 levels, of which an item takes two.
  private static let depthLimit = 8

  private var output: [UInt8] = []
  private var levels: [Level] = []
  /// How many of the levels have had a block.
  private var started = 0
  /// Continues the started levels on a new line.
  private var prefix: [UInt8] = []
  /// The outermost container that has ended since the last block.
  private var ended: Level?
  private var lastKind: Kind?
  private var endBeforeRule = 0

  /// Without a final line feed, and without a rule that separates nothing.
  var text: String {
    String(decoding: output.prefix(lastKind == .rule ? endBeforeRule : output.count).dropLast(), as: UTF8.self)
  }

  /// - Returns: false if the container is too deep. Otherwise `close` must follow.
  mutating func open(_ container: Container) -> Bool {
    guard levels.count < Self.depthLimit else { return false }
    levels.append(Level(container: container))
    return true
  }

  mutating func close() {
    guard let level = levels.popLast(), levels.count < started else { return }
    (started, ended) = (levels.count, level)
    prefix.removeLast(prefix.count - level.outerPrefix)
  }

  mutating func writeRule(work: inout Int) {
    // After a bullet, the dashes would make a rule of the whole line.
    guard started == levels.count, lastKind != nil, lastKind != .rule else { return }
    endBeforeRule = output.count
    write(Array("---".utf8), as: .rule, work: &work)
  }

  /// Incomplete if `work` becomes negative.
  mutating func write(_ block: [UInt8], as kind: Kind, work: inout Int) {
    if lastKind != nil, !isTight {
      writeBlankLine()
      if started > 0 { levels[started - 1].hasBlankLine = true }
    }
    output += prefix
    while started < levels.count { startLevel() }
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
    (lastKind, ended) = (kind, nil)
  }

  /// Whether the next block starts an item that needs no blank line before it.
  private var isTight: Bool {
    guard started < levels.count, case .item(_, let number) = levels[started].container else { return false }
    if let ended { return continuesList && !ended.hasBlankLine }
    // Only these lists can interrupt a paragraph.
    return lastKind == .paragraph && number ?? 1 == 1 && started > 0 && levels[started - 1].container != .quote
  }

  /// Parsers count from a list's first number, so a gap in the numbers begins a new list.
  private var continuesList: Bool {
    guard case .item(let list, let number) = ended?.container else { return false }
    return levels[started].container == .item(list: list, number: number.map { $0 + 1 })
  }

  private mutating func startLevel() {
    levels[started].outerPrefix = prefix.count
    switch levels[started].container {
    case .quote:
      output += "> ".utf8
      prefix += "> ".utf8
    case .item(_, let number):
      let (usual, other) = number == nil ? ("-", "*") : (".", ")")
      let delimiter = continuesList ? ended?.delimiter ?? usual : ended?.delimiter == usual ? other : usual
      let marker = "\(number.map(String.init) ?? "")\(delimiter) ".utf8
      levels[started].delimiter = delimiter
      output += marker
      prefix += repeatElement(0x20, count: marker.count)
    }
    (started, ended) = (started + 1, nil)
  }

  private mutating func writeBlankLine() {
    output += prefix.prefix(prefix.lastIndex { $0 != 0x20 }.map { $0 + 1 } ?? 0)
    output.append(0x0A)
  }
}
