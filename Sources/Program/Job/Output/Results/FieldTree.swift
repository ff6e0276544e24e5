import JSON

/// A trie of the paths of the output columns, which finds all of their values in one pass over a result, however large
/// the result is. A step is one component of a path.
///
/// The trie is stored in flat arrays and uses offsets, because references and slices would cause reference counting at
/// each step of each row.
struct FieldTree: Equatable {
  private struct Node: Equatable {
    /// The range of its step in `names`.
    var name = 0..<0
    var children = 0..<0
    /// The range in `columns` of the columns whose path ends at this node.
    var columns = 0..<0
  }

  private struct Column: Equatable {
    let index: Int
    /// Whether this is the field's fallback path, which applies only if the primary path has no value.
    let isFallback: Bool
  }

  private typealias Path = (steps: ArraySlice<String>, column: Column)

  /// The root is first.
  private var nodes = [Node()]
  private var names: [UInt8] = []
  private var columns: [Column] = []

  init(_ fields: [ResultField]) {
    var paths: [Path] = []
    for (index, field) in fields.enumerated() {
      paths.append((field.path.tokens[...], Column(index: index, isFallback: false)))
      if let other = field.fallback { paths.append((other.tokens[...], Column(index: index, isFallback: true))) }
    }
    add(paths, at: 0)
  }

  private mutating func add(_ paths: [Path], at node: Int) {
    let firstColumn = columns.count
    var branches: [(step: String, paths: [Path])] = []
    for (steps, column) in paths {
      guard let step = steps.first else {
        columns.append(column)
        continue
      }
      let branch = branches.firstIndex { $0.step.utf8.elementsEqual(step.utf8) } ?? branches.count
      if branch == branches.count { branches.append((step, [])) }
      branches[branch].paths.append((steps.dropFirst(), column))
    }
    let children = nodes.count..<nodes.count + branches.count
    nodes[node].columns = firstColumn..<columns.count
    nodes[node].children = children
    for (step, _) in branches {
      nodes.append(Node(name: names.count..<names.count + step.utf8.count))
      names += step.utf8
    }
    for (child, branch) in zip(children, branches) { add(branch.paths, at: child) }
  }

  /// Stores the byte range of each field's value in its element of `cells`. The cells of missing fields stay unchanged.
  ///
  /// - Returns: false if a nested object or array that the tree has entered may have a member without a column.
  ///   Top-level members do not count.
  @discardableResult
  func collect(from result: JSONValue, into cells: inout [Range<Int>?]) -> Bool {
    collect(0..<result.bytes.count, of: result, at: 0, into: &cells)
  }

  private func collect(_ value: Range<Int>, of result: JSONValue, at node: Int, into cells: inout [Range<Int>?]) -> Bool
  {
    for column in nodes[node].columns where !columns[column].isFallback || cells[columns[column].index] == nil {
      cells[columns[column].index] = value
    }
    guard !nodes[node].children.isEmpty else { return true }
    let bytes = result.bytes.span
    guard bytes[value.lowerBound] == UInt8(ascii: "{") else {
      if bytes[value.lowerBound] == UInt8(ascii: "[") { collectElements(value, of: result, at: node, into: &cells) }
      return false
    }
    var cursor = MemberCursor(at: value.lowerBound, in: bytes)
    var isCovered = true
    while let member = cursor.next(in: bytes) {
      let hasColumns = child(of: node, for: member, in: bytes).map {
        collect(member.value, of: result, at: $0, into: &cells)
      }
      // A member without a child node has no column, which is normal at the root (node 0).
      isCovered = isCovered && (hasColumns ?? (node == 0))
    }
    return isCovered
  }

  private func child(of node: Int, for member: MemberCursor.Member, in bytes: Span<UInt8>) -> Int? {
    // A name with JSON escapes may match although its length differs.
    for child in nodes[node].children where nodes[child].name.count == member.name.count || member.hasEscape {
      let isNamed = names.span.extracting(nodes[child].name).withUnsafeBufferPointer { member.isNamed($0, in: bytes) }
      if isNamed { return child }
    }
    return nil
  }

  private func collectElements(_ value: Range<Int>, of result: JSONValue, at node: Int, into cells: inout [Range<Int>?])
  {
    for child in nodes[node].children {
      let step = String(decoding: names[nodes[child].name], as: UTF8.self)
      guard let element = result[offsets: value].at(JSONPointer(tokens: [step]))?.bytes else { continue }
      // Slices share the indexes of their base.
      let start = element.startIndex - result.bytes.startIndex
      _ = collect(start..<start + element.count, of: result, at: child, into: &cells)
    }
  }
}
