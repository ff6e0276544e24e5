package import HTTP
package import JSON

/// The OpenAPI document (`/openapi.json`) of a coordinator or node, against which tests validate requests and
/// responses. Each check returns one message per violation.
///
/// Two extensions describe streamed bodies: `x-line` is the schema of each NDJSON line, and `x-data` is the schema of
/// each server-sent event's data.
package final class DescribedAPI: Sendable {
  /// A response as the client received it, with the method and path of its request.
  package struct Response {
    let method: String
    /// The request's path, including the query.
    let path: String
    let status: Int
    let headers: HTTPHeaders
    let body: [UInt8]

    package init(method: String, path: String, status: Int, headers: HTTPHeaders, body: [UInt8]) {
      self.method = method
      self.path = path
      self.status = status
      self.headers = headers
      self.body = body
    }
  }

  package let document: JSONValue
  /// The OpenAPI path items, keyed by path template.
  package let items: [String: JSONValue]
  package let schemas: [String: JSONValue]
  private let responses: [String: JSONValue]
  private let headers: [String: JSONValue]
  private let parameters: [String: JSONValue]
  /// Validates response bodies, in which every member must be documented.
  private let strictChecker: SchemaChecker
  /// Validates requests and response headers, and allows undocumented members.
  private let lenientChecker: SchemaChecker

  package init(_ document: JSONValue) {
    func members(_ value: JSONValue?) -> [String: JSONValue] {
      Dictionary(uniqueKeysWithValues: (value?.members ?? []).map { ($0.key.string, $0.value) })
    }
    self.document = document
    items = members(document["paths"])
    let components = document["components"]
    schemas = members(components?["schemas"])
    responses = members(components?["responses"])
    headers = members(components?["headers"])
    parameters = members(components?["parameters"])
    strictChecker = SchemaChecker(schemas: schemas, isStrict: true)
    lenientChecker = SchemaChecker(schemas: schemas, isStrict: false)
  }

  // MARK: Responses

  /// Reports how a response's status, headers and body differ from the document.
  package func violations(of received: Response) -> [String] {
    guard let (_, item) = item(for: received.path) else {
      return problemViolations(of: received, statuses: [403, 404])
    }
    guard let operation = item[received.method.lowercased()] else {
      let allowed = Set((item.members ?? []).map { $0.key.string.uppercased() }).subtracting(["PARAMETERS"])
      let advertised = Set((received.headers["allow"] ?? "").split(separator: ", ").map(String.init))
      if received.status == 405, advertised != allowed { return ["405 allows \(advertised) and not \(allowed)"] }
      return problemViolations(of: received, statuses: [403, 405])
    }
    guard let response = operation["responses"]?["\(received.status)"].map(resolved) else {
      return ["\(received.method) \(received.path): \(received.status) is not described"]
    }
    return headerViolations(of: received, response) + contentViolations(of: received, response)
  }

  /// Returns the OpenAPI path item that matches a request's path, with the item's path template.
  package func item(for path: String) -> (template: String, item: JSONValue)? {
    let parts = path.prefix { $0 != "?" }.split(separator: "/", omittingEmptySubsequences: false)
    return items.first { template, _ in
      let names = template.split(separator: "/", omittingEmptySubsequences: false)
      return names.count == parts.count && zip(names, parts).allSatisfy { $0.hasPrefix("{") || $0 == $1 }
    }.map { ($0.key, $0.value) }
  }

  private func problemViolations(of received: Response, statuses: Set<Int>) -> [String] {
    guard statuses.contains(received.status) else { return ["\(received.status) is none of \(statuses)"] }
    guard received.headers["content-type"] == "application/problem+json" else { return ["it is no problem+json"] }
    return received.method == "HEAD" ? [] : faults(of: received.body, as: "Problem")
  }

  private func headerViolations(of received: Response, _ response: JSONValue) -> [String] {
    (response["headers"]?.members ?? []).flatMap { name, described in
      let header =
        described["$ref"]?.string.flatMap { self.headers[String($0.split(separator: "/").last ?? "")] }
        ?? described
      guard let text = received.headers[name.string] else {
        return header["required"]?.bool == true ? ["the header \(name.string) is missing"] : []
      }
      let value = Int(text).map { JSONValue.int($0) }
      return lenientChecker.faults(
        of: header["schema"]?["type"]?.string == "integer" ? value ?? .null : .string(text),
        by: header["schema"] ?? .bool(false), at: name.string)
    }
  }

  private func contentViolations(of received: Response, _ response: JSONValue) -> [String] {
    guard let content = response["content"], received.method != "HEAD" else {
      return received.body.isEmpty ? [] : ["there is a body"]
    }
    let type = received.headers["content-type"] ?? ""
    guard let media = content[type] else { return ["\(received.status) as \(type) is not described"] }
    if let line = media["x-line"] {
      return Self.sample(of: received.body.split(separator: 0x0a)).flatMap { faults(of: Array($0), by: line) }
    }
    if let data = media["x-data"] {
      let label = Array("data: ".utf8)
      let events = received.body.split(separator: 0x0a).filter { $0.starts(with: label) }
      return Self.sample(of: events).flatMap { faults(of: Array($0.dropFirst(label.count)), by: data) }
    }
    return type.contains("json") ? faults(of: received.body, by: media["schema"] ?? .bool(false)) : []
  }

  package func resolved(_ response: JSONValue) -> JSONValue {
    response["$ref"]?.string.flatMap { responses[String($0.split(separator: "/").last ?? "")] } ?? response
  }

  func resolvedParameter(_ value: JSONValue) -> JSONValue {
    value["$ref"]?.string.flatMap { parameters[String($0.split(separator: "/").last ?? "")] } ?? value
  }

  // MARK: Single values

  package func faults(of body: [UInt8], by schema: JSONValue) -> [String] {
    guard let value = try? JSONValue.parse(body) else { return ["\(String(decoding: body, as: UTF8.self)) is no JSON"] }
    return strictChecker.faults(of: value, by: schema)
  }

  package func faults(of body: [UInt8], as schema: String) -> [String] {
    faults(of: body, by: .object { $0.member("$ref", "#/components/schemas/\(schema)") })
  }

  /// Validates a request value against the named schema. Undocumented members are allowed unless the schema forbids
  /// them.
  package func faults(inRequest value: JSONValue, as schema: String) -> [String] {
    lenientChecker.faults(of: value, by: .object { $0.member("$ref", "#/components/schemas/\(schema)") })
  }

  package func faults(inRequest value: JSONValue, by schema: JSONValue) -> [String] {
    lenientChecker.faults(of: value, by: schema)
  }

  // MARK: Requests

  /// Reports the query parameters and body content of an accepted request that do not match the document.
  package func faults(inRequest body: [UInt8], as type: String?, of received: Response) -> [String] {
    guard received.status < 300, let item = item(for: received.path)?.item,
      let operation = item[received.method.lowercased()]
    else { return [] }
    return queryViolations(of: received, item, operation) + bodyViolations(body, type, operation)
  }

  private func queryViolations(of received: Response, _ item: JSONValue, _ operation: JSONValue) -> [String] {
    let declared = (item["parameters"]?.elements ?? []) + (operation["parameters"]?.elements ?? [])
    let described = declared.map(resolvedParameter)
    let names = described.filter { $0["in"]?.string == "query" }.compactMap { $0["name"]?.string }
    let requested = received.path.drop { $0 != "?" }.dropFirst().split(separator: "&").map {
      String($0.prefix { $0 != "=" })
    }
    return requested.filter { !names.contains($0) && $0 != "_" }.map { "?\($0)= is not described" }
  }

  private func bodyViolations(_ body: [UInt8], _ type: String?, _ operation: JSONValue) -> [String] {
    guard !body.isEmpty, let type, let media = operation["requestBody"]?["content"]?[type] else { return [] }
    if let line = media["x-line"] {
      return Self.sample(of: Self.lines(of: body)).flatMap { faults(inRequest: $0, by: line) }
    }
    return media["schema"].map { faults(inRequest: body[...], by: $0) } ?? []
  }

  private func faults(inRequest bytes: ArraySlice<UInt8>, by schema: JSONValue) -> [String] {
    (try? JSONValue.parse(bytes)).map { lenientChecker.faults(of: $0, by: schema) } ?? []
  }

  /// Splits a body into its non-empty lines. In an unoptimized build, `split` takes seconds for a large body.
  private static func lines(of body: [UInt8]) -> [ArraySlice<UInt8>] {
    var lines = [ArraySlice<UInt8>]()
    var rest = body[...]
    while !rest.isEmpty {
      let end = rest.firstMatch(of: [0x0a]) ?? rest.endIndex
      if end > rest.startIndex { lines.append(rest[..<end]) }
      rest = rest[end...].dropFirst()
    }
    return lines
  }

  /// Returns only the first and last 20 lines, which are representative of a long body.
  private static func sample(of lines: [ArraySlice<UInt8>]) -> ArraySlice<ArraySlice<UInt8>> {
    lines.count <= 40 ? lines[...] : lines[..<20] + lines[(lines.count - 20)...]
  }
}
