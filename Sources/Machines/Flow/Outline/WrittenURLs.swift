package import JSON

/// Finds the URLs that a flow (a task that runs a scripted sequence of HTTP requests) may request, without running the
/// flow. The URLs of tasks that the flow adds count too, but URLs that are only data, as in a request body, do not.
///
/// Only the origin (scheme, host and port) of each URL matters. A URL such as `{{base}}/login` is expanded with every
/// value that the flow's definition assigns to `base`.
package struct WrittenURLs {
  /// A value that the flow assigns to a variable.
  private struct Binding {
    let value: JSONValue
    /// Whether the variable takes each element of `value` in turn, as in a `for_each`.
    let isList: Bool
  }

  /// The maximum length of a chain of variables that refer to other variables.
  private static let depthLimit = 8
  /// The length of the URL prefix that is examined to find the origin.
  private static let originBytes = 512

  /// The URLs as written in the flow, with their `{{name}}` placeholders.
  private var templates: [String] = []
  /// By variable name, every value that the flow's definition assigns to the variable.
  private var bindings: [String: [Binding]] = [:]
  /// The templates that were already expanded, so that many steps with the same base URL are charged to `budget` once.
  private var expanded: Set<[String]> = []
  /// The number of bytes that may still be read. It is limited because combinations of variables can grow
  /// exponentially.
  private var budget = 4 << 20

  /// Returns the URLs. Each is truncated at its first placeholder that has no known value or that follows the origin.
  package static func of(flow: JSONValue) -> [String] {
    var finder = WrittenURLs()
    finder.read(flow, at: .arguments)
    return finder.templates.flatMap { finder.expand($0, depth: 0) }
  }

  private mutating func read(_ value: JSONValue, at path: FlowPath) {
    if path == .url, let template = value.string { templates.append(template) }
    guard path != .url, path != .elsewhere else { return }
    if let (name, list) = FlowMember.loopVariable(of: value) {
      bindings[name, default: []].append(Binding(value: list, isList: true))
    }
    value.forEachElement { read($0, at: path) }
    value.forEachMember { key, member in
      guard FlowMember(key.string) == .assignments else { return read(member, at: path.inside(key.string)) }
      member.forEachMember { name, assigned in
        // `collect` appends to a list, so its variable holds a list of the value.
        let value = key == "collect" ? JSONValue(trusted: ("[".utf8 + assigned.bytes + "]".utf8)) : assigned
        bindings[name.string, default: []].append(Binding(value: value, isList: false))
      }
    }
  }

  /// Returns the template's possible URLs, by replacing its first placeholder with each possible value, recursively.
  private mutating func expand(_ template: String, depth: Int) -> [String] {
    guard let (start, reference, suffix) = Self.split(template) else { return [template] }
    // With three slashes, as in `https://host/`, the text before the placeholder already contains the entire origin.
    guard depth < Self.depthLimit, start.utf8.count(where: { $0 == UInt8(ascii: "/") }) < 3 else { return [start] }
    // A suffix that starts with a slash is only a path, so it does not distinguish templates.
    guard expanded.insert([start, reference, suffix.hasPrefix("/") ? "/" : suffix]).inserted else { return [] }
    let texts = values(of: reference, depth: 0).compactMap { $0.kind == .number ? $0.text : $0.string }
    guard !texts.isEmpty else { return [start] }
    return texts.flatMap { expand(start + $0.prefix(Self.originBytes) + suffix, depth: depth + 1) }
  }

  /// Returns every value that the reference may have.
  ///
  /// - Parameter reference: such as `site/urls/0|raw`.
  private mutating func values(of reference: String, depth: Int) -> [JSONValue] {
    let path = reference.prefix { $0 != "|" }.split(whereSeparator: "./ ".contains).map(String.init)
    guard depth < Self.depthLimit, let name = path.first else { return [] }
    var candidates: [JSONValue] = []
    for binding in bindings[name] ?? [] {
      guard budget > 0 else { break }
      budget -= binding.value.bytes.count
      let values = resolve(binding.value, depth: depth)
      candidates += binding.isList ? values.flatMap { $0.elements ?? [] }.flatMap { resolve($0, depth: depth) } : values
    }
    // Follow the remaining path. Each key is a member name or an array index.
    return path.dropFirst().reduce(candidates) { values, key in
      values.compactMap { value in
        value[key] ?? UInt16(key).flatMap { value.elements?.dropFirst(Int($0)).first }
      }
    }
  }

  /// Returns the possible values of `value`. A string that is a single placeholder can resolve to values of any JSON
  /// type.
  private mutating func resolve(_ value: JSONValue, depth: Int) -> [JSONValue] {
    guard budget > 0 else { return [] }
    budget -= Self.originBytes
    guard case ("", let reference, "")? = value.string.flatMap(Self.split) else { return [value] }
    return values(of: reference, depth: depth + 1)
  }

  /// Splits a template at its first placeholder.
  private static func split(_ template: String) -> (start: String, reference: String, rest: String)? {
    let bytes = Array(template.utf8.prefix(originBytes))[...]
    guard let open = bytes.firstMatch(of: Array("{{".utf8)), let close = bytes[open...].firstMatch(of: Array("}}".utf8))
    else { return nil }
    func text(_ part: ArraySlice<UInt8>) -> String { String(decoding: part, as: UTF8.self) }
    return (text(bytes[..<open]), text(bytes[(open + 2)..<close]), text(bytes[(close + 2)...]))
  }
}
