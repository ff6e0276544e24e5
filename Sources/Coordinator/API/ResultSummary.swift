import Batch
import JSON

/// Results counted by a field, and their errors by code with an example each.
struct ResultSummary {
  /// The field's path inside a result; empty counts by status.
  private let path: [String]
  private(set) var results = 0
  /// By the field's text, in the order of first sight.
  private var groups: [String: Int] = [:]
  /// Results whose field has a value beyond the number of groups that are told.
  private var others = 0
  private var errors: [String: (count: Int, example: JSONValue)] = [:]

  init(by path: [String]) { self.path = path.isEmpty ? ["status"] : path }

  /// Counts by status, without looking at the values.
  init(byStatusOf lines: [ResultLine]) {
    self.init(by: [])
    results = lines.count { $0.status == .ok }
    if results > 0 { groups["ok"] = results }
    for line in lines where line.status != .ok { take(JSONValue(trusted: line.bytes.dropLast())) }
  }

  /// Adds later results. Both summaries count by status.
  mutating func add(_ later: ResultSummary) {
    results += later.results
    groups.merge(later.groups, uniquingKeysWith: +)
    errors.merge(later.errors) { ($0.count + $1.count, $0.example) }
  }

  mutating func take(_ result: JSONValue) {
    results += 1
    let text = (Self.field(path[...], of: result) ?? answered(result)).map(Self.text) ?? "(none)"
    if groups[text] != nil || groups.count < CoordinatorLimits.summaryGroups {
      groups[text, default: 0] += 1
    } else {
      others += 1
    }
    guard let error = result["error"] else { return }
    let code = error["code"]?.string ?? "internal"
    if let known = errors[code] {
      errors[code] = (known.count + 1, known.example)
    } else {
      errors[code] = (1, result.detached)
    }
  }

  /// A task that failed for the answer's status has no value: its status counts all the same.
  private func answered(_ result: JSONValue) -> JSONValue? {
    path.count == 2 && path[0] == "value" ? result["error"]?["http"]?[path[1]] : nil
  }

  func write(into writer: inout JSONWriter) {
    writer.member("results", results)
    writer.member("by", path.joined(separator: "."))
    writer.object("counts") { object in
      for (text, count) in groups.sorted(by: { ($1.value, $0.key) < ($0.value, $1.key) }) { object.member(text, count) }
      if others > 0 { object.member("(others)", others) }
    }
    writer.object("errors") { object in
      for (code, error) in errors.sorted(by: { $0.key < $1.key }) {
        object.object(code) {
          $0.member("count", error.count)
          $0.member("example", error.example)
        }
      }
    }
  }

  /// The name of a value's group, cut so that a summary stays small.
  private static func text(_ value: JSONValue) -> String {
    let text = value.string ?? value.text
    guard text.utf8.count > CoordinatorLimits.groupBytes else { return text }
    var (cut, room) = (String.UnicodeScalarView(), CoordinatorLimits.groupBytes)
    for scalar in text.unicodeScalars {
      room -= scalar.utf8.count
      if room < 0 { break }
      cut.append(scalar)
    }
    return String(cut) + "…"
  }

  /// A path's step into an array is a number.
  private static func field(_ path: ArraySlice<String>, of value: JSONValue) -> JSONValue? {
    value.at(JSONPointer(tokens: Array(path)))
  }
}
