import JSON

/// Consistency checks for the OpenAPI document of a coordinator or node. Each check returns one message per problem.
extension DescribedAPI {
  private var operations: [(path: String, method: String, operation: JSONValue)] {
    items.flatMap { path, item in
      (item.members ?? []).compactMap { $0.key.string == "parameters" ? nil : (path, $0.key.string, $0.value) }
    }
  }

  /// Reports paths and methods that differ from the server's actual `routes`, ambiguous path templates, and path
  /// parameters that do not match their template.
  package func routeFlaws(_ routes: [(path: String, methods: [String])]) -> [String] {
    var flaws: [String] = []
    if items.keys.sorted() != routes.map(\.path).sorted() { flaws.append("its paths are \(items.keys.sorted())") }
    for (path, methods) in routes {
      let described = (items[path]?.members ?? []).map(\.key.string).filter { $0 != "parameters" }
      if Set(described) != Set(methods.map { $0.lowercased() }) { flaws.append("\(path) has \(described)") }
      let parts = path.split(separator: "/").map { $0.hasPrefix("{") ? "x" : String($0) }
      if item(for: "/" + parts.joined(separator: "/"))?.template != path { flaws.append("\(path) is another's") }
      let names = path.matches(of: /\{(\w+)\}/).map { String($0.1) }
      let parameters = (items[path]?["parameters"]?.elements ?? []).map(resolvedParameter)
      let areInPath = parameters.allSatisfy { $0["in"]?.string == "path" && $0["required"]?.bool == true }
      if !areInPath || parameters.map({ $0["name"]?.string }) != names {
        flaws.append("the parameters of \(path) are not described as they are")
      }
    }
    return flaws
  }

  /// Reports how the input that the router accepts for an operation differs from the description.
  ///
  /// - Parameter parameters: the names of the query parameters; nil if the router accepts any.
  package func inputFlaws(_ method: String, _ path: String, parameters: [String]?, takesBody: Bool) -> [String] {
    let operation = items[path]?[method.lowercased()]
    let described = (operation?["parameters"]?.elements ?? []).map(resolvedParameter)
    let names = described.filter { $0["in"]?.string == "query" }.compactMap { $0["name"]?.string }
    var flaws = names.sorted() == (parameters ?? []).sorted() ? [] : ["its parameters are described as \(names)"]
    if takesBody != (operation?["requestBody"] != nil) { flaws.append("its body is described otherwise") }
    return flaws.map { "\(method) \(path): \($0)" }
  }

  /// Reports operations that lack a unique ID, a summary, a success response or one of the common error responses. Also
  /// reports unsorted statuses, responses without a description, and `HEAD` responses with content.
  package var operationFlaws: [String] {
    let names = operations.compactMap { $0.operation["operationId"]?.string }
    var flaws = Set(names).count == operations.count ? [] : ["operations lack names of their own"]
    for (path, method, operation) in operations {
      let statuses = (operation["responses"]?.members ?? []).map(\.key.string)
      let isComplete =
        operation["summary"]?.string?.isEmpty == false && statuses == statuses.sorted()
        // A form submission succeeds with a 303 redirect.
        && statuses.contains { $0 < "300" || $0 == "303" }
        && ["403", "408", "414", "431", "503"].allSatisfy(statuses.contains)
      if !isComplete { flaws.append("\(method) \(path) lacks a part: \(statuses)") }
      for (status, response) in (operation["responses"]?.members ?? []).map({ ($0.key.string, resolved($0.value)) }) {
        let isDocumented =
          response["description"]?.string?.isEmpty == false && (method != "head" || response["content"] == nil)
        if !isDocumented { flaws.append("\(method) \(path): \(status) is described otherwise than it is") }
      }
    }
    return flaws
  }

  /// The `$ref` values that do not resolve within the document.
  package var referenceFlaws: [String] {
    var flaws: [String] = []
    walk(document) { value in
      guard let pointer = value["$ref"]?.string else { return }
      let target = (try? JSONPointer(pointer.dropFirst())).flatMap { document.at($0) }
      if !pointer.hasPrefix("#/") || target == nil { flaws.append(pointer) }
    }
    return flaws
  }

  /// Validates the document's examples against their schemas. `seen` is the number of examples checked.
  package var exampleFlaws: (seen: Int, flaws: [String]) {
    var seen: Int = 0
    var flaws: [String] = []
    func check(_ example: JSONValue, _ schema: JSONValue) {
      seen += 1
      flaws += faults(inRequest: example, by: schema).map { "\(example): \($0)" }
    }
    func check(_ text: String, lineBy schema: JSONValue) {
      if let value = try? JSONValue.parse(text) { check(value, schema) } else { flaws.append("\(text) is no JSON") }
    }
    walk(document) { value in
      guard let schema = value["schema"] else { return }
      let all =
        [value["example"]].compactMap { $0 } + (value["examples"]?.members ?? []).compactMap { $0.value["value"] }
      for example in all {
        guard let line = value["x-line"] else {
          check(example, schema)
          continue
        }
        for text in example.string?.split(separator: "\n") ?? [] { check(String(text), lineBy: line) }
      }
    }
    for (_, schema) in schemas { for example in schema["examples"]?.elements ?? [] { check(example, schema) } }
    return (seen, flaws)
  }

  private func walk(_ value: JSONValue, _ body: (JSONValue) -> Void) {
    body(value)
    for part in value.elements ?? (value.members ?? []).map(\.value) { walk(part, body) }
  }
}
