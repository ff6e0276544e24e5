import Fetch
import Flow
package import JSON
package import Messages

/// A task without its credentials, and the redactor that masks them in its results.
package struct RedactedTask: Sendable {
  /// An unknown header's shorter value is masked in the task, but is too likely a setting to be masked in results.
  private static let shortestUnnamedKey = 12

  package private(set) var document = JSONValue.null
  package private(set) var redactor = Redactor()
  /// The values that a flow assigns to each variable.
  private var definitions: [String: [JSONValue]] = [:]
  /// Variables that end up in a credential, and those of them whose definitions are not yet followed.
  private var secretVariables: Set<String> = []
  private var unresolved: [String] = []

  package init(_ task: JSONValue) {
    // The first pass finds the credentials; the second masks them also where they occur earlier in the task.
    _ = redact(task)
    while let variable = unresolved.popLast() {
      for value in definitions[variable] ?? [] { _ = mask(value) }
    }
    document = redact(task)
  }

  private mutating func redact(_ task: JSONValue) -> JSONValue {
    let type = task["task"]?.string
    return task.mapChildren { name, value in
      switch (name, type) {
      case ("args", _) where FetchKind(type: type) != nil: request(value)
      case ("args", ShippedCode.taskType): call(value)
      // Its arguments are its result, and are sent nowhere.
      case ("args", "echo"): value
      case ("args", _), ("id", _), ("once", _): data(value)
      default: value
      }
    }
  }

  /// A Python call. Its `parameters` name its positional arguments.
  private mutating func call(_ call: JSONValue) -> JSONValue {
    var names = (call["parameters"]?.elements?.compactMap(\.string) ?? [])[...]
    return Self.withoutPickles(call).mapChildren { name, value in
      switch name {
      case "code", "attachment", "function", "parameters": value
      case "pickle": .string(Redactor.mask)
      case "args": value.mapChildren { member(names.popFirst() ?? "", $1) }
      default: data(value)
      }
    }
  }

  /// Nothing can tell what credentials a pickle holds.
  private static func withoutPickles(_ value: JSONValue) -> JSONValue {
    value["$python"]?.string == "pickle" ? .string(Redactor.mask) : value.mapChildren { withoutPickles($1) }
  }

  private mutating func request(_ arguments: JSONValue) -> JSONValue {
    if let string = arguments.string { return .string(text(string)) }
    if let (name, list) = FlowMember.loopVariable(of: arguments) { definitions[name, default: []].append(list) }
    return arguments.mapChildren { name, value in
      switch name {
      case "ca", "cookies": return .null
      case "auth", "client_cert":
        // The first element of `[user, password]` is not a secret.
        _ = mask(value.mapChildren { $1.elements?.last ?? $1 })
        return .null
      // A task with a misspelt argument fails, but is stored and shown like any other.
      case "headers", "header": return value.kind == .object ? value.mapChildren { header($0, $1) } : mask(value)
      case "proxy": return value.string.map { .string(proxy($0)) } ?? data(value)
      case "files" where value.kind == .array: return value.mapChildren { part($1) }
      case "json", "form", "query": return data(value)
      default: return flowMember(FlowMember(name), value)
      }
    }
  }

  /// A multipart field has its name in a member, next to its content.
  private mutating func part(_ part: JSONValue) -> JSONValue {
    guard let field = part["name"]?.string else { return data(part) }
    return part.mapChildren { member($0 == "text" || $0 == "base64" ? field : $0, $1) }
  }

  private mutating func flowMember(_ kind: FlowMember?, _ value: JSONValue) -> JSONValue {
    switch kind {
    case .assignments:
      value.forEachMember { definitions[$0.string, default: []].append($1) }
      return value.mapChildren { secretVariables.contains($0) ? mask($1) : member($0, $1) }
    case .task where value.kind == .object: return redact(value)
    case .data, .task: return data(value)
    case .pattern: return value
    case nil: return request(value)
    }
  }

  /// Proxy lists write `user:password@host:port` without escaping, or `host:port:user:password`.
  private mutating func proxy(_ written: String) -> String {
    let bytes = Array(written.utf8)
    let start = bytes.firstRange(of: Array("://".utf8))?.upperBound ?? 0
    let afterAddress = bytes[start...].lastIndex(of: UInt8(ascii: "]")) ?? start
    let colons = bytes[afterAddress...].indices.filter { bytes[$0] == UInt8(ascii: ":") }
    let credentials =
      bytes[start...].lastIndex(of: UInt8(ascii: "@")).map { start..<$0 }
      ?? (colons.count > 1 ? colons[1] + 1..<bytes.count : nil)
    guard let credentials, !credentials.isEmpty else { return text(written) }
    learn(String(decoding: bytes[credentials], as: UTF8.self))
    return Redactor.masking([credentials], in: bytes)
  }

  private mutating func header(_ name: String, _ value: JSONValue) -> JSONValue {
    if CredentialName(name.utf8) != .unrelated { return mask(value) }
    if Sensitivity(header: name) == .public { return data(value) }
    return Redactor.masked(value) { if $0.utf8.count >= Self.shortestUnnamedKey || $0.contains("{{") { learn($0) } }
  }

  private mutating func data(_ value: JSONValue) -> JSONValue {
    value.string.map { .string(text($0)) } ?? value.mapChildren { member($0, $1) }
  }

  private mutating func member(_ name: String, _ value: JSONValue) -> JSONValue {
    CredentialName(name.utf8) == .unrelated ? data(value) : mask(value)
  }

  private mutating func text(_ text: String) -> String {
    let bytes = Array(text.utf8)
    let ranges = CredentialScanner(text: bytes, isRequest: true).ranges
    for range in ranges { learn(String(decoding: bytes[range], as: UTF8.self)) }
    return Redactor.masking(ranges + redactor.rangesOfKnownValues(in: bytes), in: bytes)
  }

  private mutating func mask(_ value: JSONValue) -> JSONValue { Redactor.masked(value) { learn($0) } }

  private mutating func learn(_ credential: String) {
    redactor.addKnownValue(credential)
    for variable in FlowMember.variables(in: credential) where secretVariables.insert(variable).inserted {
      unresolved.append(variable)
    }
  }
}
