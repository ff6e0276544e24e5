import Batch
import Contract
import HTTP
import JSON
import Messages
import Net
import Testing

@testable import Coordinator

@Suite("The coordinator's OpenAPI description", .timeLimit(.minutes(2)))
struct OpenAPITests {
  private static let id = "0197a000-0000-7000-8000-000000000000"

  private let api = DescribedAPI.coordinator

  @Test("the description has exactly the coordinator's paths, each with exactly its methods and parameters")
  func routes() {
    #expect(api.routeFlaws(CoordinatorRoute.Template.allCases.map { ($0.path, $0.methods) }) == [])
    for template in CoordinatorRoute.Template.allCases {
      let parts = template.path.split(separator: "/").map { $0.hasPrefix("{") ? Self.id : String($0) }
      #expect(CoordinatorRoute(parts)?.template == template)
    }
  }

  @Test("each operation declares exactly the query parameters and the body that are described")
  func input() {
    var unchecked: Set<String> = []
    for template in CoordinatorRoute.Template.allCases {
      for operation in template.operations {
        let flaws = api.inputFlaws(
          operation.method, template.path, parameters: operation.parameters, takesBody: operation.takesBody)
        #expect(flaws == [])
        if operation.parameters == nil { unchecked.insert(template.path) }
      }
    }
    #expect(unchecked == ["/", "/assets/{name}", "/healthz", "/readyz", "/metrics", "/login"])
  }

  @Test("every operation has a unique ID, a summary and a success response")
  func whole() { #expect(api.operationFlaws == []) }

  @Test("every reference resolves")
  func references() { #expect(api.referenceFlaws == []) }

  @Test("every example conforms to its schema")
  func examples() {
    let (seen, flaws) = api.exampleFlaws
    #expect(seen > 12 && flaws == [], "\(flaws)")
  }

  @Test("every task field that can have a default is described as a query parameter of submissions")
  func defaults() {
    for path in ["/batches", "/batches/{id}/tasks", "/queues/{name}/tasks"] {
      let pointers = api.items[path]?["post"]?["parameters"]?.elements?.compactMap { $0["$ref"]?.string } ?? []
      for name in TaskFields.defaultable {
        #expect(pointers.contains("#/components/parameters/\(name)"), "\(path) \(name)")
      }
    }
    let fields = api.schemas["TaskFields"]?["properties"]?.members?.map(\.key.string) ?? []
    #expect(Set(fields) == Set(TaskFields.names))
  }

  @Test("the described error codes are exactly those that a task can fail with")
  func codes() {
    let described = api.schemas["ErrorCode"]?["enum"]?.elements?.compactMap(\.string) ?? []
    #expect(Set(described) == Set(ErrorCode.allCases.map(\.rawValue)))
  }

  @Test(
    "the coordinator refuses submissions that the schema rejects",
    arguments: [
      "7", #"{"tasks":{}}"#, #"{"tasks":[7]}"#, #"{"tasks":[{"task":"echo","odd":1}]}"#, #"{"tasks":[],"odd":1}"#,
      #"{"tasks":[{"task":"echo","attempts":0}]}"#, #"{"tasks":[{"task":"echo","priority":101}]}"#,
      #"{"tasks":[{"task":"echo","key":"k","limit":{}}]}"#, #"{"tasks":[{"task":7}]}"#, #"{"tasks":[],"name":""}"#,
      #"{"tasks":[{"task":"echo"}],"callback_url":"ftp://a/"}"#, #"{"tasks":[{"task":"echo"}],"open":1}"#,
      #"{"tasks":[{"task":"echo"}],"defaults":{"odd":1}}"#, #"{"template":{"task":"echo"},"take":[]}"#,
      #"{"template":{"task":"echo"},"take":["7"]}"#, #"{"template":7,"take":["a"]}"#,
    ])
  func refused(body: String) async throws {
    let value = try JSONValue.parse(body)
    #expect(api.faults(inRequest: value, as: "Submission") != [])
    try await TestCoordinator.run { coordinator async throws in
      #expect(try await coordinator.send("POST", "/batches", body: body).status == 400)
    }
  }

  @Test(
    "a response that violates the description is detected, also in NDJSON lines and server-sent events",
    arguments: [
      ("GET", "/batches/\(id)/results", 200, "application/x-ndjson", "{\"seq\":1}\n"),
      ("GET", "/batches/\(id)/events", 200, "text/event-stream", "event: end\ndata: {\"id\":7}\n\n"),
      ("GET", "/batches/\(id)/events", 200, "text/plain", ""), ("GET", "/healthz", 201, "application/json", "{}"),
      ("POST", "/batches/\(id)/close", 409, "application/problem+json", "{}"), ("GET", "/", 200, "text/html", ""),
      ("GET", "/pools", 200, "application/json", #"{"pools":[],"odd":1}"#), ("HEAD", "/pools", 200, "", "x"),
    ])
  func found(method: String, path: String, status: Int, type: String, body: String) {
    let response = DescribedAPI.Response(
      method: method, path: path, status: status, headers: ["Content-Type": type], body: Array(body.utf8))
    #expect(api.violations(of: response) != [])
  }

  @Test("an accepted request that violates the description is detected")
  func taken() {
    func faults(_ path: String, _ body: String, _ type: String, status: Int = 202) -> [String] {
      let response = DescribedAPI.Response(method: "POST", path: path, status: status, headers: [:], body: [])
      return api.faults(inRequest: Array(body.utf8), as: type, of: response)
    }
    let json = "application/json"
    let lines = "application/x-ndjson"
    #expect(faults("/batches?name=a&attempts=3", #"{"task":"echo"}"#, lines) == [])
    #expect(faults("/batches?odd=1", "{}", json).count == 1)
    #expect(faults("/batches", "{\"task\":\"echo\"}\n{\"task\":7}\n", lines).count == 1)
    #expect(faults("/batches", #"{"tasks":7}"#, json).count == 1)
    #expect(faults("/batches", #"{"tasks":7}"#, json, status: 400) == [])
  }
}
