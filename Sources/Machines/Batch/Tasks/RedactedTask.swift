import Fetch
import Flow
package import JSON
package import Messages

/// A task's JSON with its credentials masked, and a redactor that masks the same credentials in the task's results.
package struct RedactedTask: Sendable {
  /// The value of an unknown header is always masked in the task. It is masked in results only if it has at least this
  /// many bytes, because a shorter value is more likely a setting than a secret.
  private static let minUnknownSecretLength = 12

  package private(set) var document = JSONValue.null
  package private(set) var redactor = Redactor()
  /// The values that a flow (a task with several steps) assigns to each of its variables.
  private var definitions: [String: [JSONValue]] = [:]
  /// The flow variables that are used in a credential.
  private var secretVariables: Set<String> = []
  /// The secret variables whose definitions have not been scanned yet.
  private var unresolved: [String] = []

  package init(_ task: JSONValue) {
    // The first pass finds the credentials. The second pass also masks copies that appear earlier in the task.
    _ = redact(task)
    while let variable = unresolved.popLast() {
      for value in definitions[variable] ?? [] { _ = mask(value) }
    }
    document = redact(task)
  }

  /// Returns the task with its credentials masked, and registers them with `redactor`. The task's type decides how its
  /// `args` are read.
  private mutating func redact(_ task: JSONValue) -> JSONValue {
    let type = task["task"]?.string
    return task.mapChildren { name, value in
      switch (name, type) {
      case ("args", _) where FetchKind(type: type) != nil: redactRequest(value)
      case ("args", ShippedCode.taskType): redactCall(value)
      // An `echo` task only returns its arguments as its result, and sends them nowhere.
      case ("args", "echo"): value
      case ("args", _), ("id", _), ("once", _): redactData(value)
      default: value
      }
    }
  }

  /// Redacts a Python call. Its `parameters` member lists the names of the positional arguments.
  private mutating func redactCall(_ call: JSONValue) -> JSONValue {
    var names = (call["parameters"]?.elements?.compactMap(\.string) ?? [])[...]
    return Self.withoutPickles(call).mapChildren { name, value in
      switch name {
      case "code", "attachment", "function", "parameters": value
      case "pickle": .string(Redactor.mask)
      case "args": value.mapChildren { redactMember(names.popFirst() ?? "", $1) }
      default: redactData(value)
      }
    }
  }

  /// Masks all pickled values, because they cannot be inspected for credentials.
  private static func withoutPickles(_ value: JSONValue) -> JSONValue {
    value["$python"]?.string == "pickle" ? .string(Redactor.mask) : value.mapChildren { withoutPickles($1) }
  }

  /// Redacts the arguments of an `http` task, a flow, or a step of a flow. Arguments that hold only credentials or
  /// certificates become null.
  private mutating func redactRequest(_ arguments: JSONValue) -> JSONValue {
    if let string = arguments.string { return .string(redactText(string)) }
    if let (name, list) = FlowMember.loopVariable(of: arguments) { definitions[name, default: []].append(list) }
    return arguments.mapChildren { name, value in
      switch name {
      case "ca", "cookies": return .null
      case "auth", "client_cert":
        // The first element of `[user, password]` is not a secret.
        _ = mask(value.mapChildren { $1.elements?.last ?? $1 })
        return .null
      // Accept the misspelling "header" too, because such a task fails but is still stored and shown.
      case "headers", "header": return value.kind == .object ? value.mapChildren { redactHeader($0, $1) } : mask(value)
      case "proxy": return value.string.map { .string(redactProxy($0)) } ?? redactData(value)
      case "files" where value.kind == .array: return value.mapChildren { redactPart($1) }
      case "json", "form", "query": return redactData(value)
      default: return redactFlowMember(FlowMember(name), value)
      }
    }
  }

  /// Redacts a multipart field. Its `name` member decides whether its content is a credential.
  private mutating func redactPart(_ part: JSONValue) -> JSONValue {
    guard let field = part["name"]?.string else { return redactData(part) }
    return part.mapChildren { redactMember($0 == "text" || $0 == "base64" ? field : $0, $1) }
  }

  /// Redacts a member that may belong to a flow's syntax, and records variable assignments in `definitions`. Any other
  /// member (`kind` is nil) is redacted as request arguments.
  private mutating func redactFlowMember(_ kind: FlowMember?, _ value: JSONValue) -> JSONValue {
    switch kind {
    case .assignments:
      value.forEachMember { definitions[$0.string, default: []].append($1) }
      return value.mapChildren { secretVariables.contains($0) ? mask($1) : redactMember($0, $1) }
    case .task where value.kind == .object: return redact(value)
    case .data, .task: return redactData(value)
    case .pattern: return value
    case nil: return redactRequest(value)
    }
  }

  /// Masks the credentials in a proxy address. Proxy lists use either an unescaped `user:password@host:port` or
  /// `host:port:user:password`.
  private mutating func redactProxy(_ address: String) -> String {
    let bytes = Array(address.utf8)
    let start = bytes.firstRange(of: Array("://".utf8))?.upperBound ?? 0
    // Skip the colons inside a bracketed IPv6 address.
    let afterAddress = bytes[start...].lastIndex(of: UInt8(ascii: "]")) ?? start
    let colons = bytes[afterAddress...].indices.filter { bytes[$0] == UInt8(ascii: ":") }
    let credentials =
      bytes[start...].lastIndex(of: UInt8(ascii: "@")).map { start..<$0 }
      ?? (colons.count > 1 ? colons[1] + 1..<bytes.count : nil)
    guard let credentials, !credentials.isEmpty else { return redactText(address) }
    registerCredential(String(decoding: bytes[credentials], as: UTF8.self))
    return Redactor.masking([credentials], in: bytes)
  }

  /// Masks a header's value, unless the header is known to be public. See `minUnknownSecretLength` for unknown headers.
  private mutating func redactHeader(_ name: String, _ value: JSONValue) -> JSONValue {
    if CredentialName(name.utf8) != .unrelated { return mask(value) }
    if Sensitivity(header: name) == .public { return redactData(value) }
    return Redactor.masked(value) {
      // "{{" starts a template, whose flow variables must be marked as secret however short the value is.
      if $0.utf8.count >= Self.minUnknownSecretLength || $0.contains("{{") { registerCredential($0) }
    }
  }

  /// Redacts JSON of unknown structure. Masks members whose names suggest a credential, and credentials inside strings.
  private mutating func redactData(_ value: JSONValue) -> JSONValue {
    value.string.map { .string(redactText($0)) } ?? value.mapChildren { redactMember($0, $1) }
  }

  private mutating func redactMember(_ name: String, _ value: JSONValue) -> JSONValue {
    CredentialName(name.utf8) == .unrelated ? redactData(value) : mask(value)
  }

  /// Masks the credentials that a scan finds in the text, and copies of those that are already registered.
  private mutating func redactText(_ text: String) -> String {
    let bytes = Array(text.utf8)
    let ranges = CredentialScanner(text: bytes, isRequest: true).ranges
    for range in ranges { registerCredential(String(decoding: bytes[range], as: UTF8.self)) }
    return Redactor.masking(ranges + redactor.rangesOfKnownValues(in: bytes), in: bytes)
  }

  /// Masks a value that is known to be a credential, and registers it.
  private mutating func mask(_ value: JSONValue) -> JSONValue { Redactor.masked(value) { registerCredential($0) } }

  /// Registers a credential with the redactor, and marks the flow variables in it as secret.
  private mutating func registerCredential(_ credential: String) {
    redactor.addKnownValue(credential)
    for variable in FlowMember.variables(in: credential) where secretVariables.insert(variable).inserted {
      unresolved.append(variable)
    }
  }
}
