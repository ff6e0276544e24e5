package import JSON

/// `{{$secret.NAME}}`, which a node replaces with the secret. Only the user's template may contain one: if input data
/// could, whoever wrote the data could have the secret sent anywhere.
package enum SecretPlaceholder {
  package static let refusal = "the data contains a $secret placeholder, which is allowed only in a template or flag"

  static let marker = Array("{{$secret.".utf8)
  private static let unicodeEscape = Array("\\u".utf8)

  package static func occurrences(in text: ArraySlice<UInt8>) -> Int {
    var (count, rest) = (0, text)
    while let start = rest.firstMatch(of: marker) { (count, rest) = (count + 1, rest[(start + marker.count)...]) }
    return count
  }

  /// Decodes strings first, because JSON escapes can hide a placeholder.
  package static func occurrences(in value: JSONValue) -> Int {
    guard value.bytes.firstMatch(of: unicodeEscape) != nil else { return occurrences(in: value.bytes) }
    var count = value.string.map { occurrences(in: Array($0.utf8)[...]) } ?? 0
    value.forEachElement { count += occurrences(in: $0) }
    value.forEachMember { count += occurrences(in: Array($0.string.utf8)[...]) + occurrences(in: $1) }
    return count
  }

  /// For a message that quotes input and becomes a task's argument.
  package static func disarmed(_ message: String) -> String {
    String(decoding: replacing("$secret.", with: "$secret .", in: Array(message.utf8)[...]), as: UTF8.self)
  }

  /// The same value with its placeholders in JSON escapes: members look for them in the bytes of a task.
  package static func disarmed(_ value: JSONValue) -> JSONValue {
    JSONValue(trusted: replacing("{{$secret.", with: #"{{\u0024secret."#, in: value.bytes))
  }

  /// Compares bytes, as a node does. `String` would miss a match that is next to a combining character.
  private static func replacing(_ old: String, with new: String, in text: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    let old = Array(old.utf8)
    var (replaced, rest) = ([UInt8](), text)
    while let start = rest.firstMatch(of: old) {
      replaced += rest[..<start]
      replaced += new.utf8
      rest = rest[(start + old.count)...]
    }
    return replaced.isEmpty ? text : (replaced + rest)[...]
  }
}
