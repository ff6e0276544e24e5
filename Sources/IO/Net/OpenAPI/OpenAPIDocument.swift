package import JSON
import OpenAPIFiles

/// The OpenAPI 3.1 document of a node's or a coordinator's HTTP API, merged from the JSON files in
/// `Sources/IO/OpenAPIFiles`.
///
/// The top-level members of a file may be `info`, `paths`, `defaultResponses` and the names in `componentKinds`:
///
///     {"paths":{"/tasks":{"get":{…}}},"schemas":{"Task":{…}},"parameters":{…},"responses":{…}}
///
/// This type fills in `info.version`, adds the `defaultResponses` to every operation, and derives the `HEAD` operation
/// of a route from its `GET`. The files are compiled into the program, so an invalid one is a programming error and
/// traps.
package struct OpenAPIDocument {
  private static let componentKinds = ["schemas", "parameters", "headers", "responses"]

  private let version: String
  private var info: [String: JSONValue] = [:]
  private var paths: [String: JSONValue] = [:]
  /// The error responses that the server may return before it routes a request, keyed by status code.
  private var defaultResponses: [String: JSONValue] = [:]
  /// The components, keyed by kind. Each list is in insertion order.
  private var components: [String: [(name: String, value: JSONValue)]] = [:]

  /// Merges the files of two subdirectories of `OpenAPIFiles`: `common`, and the one named `role` (`node` or
  /// `coordinator`).
  package init(role: String, version: String) {
    self.version = version
    var index = 0
    while case let file = openapi_file(index), let name = file.path {
      index += 1
      let path = String(cString: name)
      guard path.starts(with: "common/") || path.starts(with: "\(role)/") else { continue }
      do throws(JSONError) { merge(try JSONValue.parse(String(cString: file.json))) } catch {
        preconditionFailure("\(path) is not valid JSON: \(error)")
      }
    }
  }

  private mutating func merge(_ file: JSONValue) {
    for (kind, members) in file.members ?? [] {
      for (key, value) in members.members ?? [] {
        let name = key.string
        switch kind.string {
        case "info": info[name] = value
        case "defaultResponses": defaultResponses[name] = value
        case "paths":
          precondition(paths[name] == nil, "\(name) is described twice")
          paths[name] = value
        default: add(kind.string, name, value)
        }
      }
    }
  }

  package mutating func add(schema name: String, _ value: JSONValue) { add("schemas", name, value) }

  private mutating func add(_ kind: String, _ name: String, _ value: JSONValue) {
    precondition(Self.componentKinds.contains(kind), "'\(kind)' are no components of an OpenAPI document")
    precondition(component(kind, name) == nil, "\(kind)/\(name) is described twice")
    components[kind, default: []].append((name, value))
  }

  private func component(_ kind: String, _ name: String) -> JSONValue? {
    components[kind]?.first { $0.name == name }?.value
  }

  // MARK: Writing

  /// Returns the document as compact JSON. Traps unless the files describe exactly the paths and methods in `routes`,
  /// apart from `HEAD`.
  package func json(routes: [some RouteTemplate]) -> [UInt8] {
    let unknown = Set(paths.keys).subtracting(routes.map(\.path))
    precondition(unknown.isEmpty, "\(unknown) are described and no routes")
    var writer = JSONWriter()
    writer.object { document in
      document.member("openapi", "3.1.0")
      document.object("info") { object in
        object.member("title", info["title"] ?? JSONValue.null)
        object.member("version", version)
        object.member("description", info["description"] ?? JSONValue.null)
      }
      document.object("paths") { paths in
        for route in routes { paths.object(route.path) { write(route, into: &$0) } }
      }
      document.object("components") { object in
        for kind in Self.componentKinds {
          object.object(kind) { for (name, value) in components[kind] ?? [] { $0.member(name, value) } }
        }
      }
    }
    return Array(JSONValue(trusted: writer.bytes[...]).compacted.bytes)
  }

  private func write(_ route: some RouteTemplate, into item: inout JSONWriter) {
    guard let pathItem = paths[route.path] else { preconditionFailure("\(route.path) is not described") }
    let methods = (pathItem.members ?? []).map(\.key.string).filter { $0 != "parameters" }
    precondition(
      Set(methods) == Set(route.methods.map { $0.lowercased() }).subtracting(["head"]),
      "\(route.path) knows \(route.methods), and \(methods) are described")
    pathItem.forEachMember { name, value in
      if name == "parameters" { return item.member("parameters", value) }
      item.object(name.string) { write(value, isHead: false, into: &$0) }
    }
    if route.methods.contains("HEAD"), let get = pathItem["get"] {
      item.object("head") { write(get, isHead: true, into: &$0) }
    }
  }

  private func write(_ operation: JSONValue, isHead: Bool, into writer: inout JSONWriter) {
    operation.forEachMember { name, value in
      switch name.string {
      case "responses": break
      case "operationId" where isHead: writer.member("operationId", "head_" + (value.string ?? ""))
      case "summary" where isHead: writer.member("summary", "Same as GET, without a response body")
      case "description" where isHead: break
      default: writer.member(name.string, value)
      }
    }
    let all = defaultResponses.merging(operation["responses"]?.fields ?? [:]) { _, specific in specific }
    writer.object("responses") { responses in
      for (status, response) in all.sorted(by: { $0.key < $1.key }) {
        responses.member(status, isHead ? bodiless(response) : response)
      }
    }
  }

  /// Returns `response` without its `content`, for a `HEAD` operation. A `$ref` is resolved first.
  private func bodiless(_ response: JSONValue) -> JSONValue {
    let name = response["$ref"]?.string?.split(separator: "/").last.map(String.init)
    let resolved = name.flatMap { component("responses", $0) } ?? response
    return .object { object in
      resolved.forEachMember { name, value in if !(name == "content") { object.member(name.string, value) } }
    }
  }
}
