internal import HTTP
internal import JSON
internal import Messages

/// Makes an attempt's additions (the child tasks and shared context that it adds to its batch) safe to store and to
/// run.
///
/// A secret's value in a child's `args` or in a context member is replaced with its placeholder, `{{$secret.NAME}}`.
/// Anywhere else the value is masked. A placeholder that is already in the text is escaped, because it may come from a
/// response, and the server that sent it would then receive the secret.
struct ChildSanitizer: Sendable {
  /// One encoding of a secret's value, and the placeholder that expands to it.
  private struct SecretEncoding {
    let text: [UInt8]
    let placeholder: [UInt8]
  }

  /// The minimum length of a secret to replace, as in `SecretMask`. Shorter values would match ordinary text.
  private static let minSecretLength = 4

  /// The encodings of the secrets that a placeholder can reproduce exactly, longest first.
  private let encodings: [SecretEncoding]
  private let masks: [SecretMask]

  /// - Parameter masks: the masks for the secrets, and for any tokens that the attempt has used.
  init(secrets: Secrets?, masks: [SecretMask]) {
    var encodings: [SecretEncoding] = []
    secrets?.json.forEachMember { name, value in
      guard let value = value.string, value.utf8.count >= Self.minSecretLength else { return }
      // Matches the plain value, its template-escaped form (used in the arguments of `flow` tasks), and its
      // percent-encoded form.
      var suffixes = [value: ""]
      suffixes[Secrets.escapedForTemplate(value)] = ""
      suffixes.merge([PercentEncoding.encoded(value): "|url"]) { plain, _ in plain }
      for (text, suffix) in suffixes {
        encodings.append(
          SecretEncoding(text: Array(text.utf8), placeholder: Array("{{$secret.\(name.string)\(suffix)}}".utf8)))
      }
    }
    self.encodings = encodings.sorted { $0.text.count > $1.text.count }
    self.masks = masks
  }

  func sanitized(_ additions: TaskAdditions) -> TaskAdditions {
    let children = additions.children.map { child in
      var child = child
      child.source =
        switch child.source {
        case .task(let json): .task(sanitized(task: json))
        case .parentPatch(let json): .parentPatch(sanitized(task: json))
        }
      return child
    }
    return TaskAdditions(
      children: children, skipped: additions.skipped, context: additions.context.map(masked),
      contextMembers: additions.contextMembers.map { rewritten($0, usesPlaceholders: true) },
      isBreadthFirst: additions.isBreadthFirst)
  }

  /// Sanitizes one child task. Returns it unchanged if it contains neither a secret nor a placeholder.
  private func sanitized(task: JSONValue) -> JSONValue {
    // The check includes JSON-escaped placeholders, which would become active if the string were serialized again.
    let mayHavePlaceholder = SecretPlaceholder.occurrences(in: task) > 0
    guard mayHavePlaceholder || masked(task).bytes != task.bytes || mayHaveEscapedSecret(task) else { return task }
    guard task.kind == .object else { return rewritten(task, usesPlaceholders: false) }
    return .object { object in
      task.forEachMember { key, value in
        // The task's type name is not masked, even if a secret happens to match it.
        let isType = key == "task" && value.kind == .string
        object.member(
          sanitizedName(key),
          isType ? SecretPlaceholder.escaped(value) : rewritten(value, usesPlaceholders: key == "args"))
      }
    }
  }

  /// Whether the task may contain a secret whose braces are template-escaped. The masks do not recognize that form.
  private func mayHaveEscapedSecret(_ task: JSONValue) -> Bool {
    !encodings.isEmpty && task.bytes.firstMatch(of: Array("{{".utf8)) != nil
  }

  /// Sanitizes a JSON value recursively.
  ///
  /// - Parameter usesPlaceholders: whether a secret in a string becomes its placeholder. If false, the secret is
  ///   masked.
  private func rewritten(_ value: JSONValue, usesPlaceholders: Bool) -> JSONValue {
    switch value.kind {
    case .object:
      return .object { object in
        value.forEachMember { object.member(sanitizedName($0), rewritten($1, usesPlaceholders: usesPlaceholders)) }
      }
    case .array:
      return .writing { writer in
        writer.array { array in value.forEachElement { array.value(rewritten($0, usesPlaceholders: usesPlaceholders)) }
        }
      }
    case .string where usesPlaceholders: return withPlaceholders(Array((value.string ?? "").utf8))
    default: return SecretPlaceholder.escaped(masked(value))
    }
  }

  /// Returns `text` as a JSON string in which each secret is replaced with its placeholder.
  private func withPlaceholders(_ text: [UInt8]) -> JSONValue {
    var matches: [(start: Int, spelling: SecretEncoding)] = []
    for encoding in encodings {
      var offset = 0
      while let start = text[offset...].firstMatch(of: encoding.text) {
        matches.append((start, encoding))
        offset = start + encoding.text.count
      }
    }
    var json = [UInt8(ascii: "\"")]
    var copiedUpTo = 0
    func appendText(upTo start: Int) {
      let piece = JSONValue.string(String(decoding: text[copiedUpTo..<start], as: UTF8.self))
      // Appends the string without its quotes.
      json += SecretPlaceholder.escaped(masked(piece)).bytes.dropFirst().dropLast()
    }
    // The sort is stable, so the longest encoding wins at each offset.
    for match in matches.sorted(by: { $0.start < $1.start }) where match.start >= copiedUpTo {
      appendText(upTo: match.start)
      json += match.spelling.placeholder
      copiedUpTo = match.start + match.spelling.text.count
    }
    appendText(upTo: text.count)
    return JSONValue(trusted: (json + [UInt8(ascii: "\"")])[...])
  }

  /// Masks secrets and neutralizes placeholders in a member name. A JSON escape is not enough here, because merging
  /// tasks serializes member names again.
  private func sanitizedName(_ key: JSONKey) -> String {
    let name = masks.reduce(key.string) { $1.text($0) }
    return Secrets.areUsed(in: Array(name.utf8)[...]) ? SecretPlaceholder.escaped(name) : name
  }

  private func masked(_ value: JSONValue) -> JSONValue { masks.reduce(value) { $1.value($0) } }
}
