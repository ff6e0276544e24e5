import HTTP
package import JSON

/// Masks credentials in task results and error messages before they are displayed or returned by the API. It detects
/// them by field name (`CredentialName`), by syntax (`CredentialScanner`), and by comparison with known credential
/// values, which a server may echo in its response.
package struct Redactor: Sendable {
  /// The text that replaces a credential.
  package static let mask = "…"

  /// The minimum length of a known value. Shorter values would match ordinary text.
  private static let minValueLength = 4
  /// The length at which a prefix of a known value counts as a match, because a message may quote only the start of the
  /// value. This also bounds the work per byte.
  private static let sufficientPrefixLength = 16
  private static let maxValueCount = 512

  /// The known credential values, indexed by their first byte.
  private var values: [UInt8: Set<[UInt8]>] = [:]
  private var valueCount = 0

  /// Creates a redactor with no known values. `RedactedTask.redactor` provides one that knows a task's credentials.
  package init() {}

  /// Returns whether the text contains `mask`. The search for 0xe2, the first UTF-8 byte of `mask`, is a fast precheck.
  package static func hasMask(_ text: String) -> Bool { text.utf8.contains(0xe2) && text.contains(mask) }

  /// Adds a credential to the known values, along with its percent-encoded and decoded forms. The secret parts of a
  /// compound credential are also added on their own, shown here in capitals: `Bearer TOKEN`, `a=COOKIE; b=COOKIE`,
  /// `user:PASSWORD`.
  package mutating func addKnownValue(_ credential: String) {
    guard valueCount < Self.maxValueCount else { return }
    let bytes = Array(credential.utf8)
    let parts = bytes.split(separator: UInt8(ascii: ";")).compactMap { part in
      part.dropFirst().firstIndex(where: " =:".utf8.contains).map { Array(part[($0 + 1)...]) }
    }
    let encodings = [
      Array(PercentEncoding.encoded(credential).utf8), PercentEncoding.decoded(bytes, plusIsSpace: true),
    ]
    for value in [bytes] + encodings + parts where value.count >= Self.minValueLength && valueCount < Self.maxValueCount
    {
      if values[value[0], default: []].insert(value).inserted { valueCount += 1 }
    }
  }

  /// Returns the text with its credentials masked.
  package func text(_ text: String) -> String {
    let bytes = Array(text.utf8)
    let ranges = CredentialScanner(text: bytes, isRequest: false).ranges + rangesOfKnownValues(in: bytes)
    return ranges.isEmpty ? text : Self.masking(ranges, in: bytes)
  }

  /// Redacts a task result or any other JSON document. Only the members that can hold user data, such as `id`,
  /// `message` and `value`, are redacted, at any depth.
  ///
  /// - Parameter keepsValue: If true, a `value` member is left unchanged, except that its `url` member is redacted.
  package func document(_ document: JSONValue, keepsValue: Bool = false) -> JSONValue {
    document.mapChildren { name, child in
      switch name {
      case "value" where keepsValue:
        child["url"] == nil ? child : child.mapChildren { $0 == "url" ? redactedData($1) : $1 }
      case "value", "id", "submitted_id", "message", "url", "body", "traceback", "exception", "output":
        redactedData(child)
      default: self.document(child, keepsValue: keepsValue)
      }
    }
  }

  /// Redacts arbitrary JSON: masks the credentials in its strings, and the values of members with credential names.
  private func redactedData(_ value: JSONValue) -> JSONValue {
    if let string = value.string { return .string(text(string)) }
    return value.mapChildren { name, child in
      CredentialName(name.utf8) == .certain ? Self.masked(child) { _ in } : redactedData(child)
    }
  }

  /// Returns the ranges at which known credential values occur in the text. A prefix of a value also matches if it has
  /// `sufficientPrefixLength` bytes, or if it has `minValueLength` bytes and an ellipsis follows it.
  package func rangesOfKnownValues(in text: [UInt8]) -> [Range<Int>] {
    guard valueCount > 0 else { return [] }
    var found: [Range<Int>] = []
    var offset = 0
    while offset < text.count {
      var longest = 0
      for value in values[text[offset]] ?? [] {
        var common = 1
        while common < value.count, offset + common < text.count, value[common] == text[offset + common] { common += 1 }
        let isTruncated = common >= Self.minValueLength && text[(offset + common)...].starts(with: "…".utf8)
        if isTruncated || common >= min(value.count, Self.sufficientPrefixLength) { longest = max(longest, common) }
      }
      if longest > 0 { found.append(offset..<offset + longest) }
      offset += max(1, longest)
    }
    return found
  }

  /// Masks every string in `value`, and every number of at least `minValueLength` characters, and passes each original
  /// to `found`. The structure is preserved. Booleans and shorter numbers are kept, because they are settings rather
  /// than credentials.
  package static func masked(_ value: JSONValue, found: (String) -> Void) -> JSONValue {
    guard value.kind == .string || value.kind == .number && value.bytes.count >= minValueLength else {
      return value.mapChildren { masked($1, found: found) }
    }
    found(value.string ?? value.text)
    return .string(mask)
  }

  /// Returns the text with each range replaced by `mask`. Overlapping ranges share one mask.
  package static func masking(_ ranges: [Range<Int>], in text: [UInt8]) -> String {
    var masked: [UInt8] = []
    var end = 0
    for range in ranges.sorted(by: { $0.lowerBound < $1.lowerBound }) {
      if range.lowerBound >= end { masked += text[end..<range.lowerBound] + mask.utf8 }
      end = max(end, range.upperBound)
    }
    return String(decoding: masked + text[end...], as: UTF8.self)
  }
}

extension JSONValue {
  /// Returns a copy with each object member or array element transformed. For array elements, `name` is empty.
  package func mapChildren(_ transform: (_ name: String, JSONValue) -> JSONValue) -> JSONValue {
    var writer = JSONWriter()
    switch kind {
    case .object: writer.object { object in forEachMember { object.member($0.string, transform($0.string, $1)) } }
    case .array: writer.array { array in forEachElement { array.value(transform("", $0)) } }
    default: return self
    }
    return JSONValue(trusted: writer.bytes[...])
  }
}
