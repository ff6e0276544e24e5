import JSON

/// Picks the members of a result's value that the user asked for, such as those of `--extract` and `--save`.
struct ResultFields {
  private static let responseNames: Set = [
    "url", "http_version", "status", "headers", "body", "body_base64", "json", "bytes", "timing_ms",
  ]

  private let extracted: [String]
  private let omitted: Set<String>

  /// - Parameter reserved: the members that the job's flags add to each value.
  init(extracted: [String], reserved: [String]) {
    (self.extracted, omitted) = (extracted, Self.responseNames.union(reserved))
  }

  /// A failure or a redirect gets null for each extracted field, so that all results have the same names.
  func write(of value: JSONValue?, into fields: inout JSONWriter) {
    var missing = extracted
    value?.forEachMember { key, member in
      guard case let name = key.string, !omitted.contains(name) else { return }
      missing.removeAll { $0 == name }
      fields.member(name, member)
    }
    for name in missing { fields.member(name, JSONValue.null) }
  }
}
