package import JSON

/// A field of a result, named by a dot-separated path such as `status` or `value.items.0.price`.
package struct ResultField: Equatable {
  let name: String
  let path: JSONPointer
  /// The path to try if `path` has no value. There are two cases:
  /// - `value.content.type` may mean a member of the value that is named `content.type`.
  /// - A request that failed because of its response has no value, so `value.status` falls back to `error.http.status`.
  let fallback: JSONPointer?

  /// The standard fields that every coordinator provides, in table order. All other fields are parts of `value`.
  package static let standardNames = [
    "id", "index", "seq", "status", "value", "error", "error.code", "error.message", "error.retryable", "error.pointer",
    "error.http", "error.http.url", "error.http.status", "node", "attempts", "started_at", "queued_ms", "duration_ms",
    "meta", "late_ms", "error.http.body", "error.may_have_executed", "error.not_retried", "arrival_ms", "warnings",
  ]

  /// Parts of the value of an `http` task.
  private static let httpValueMembers = ["status", "url", "headers", "body", "json", "bytes"]

  package init(_ name: String) {
    self.name = name
    let steps = name.split(separator: ".", omittingEmptySubsequences: false).map(String.init)
    path = JSONPointer(tokens: steps)
    // A path with three or more components falls back to a member whose name contains the dots. `value.X` falls back to
    // `error.http.X`.
    fallback =
      steps.count > 2
      ? JSONPointer(tokens: [steps[0], steps.dropFirst().joined(separator: ".")])
      : steps.count == 2 && steps[0] == "value" ? JSONPointer(tokens: ["error", "http", steps[1]]) : nil
  }

  init(inputColumn heading: String) {
    name = "meta.\(heading)"
    path = JSONPointer(tokens: ["meta", heading])
    fallback = nil
  }

  package func value(in result: JSONValue) -> JSONValue? { result.at(path) ?? fallback.flatMap { result.at($0) } }

  /// The path's first component, such as `value` for `value.price`. A result that lacks the parent is no evidence that
  /// the field's name is wrong.
  var parent: String? { path.tokens.count > 1 ? path.tokens[0] : nil }

  /// Returns an error message if `name` looks like a misspelled member of an `http` task's value.
  package static func problem(ofPage name: String) -> String? {
    let steps = name.split(separator: ".").map(String.init)
    guard steps.count == 2, steps[0] == "value", !httpValueMembers.contains(steps[1]),
      let near = NearestName.of(steps[1], among: httpValueMembers)
    else { return nil }
    return "no http task returns '\(name)'; did you mean value.\(near)?"
  }

  /// Returns an error message if `name` is not a valid subfield of the standard field `parent`.
  private static func problem(ofPart name: String, of parent: String) -> String? {
    let parts = standardNames.filter { $0.hasPrefix(parent + ".") }
    guard !parts.isEmpty else { return "\(parent) has no subfields; did you mean \(swapped(name) ?? parent)?" }
    let isKnown = parts.contains { name == $0 || name.hasPrefix($0 + ".") }
    return isKnown ? nil : NearestName.of(name, among: parts).map { "no result has '\(name)'; did you mean \($0)?" }
  }

  /// Turns `status.value` into `value.status`; nil for a name of any other form.
  private static func swapped(_ name: String) -> String? {
    let steps = name.split(separator: ".")
    return steps.count == 2 && steps[1] == "value" ? "value.\(steps[0])" : nil
  }

  /// Returns an error message if no result can have this field; nil if the name may be valid.
  package static func problem(of name: String) -> String? {
    let first = String(name.prefix { $0 != "." })
    guard !standardNames.contains(first) else {
      if name.hasSuffix(".") || name.contains("..") { return "'\(name)' has an empty path segment" }
      return first == name || first == "value" || first == "meta" ? nil : problem(ofPart: name, of: first)
    }
    if let near = NearestName.of(name, among: standardNames) { return "no result has '\(name)'; did you mean \(near)?" }
    // Recognize names that other tools use, such as `status_code` and `http_status`.
    let part = httpValueMembers.first { name.hasPrefix($0) || name.hasSuffix($0) } ?? name
    return "no result has '\(name)'; a task's output is in value: did you mean value.\(part)?"
  }
}
