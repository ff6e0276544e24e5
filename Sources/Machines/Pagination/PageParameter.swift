import HTTP
import JSON

/// The request parameter that pagination sets to a cursor, page number or offset.
///
/// A plain name refers to the query if the query has that parameter. Otherwise it refers to the JSON or form body, if
/// the request has one. `?name` always refers to the query, and a JSON pointer always refers to the body.
package struct PageParameter: Equatable, Sendable {
  private enum Location {
    case query, form
    case json(JSONValue, path: [String])
  }

  /// The maximum length of `path`. Setting the value recurses once per level.
  private static let depthLimit = 32

  let name: String
  /// Whether the parameter was written as `?name`.
  private let isInQuery: Bool
  /// The path in the JSON body, if the parameter was written as a JSON pointer.
  private let path: [String]?

  init(_ text: String) throws(PagingError) {
    isInQuery = text.hasPrefix("?")
    path = text.hasPrefix("/") ? try PagePointer(text).tokens : nil
    name = path.map { $0.last ?? "" } ?? String(text.dropFirst(isInQuery ? 1 : 0))
    guard !name.isEmpty, path?.count ?? 0 <= Self.depthLimit else {
      throw PagingError("needs a parameter's name before the =, as in cursor=/meta/cursor")
    }
  }

  /// Returns the parameter's value, or nil if the request does not have the parameter.
  func value(in request: PageRequest) throws(PagingError) -> JSONValue? {
    switch try location(in: request) {
    case .query: Query(Self.split(request.url).query.utf8)[name].map(JSONValue.string)
    case .form: Query(request.body)[name].map(JSONValue.string)
    case .json(let body, let path): body.at(JSONPointer(tokens: path)).flatMap { $0.isNull ? nil : $0 }
    }
  }

  /// Replaces or adds the parameter. All other parameters keep their bytes and their order.
  func set(_ value: JSONValue, in request: inout PageRequest) throws(PagingError) {
    switch try location(in: request) {
    case .query:
      let (start, query) = Self.split(request.url)
      request.url = start + "?" + setting(value, inPairs: query)
    case .form: request.body = Array(setting(value, inPairs: String(decoding: request.body, as: UTF8.self)[...]).utf8)
    case .json(let body, let path): request.body = Array(Self.setting(value, at: path[...], in: body).bytes)
    }
  }

  private func location(in request: PageRequest) throws(PagingError) -> Location {
    if isInQuery || path == nil && Query(Self.split(request.url).query.utf8)[name] != nil { return .query }
    if let body = try? JSONValue.parse(request.body), body.kind == .object {
      // A GraphQL query that mentions `$name` takes the value from its `variables` object.
      let isGraphQL = body["query"]?.string?.contains("$" + name) == true && body[name] == nil
      return .json(body, path: path ?? (isGraphQL ? ["variables", name] : [name]))
    }
    guard path == nil else { throw PagingError("sets a member of the request's body, which must be a JSON object") }
    return request.contentType.hasPrefix("application/x-www-form-urlencoded") ? .form : .query
  }

  /// Splits a URL at its query, and drops the fragment.
  private static func split(_ url: String) -> (start: String, query: Substring) {
    let address = url.prefix { $0 != "#" }
    let start = address.prefix { $0 != "?" }
    return (String(start), address[start.endIndex...].dropFirst())
  }

  private func setting(_ value: JSONValue, inPairs text: Substring) -> String {
    var pairs = text.split(separator: "&")
    let encoded = "=" + PercentEncoding.encoded(value.string ?? value.text)
    if let index = pairs.firstIndex(where: { Query($0.utf8)[name] != nil }) {
      pairs[index] = pairs[index].prefix { $0 != "=" } + encoded
    } else {
      pairs.append((PercentEncoding.encoded(name) + encoded)[...])
    }
    return pairs.joined(separator: "&")
  }

  private static func setting(_ value: JSONValue, at path: ArraySlice<String>, in parent: JSONValue) -> JSONValue {
    guard let name = path.first else { return value }
    if let elements = parent.elements, let index = Int(name), elements.indices.contains(index) {
      let changed = setting(value, at: path.dropFirst(), in: elements[index])
      return .writing { writer in
        writer.array { array in
          for (offset, element) in elements.enumerated() { array.value(offset == index ? changed : element) }
        }
      }
    }
    let changed = setting(value, at: path.dropFirst(), in: parent[name] ?? .null)
    return .object { object in
      parent.forEachMember { object.member($0.string, $0 == name ? changed : $1) }
      if parent[name] == nil { object.member(name, changed) }
    }
  }
}
