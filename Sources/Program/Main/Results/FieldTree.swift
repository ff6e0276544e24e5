import JSON

/// Fields by their steps, so that one walk over a result finds them all, however long the page is that it holds.
///
/// A class, because a walk would copy a struct's arrays at each step. It does not change after `init`.
final class FieldTree: Equatable {
  /// The columns whose field this is.
  @exclusivity(unchecked) private var columns: [Int] = []
  /// The same for a name that may also be read in this way; the usual one wins.
  @exclusivity(unchecked) private var otherColumns: [Int] = []
  @exclusivity(unchecked) private var steps: [String] = []
  /// Of `steps` in bytes, which rules out most names without touching a string.
  @exclusivity(unchecked) private var lengths: [Int] = []
  @exclusivity(unchecked) private var branches: [FieldTree] = []

  init(_ fields: [ResultField] = []) {
    for (column, field) in fields.enumerated() {
      add(field.path.tokens[...], column, isOther: false)
      if let other = field.other { add(other.tokens[...], column, isOther: true) }
    }
  }

  static func == (left: FieldTree, right: FieldTree) -> Bool {
    (left.columns, left.otherColumns, left.steps, left.branches)
      == (right.columns, right.otherColumns, right.steps, right.branches)
  }

  private func add(_ path: ArraySlice<String>, _ column: Int, isOther: Bool) {
    guard let step = path.first else {
      if isOther { otherColumns.append(column) } else { columns.append(column) }
      return
    }
    let place = steps.firstIndex(of: step) ?? steps.count
    if place == steps.count {
      steps.append(step)
      lengths.append(step.utf8.count)
      branches.append(FieldTree())
    }
    branches[place].add(path.dropFirst(), column, isOther: isOther)
  }

  private func step(for key: borrowing JSONKey) -> Int? {
    let count = key.count
    for index in 0..<lengths.count where lengths[index] == count { if key == steps[index] { return index } }
    return nil
  }

  /// Puts each field's value at its column; those that are not there stay as they are.
  ///
  /// - Returns: whether the tree has a step for every member of the objects below the root that it has entered.
  @discardableResult
  func collect(from value: JSONValue, into cells: inout [JSONValue?], isRoot: Bool = true) -> Bool {
    for index in columns.indices { cells[columns[index]] = value }
    for index in otherColumns.indices where cells[otherColumns[index]] == nil { cells[otherColumns[index]] = value }
    guard !branches.isEmpty else { return true }
    var isCovered = value.kind == .object
    if value.kind == .array {
      for (place, step) in steps.enumerated() {
        if let element = value.at(JSONPointer(tokens: [step])) { branches[place].collect(from: element, into: &cells) }
      }
    }
    value.forEachMember { key, member in
      let hasColumns = step(for: key).map { branches[$0].collect(from: member, into: &cells, isRoot: false) }
      isCovered = isCovered && (hasColumns ?? isRoot)
    }
    return isCovered
  }
}
