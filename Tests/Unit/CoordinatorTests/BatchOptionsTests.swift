import Contract
import HTTP
import JSON
import Messages
import Net
import Testing

@testable import Coordinator

@Suite struct BatchOptionsTests {
  private static func decode(
    _ request: BatchOptions.Request, _ query: String, _ body: String? = nil, headers: HTTPHeaders = [:]
  ) throws(Problem) -> BatchOptions {
    let options = try BatchOptions(of: request, Query(query.utf8), headers)
    guard let body else { return options }
    return try SubmissionDocument(Array(body.utf8), of: request, over: options).options
  }

  @Test("the body overrules the query, and null is absent")
  func merging() throws {
    let options = try Self.decode(
      .batch, "name=query&open=1&stop_after=5&results_to=p&attempts=2&priority=1",
      #"{"tasks":[],"name":"body","open":false,"stop_after":null,"defaults":{"attempts":3},"secrets":{"B":"second"}}"#,
      headers: ["Ignareo-Secrets": #"{"A":"first"}"#])
    #expect(options.name == "body" && !options.isOpen && options.stopAfter == 5 && options.resultsTo == "p")
    #expect(options.defaults?.attempts == 3 && options.defaults?.priority == 1)
    #expect(options.secrets.names.sorted() == ["A", "B"])
  }

  @Test("a client sends only the options that are set, and the coordinator decodes the same values")
  func encoding() throws {
    var options = BatchOptions()
    var headers = HTTPHeaders()
    options.addHeaders(to: &headers)
    #expect(options.appended(to: "/batches") == "/batches" && headers == [:])
    options.isOpen = true
    options.name = "a b"
    options.resultsTo = "p"
    options.stopAfter = 0
    options.hasRetryLinks = true
    options.hostLimit = try JSONValue.parse(#"{"auto":true}"#)
    options.defaultName = "é.csv"
    options.secrets = try Secrets(["A": "x&y z"])
    let query = "open=true&name=a%20b&results_to=p&stop_after=0&retries=true&key=%40host&limit=%7B%22auto%22%3Atrue%7D"
    #expect(options.appended(to: "/batches") == "/batches?" + query)
    #expect(options.appended(to: "/retry?new=true") == "/retry?new=true&" + query)
    options.addHeaders(to: &headers)
    let decoded = try Self.decode(.batch, query, headers: headers)
    #expect(BatchOptions.all.filter { $0.text(in: decoded) != $0.text(in: options) }.map(\.name) == ["defaults"])
    #expect(decoded.defaults?.key == "@host" && decoded.defaults?.limit?.isAuto == true)
  }

  @Test("a queue's body may have null for an option that only batches have")
  func tolerated() {
    #expect(throws: Never.self) { try Self.decode(.queue, "", #"{"tasks":[],"callback_url":null,"template":null}"#) }
  }

  @Test(
    "a request refuses the options of others, and invalid values",
    arguments: [
      (BatchOptions.Request.addition, "", #"{"tasks":[],"name":null}"#, "/name"), (.batch, "stop_after=-1", nil, nil),
      (.batch, "name=", nil, "/name"), (.batch, "", #"{"stop_after":"1"}"#, "/stop_after"),
      (.batch, "", #"{"follow":true}"#, "/follow"), (.batch, "", #"{"defaults":{"attempts":0}}"#, "/defaults/attempts"),
    ] as [(BatchOptions.Request, String, String?, String?)])
  func refused(request: BatchOptions.Request, query: String, body: String?, pointer: String?) throws {
    let problem = try #require(throws: Problem.self) { try Self.decode(request, query, body) }
    #expect(problem.status == 400 && problem.errors.first?.pointer == pointer)
  }

  /// - Parameter undescribed: the headers and members that the route accepts although they change nothing.
  @Test(
    "OpenAPI describes exactly the headers and members of each route",
    arguments: [
      (BatchOptions.Request.batch, "post", "/batches", []), (.retry, "post", "/batches/{id}/retry", []),
      (.items, "post", "/pools/{name}/items", []),
      (.queue, "put", "/queues/{name}", ["name", "open", "Ignareo-Default-Name"]),
      (.addition, "post", "/batches/{id}/tasks", ignoredByAdditions),
      (.addition, "post", "/queues/{name}/tasks", ignoredByAdditions),
    ])
  func described(request: BatchOptions.Request, method: String, path: String, undescribed: [String]) throws {
    let api = DescribedAPI.coordinator
    let operation = try #require(api.items[path]?[method])
    func resolved(_ value: JSONValue) -> JSONValue {
      value["$ref"]?.string.flatMap { try? JSONPointer($0.dropFirst()) }.flatMap(api.document.at) ?? value
    }
    let parameters = (operation["parameters"]?.elements ?? []).map(resolved)
      .filter { $0["in"]?.string == "header" }.compactMap { $0["name"]?.string }
    let headers = request == .items ? [] : BatchOptions.all.compactMap(\.header)
    #expect(
      Set(parameters).subtracting(["Idempotency-Key", "Content-Encoding", "traceparent"])
        == Set(headers).subtracting(undescribed))
    let schema = resolved(try #require(operation["requestBody"]?["content"]?["application/json"]?["schema"]))
    let forms = (schema["oneOf"] ?? schema["anyOf"])?.elements ?? [schema]
    let members = forms.flatMap { resolved($0)["properties"]?.members ?? [] }.map(\.key.string)
    #expect(
      Set(members).subtracting(["tasks", "template", "take", "hold", "indexes", "amend", "amend_args"])
        == Set(BatchOptions.names(inBodyOf: request)).subtracting(undescribed))
  }

  private static let ignoredByAdditions = ["Ignareo-Secrets", "Ignareo-Default-Name"]
}
