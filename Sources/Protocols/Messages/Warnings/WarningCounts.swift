package import JSON

/// Counts of the warnings in many task results, by code, with the first message for each code as an example. They
/// summarize the warnings of a whole batch. A warning, such as `truncated`, marks a result as suspect without failing
/// its task; see `TaskWarnings`.
package struct WarningCounts: Equatable, Sendable {
  package struct Entry: Equatable, Sendable {
    package let code: String
    package fileprivate(set) var count: Int
    package let example: String
  }

  /// The counts, in order of first occurrence.
  package private(set) var entries: [Entry] = []

  package init() {}

  /// Reads the counts from the `warnings` member of a document.
  ///
  /// - Parameter document: The JSON of a batch or of its summary.
  package init(in document: JSONValue) {
    document["warnings"]?.forEachMember {
      add(Entry(code: $0.string, count: $1["count"]?.int ?? 0, example: $1["example"]?.string ?? ""))
    }
  }

  package var total: Int { entries.reduce(0) { $0 + $1.count } }

  package mutating func add(_ warnings: TaskWarnings) {
    for warning in warnings.all { add(Entry(code: warning.code, count: 1, example: warning.message)) }
  }

  /// Adds the warnings of a result line. If a result has warnings, the `warnings` array is its last member, so a line
  /// that does not end in `]}` is skipped without parsing.
  package mutating func add(ofResult line: ArraySlice<UInt8>) {
    guard line.dropLast(line.last == 0x0a ? 2 : 1).last == UInt8(ascii: "]"),
      let list = (try? JSONValue.parse(line, depthLimit: 2 * JSONLimits.depth))?["warnings"]
    else { return }
    add(TaskWarnings(json: list))
  }

  package mutating func add(code: String, _ message: String) { add(Entry(code: code, count: 1, example: message)) }

  package mutating func add(_ later: WarningCounts) { for entry in later.entries { add(entry) } }

  private mutating func add(_ entry: Entry) {
    if let index = entries.firstIndex(where: { $0.code == entry.code }) {
      entries[index].count += entry.count
    } else if entries.count < TaskWarnings.maxCodeCount {
      entries.append(entry)
    }
  }

  /// Writes the `warnings` member into an open object, unless there are no warnings.
  package func write(into document: inout JSONWriter) {
    guard !entries.isEmpty else { return }
    document.object("warnings") { object in
      for entry in entries {
        object.object(entry.code) {
          $0.member("count", entry.count)
          $0.member("example", entry.example)
        }
      }
    }
  }
}
