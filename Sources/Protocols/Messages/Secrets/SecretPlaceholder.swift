package import JSON

/// Detects and escapes `{{$secret.NAME}}` placeholders. A task contains one instead of a secret, such as an API key,
/// and the node that runs the task replaces it with the secret's value.
///
/// Only the task template that the user wrote may contain a placeholder, not the input data (such as CSV rows) that is
/// filled into the template. If placeholders in input data were substituted too, the author of that data could have the
/// secret sent anywhere.
package enum SecretPlaceholder {
  package static let rejectionMessage =
    "the data contains a $secret placeholder, which is allowed only in a template or flag"

  static let marker = Array("{{$secret.".utf8)
  private static let unicodeEscape = Array("\\u".utf8)

  package static func occurrences(in text: ArraySlice<UInt8>) -> Int {
    var count = 0
    var rest = text
    while let start = rest.firstMatch(of: marker) {
      count += 1
      rest = rest[(start + marker.count)...]
    }
    return count
  }

  /// Counts the placeholders in a JSON value. Strings are decoded first, because JSON escapes can hide a placeholder.
  package static func occurrences(in value: JSONValue) -> Int {
    guard value.bytes.firstMatch(of: unicodeEscape) != nil else { return occurrences(in: value.bytes) }
    var count = value.string.map { occurrences(in: Array($0.utf8)[...]) } ?? 0
    value.forEachElement { count += occurrences(in: $0) }
    value.forEachMember { count += occurrences(in: Array($0.string.utf8)[...]) + occurrences(in: $1) }
    return count
  }

  /// Breaks up each placeholder by changing `$secret.` to `$secret .`. Use it on an error message that becomes a task
  /// argument: the message may quote input data, and a node would substitute a placeholder in the quote.
  package static func escaped(_ message: String) -> String {
    String(decoding: replacing("$secret.", with: "$secret .", in: Array(message.utf8)[...]), as: UTF8.self)
  }

  /// Returns an equal JSON value in which the `$` of each placeholder is written as `\u0024`. This prevents
  /// substitution, because coordinators and nodes look for placeholders in a task's raw bytes, without decoding
  /// escapes.
  package static func escaped(_ value: JSONValue) -> JSONValue {
    JSONValue(trusted: replacing("{{$secret.", with: #"{{\u0024secret."#, in: value.bytes))
  }

  /// Replaces each `old` with `new`, comparing bytes as a node does when it looks for placeholders. A `String` search
  /// would miss a match next to a combining character.
  private static func replacing(_ old: String, with new: String, in text: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    let old = Array(old.utf8)
    var replaced = [UInt8]()
    var rest = text
    while let start = rest.firstMatch(of: old) {
      replaced += rest[..<start]
      replaced += new.utf8
      rest = rest[(start + old.count)...]
    }
    return replaced.isEmpty ? text : (replaced + rest)[...]
  }
}
