package import JSON

/// A field of a result by its name, a full stop between the steps: `status`, `value.items.0.price`.
package struct ResultField: Equatable {
  let name: String
  let path: JSONPointer
  /// `value.content.type` may also be the member `content.type` of the value. A request that failed for its answer has
  /// no value: its status and URL stand in the error.
  let other: JSONPointer?

  /// Those that every coordinator gives, in the order of a table; all others are parts of `value`.
  package static let known = [
    "id", "index", "seq", "status", "value", "error", "error.code", "error.message", "error.retryable", "error.pointer",
    "error.http", "error.http.url", "error.http.status", "node", "attempts", "started_at", "queued_ms", "duration_ms",
    "meta", "late_ms", "error.http.body", "error.may_have_executed", "error.not_retried", "arrival_ms", "warnings",
  ]

  /// Parts of the value of an `http` task.
  private static let ofPages = ["status", "url", "headers", "body", "json", "bytes"]

  package init(_ name: String) {
    self.name = name
    let steps = name.split(separator: ".", omittingEmptySubsequences: false).map(String.init)
    path = JSONPointer(tokens: steps)
    other =
      steps.count > 2
      ? JSONPointer(tokens: [steps[0], steps.dropFirst().joined(separator: ".")])
      : steps.count == 2 && steps[0] == "value" ? JSONPointer(tokens: ["error", "http", steps[1]]) : nil
  }

  init(inputColumn heading: String) {
    (name, path, other) = ("meta.\(heading)", JSONPointer(tokens: ["meta", heading]), nil)
  }

  package func value(in result: JSONValue) -> JSONValue? { result.at(path) ?? other.flatMap { result.at($0) } }

  /// `value` for `value.price`: a result without it says nothing about the field's name.
  var parent: String? { path.tokens.count > 1 ? path.tokens[0] : nil }

  /// What is wrong with a part of the value that no `http` task gives, and is nearly the name of one that it gives.
  package static func problem(ofPage name: String) -> String? {
    let steps = name.split(separator: ".").map(String.init)
    guard steps.count == 2, steps[0] == "value", !ofPages.contains(steps[1]),
      let near = NearestName.of(steps[1], among: ofPages)
    else { return nil }
    return "no http task returns '\(name)'; did you mean value.\(near)?"
  }

  private static func problem(ofPart name: String, of parent: String) -> String? {
    let parts = known.filter { $0.hasPrefix(parent + ".") }
    guard !parts.isEmpty else { return "\(parent) has no subfields; did you mean \(swapped(name) ?? parent)?" }
    let isKnown = parts.contains { name == $0 || name.hasPrefix($0 + ".") }
    return isKnown ? nil : NearestName.of(name, among: parts).map { "no result has '\(name)'; did you mean \($0)?" }
  }

  /// `value.status` for `status.value`.
  private static func swapped(_ name: String) -> String? {
    let steps = name.split(separator: ".")
    return steps.count == 2 && steps[1] == "value" ? "value.\(steps[0])" : nil
  }

  /// What is wrong with a name that no result can have; nil for one that may be there.
  package static func problem(of name: String) -> String? {
    let first = String(name.prefix { $0 != "." })
    guard !known.contains(first) else {
      if name.hasSuffix(".") || name.contains("..") { return "'\(name)' has an empty path segment" }
      return first == name || first == "value" || first == "meta" ? nil : problem(ofPart: name, of: first)
    }
    if let near = NearestName.of(name, among: known) { return "no result has '\(name)'; did you mean \(near)?" }
    // `status_code` and `http_status` are what others call it.
    let part = ofPages.first { name.hasPrefix($0) || name.hasSuffix($0) } ?? name
    return "no result has '\(name)'; a task's output is in value: did you mean value.\(part)?"
  }
}
