import HTTP
package import JSON

/// The secrets of a batch of tasks, by name. A task refers to a secret with a `{{$secret.NAME}}` placeholder and never
/// contains the value. The node that runs the task substitutes the value.
package struct Secrets: Sendable, Equatable, CustomStringConvertible {
  /// A validation error. Its message never includes a secret's value.
  package struct ValidationError: Error, Equatable { package let message: String }

  package static let maximumCount = 64
  package static let maximumBytes = 64 << 10
  /// The header that carries the secrets, as percent-encoded JSON, when the request body is NDJSON or empty.
  package static let header = "Ignareo-Secrets"

  /// The dummy value that replaces each placeholder when a task is validated without its secrets.
  package static let dummyValue = "secret"

  private static let marker = SecretPlaceholder.marker
  private static let linePrefix = Array("{\"secrets\":".utf8)

  private var values: [String: String]

  package init() { values = [:] }

  package init(_ values: [String: String]) throws(ValidationError) {
    for (name, value) in values {
      guard Self.isName(name.utf8) else {
        throw ValidationError(message: "a secret's name has 1 to 128 letters, digits or _")
      }
      guard !value.isEmpty else { throw ValidationError(message: "the secret \(name) is empty") }
    }
    guard values.count <= Self.maximumCount, values.values.reduce(0, { $0 + $1.utf8.count }) <= Self.maximumBytes else {
      throw ValidationError(message: "a batch has at most \(Self.maximumCount) secrets, of 64 KiB together")
    }
    self.values = values
  }

  package init(json: JSONValue) throws(ValidationError) {
    guard let members = json.members, members.allSatisfy({ $0.value.kind == .string }) else {
      throw ValidationError(message: "secrets must be an object of strings, such as {\"API_KEY\":\"…\"}")
    }
    try self.init(Dictionary(members.map { ($0.key.string, $0.value.string ?? "") }) { $1 })
  }

  package var isEmpty: Bool { values.isEmpty }
  package var names: [String] { values.keys.sorted() }
  package var description: String { "secrets \(names)" }
  package var mask: SecretMask { SecretMask(named: values) }
  package var json: JSONValue { .object { object in for name in names { object.member(name, values[name] ?? "") } } }

  package func merging(_ newer: Secrets) throws(ValidationError) -> Secrets {
    try Secrets(values.merging(newer.values) { $1 })
  }

  package func isSubset(of other: Secrets) -> Bool { values.allSatisfy { other.values[$0.key] == $0.value } }

  package func removing(_ names: Set<String>) -> Secrets {
    var rest = self
    for name in names { rest.values[name] = nil }
    return rest
  }

  // MARK: Wire format

  /// The NDJSON line that carries the secrets to a node. It precedes the task lines of a shard (a group of tasks sent
  /// in one request).
  package var line: [UInt8] { Self.linePrefix + json.bytes + Array("}\n".utf8) }

  package init?(line: ArraySlice<UInt8>) {
    guard line.starts(with: Self.linePrefix), let json = (try? JSONValue.parse(line))?["secrets"] else { return nil }
    try? self.init(json: json)
  }

  // MARK: Placeholders

  /// Returns whether the JSON contains a secret placeholder.
  package static func areUsed(in json: ArraySlice<UInt8>) -> Bool { json.firstMatch(of: marker) != nil }

  package static func names(usedIn json: ArraySlice<UInt8>) -> Set<String> {
    var names: Set<String> = []
    _ = try? replacePlaceholders(in: json) { name, _ in
      names.insert(name)
      return ""
    }
    return names
  }

  /// Returns the arguments with each placeholder replaced by its secret. With the form `{{$secret.NAME|url}}`, the
  /// secret is percent-encoded.
  ///
  /// - Parameter isTemplate: Whether the arguments belong to a flow (a multi-step task). If so, `{{` in a secret is
  ///   escaped, because the flow would otherwise treat it as the start of a variable.
  package func fill(_ arguments: JSONValue, isTemplate: Bool = false) throws(ValidationError) -> JSONValue {
    try Self.replacePlaceholders(in: arguments.bytes) { name, isEncoded throws(ValidationError) in
      guard let value = values[name] else {
        throw ValidationError(message: "the batch has no secret \(name); pass it with --secret \(name), or in secrets")
      }
      return isEncoded ? PercentEncoding.encoded(value) : isTemplate ? Self.escapedForTemplate(value) : value
    }
  }

  package static func escapedForTemplate(_ value: String) -> String { value.replacing("{{", with: "\\{{") }

  /// Replaces each placeholder with `dummyValue`, so that a task's arguments can be validated without its secrets.
  package static func withDummyValues(_ arguments: JSONValue) -> JSONValue {
    (try? replacePlaceholders(in: arguments.bytes) { _, _ in dummyValue }) ?? arguments
  }

  /// Replaces each placeholder with the result of `value`. It works on the raw bytes, since in valid JSON `{{$secret.`
  /// can occur only inside a string.
  private static func replacePlaceholders(
    in json: ArraySlice<UInt8>, with value: (_ name: String, _ isEncoded: Bool) throws(ValidationError) -> String
  ) throws(ValidationError) -> JSONValue {
    var filled = [UInt8]()
    var rest = json
    while let start = rest.firstMatch(of: marker) {
      // 140 bytes are enough for the longest name (128) and the `|url` suffix.
      let inside = rest[(start + marker.count)...].prefix(140).prefix { $0 != UInt8(ascii: "}") }
      let isEncoded = inside.suffix(4).elementsEqual("|url".utf8)
      let name = inside.dropLast(isEncoded ? 4 : 0)
      guard isName(name), rest[inside.endIndex...].starts(with: "}}".utf8) else {
        throw ValidationError(message: "a secret is written {{$secret.NAME}} or {{$secret.NAME|url}}")
      }
      filled += rest[..<start]
      var text = try value(String(decoding: name, as: UTF8.self), isEncoded)
      // A server decodes `+` in a query value as a space, which would corrupt a Base64 key. So if the secret starts a
      // query value, its `+` characters are percent-encoded. A secret that contains `%` is left alone, because it is
      // assumed to be percent-encoded already.
      if endsAtQueryValue(filled), !text.contains("%") { text = text.replacing("+", with: "%2B") }
      filled += JSONValue.string(text).bytes.dropFirst().dropLast()
      guard filled.count <= json.count + 16 * maximumBytes else {
        throw ValidationError(message: "the secrets add more than 1 MiB to the task")
      }
      rest = rest[(inside.endIndex + 2)...]
    }
    return JSONValue(trusted: (filled + rest)[...])
  }

  /// Returns whether this incomplete JSON stops inside a URL string, just after the `=` of a query parameter, as in
  /// `{"url":"http://a/?key=`.
  private static func endsAtQueryValue(_ json: [UInt8]) -> Bool {
    guard json.last == UInt8(ascii: "="), let quote = json.lastIndex(of: UInt8(ascii: "\"")) else { return false }
    let url = json[(quote + 1)...]
    return url.contains(UInt8(ascii: "?")) && ["http", "/", "{{"].contains { url.starts(with: $0.utf8) }
  }

  /// Returns whether `name` is a valid secret name: 1 to 128 ASCII letters, digits or underscores.
  private static func isName(_ name: some Collection<UInt8>) -> Bool {
    (1...128).contains(name.count) && name.allSatisfy { ($0 | 0x20) &- 0x61 < 26 || $0 &- 0x30 < 10 || $0 == 0x5f }
  }
}
