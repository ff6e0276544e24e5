import Foundation
import JSON
import Loop
import Testing

/// Runs `Cluster/examples/monitor`, an example program built on the library, as a real process. Its `monitor` task
/// polls a shop until an item is in stock, and then orders the item for each customer.
@Suite("A user's program built on the library", .timeLimit(.minutes(5))) struct MonitorTests {
  private static let freePortFlags = ["--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0", "--profile", "local"]

  /// Starts the example program, passes it and its URL to `body`, and stops it afterward, even if `body` throws.
  private static func withProgram(
    _ shop: Shop, _ body: (_ program: Program, _ url: String) async throws -> Void
  ) async throws {
    let program = try Program(freePortFlags, of: "MonitorExample")
    do {
      let ready = try JSONValue.parse(try await program.firstLine())
      try await body(program, "http://" + (try #require(ready["http"]?.string)))
    } catch {
      program.send(SIGKILL)
      try await program.exitStatus()
      throw error
    }
    guard Program.isRunning(Int(program.pid)) else { return }
    program.send(SIGTERM)
    #expect(try await program.exitStatus() == 0, "\(program.errors)")
  }

  private static func task(_ shop: Shop, customers: [String], timeoutSeconds: Double = 60) -> String {
    let names = customers.map { "\"\($0)\"" }.joined(separator: ",")
    return #"{"task":"monitor","args":{"shop":"\#(shop.url)","sku":"42","customers":[\#(names)],"every_s":0.05,"#
      + #""for_s":\#(timeoutSeconds)}}"#
  }

  @Test("two hundred customers each order once, with their own cookie, as soon as the item is in stock")
  func orders() async throws {
    let customers = (0..<200).map { "customer-\($0)" }
    try await Shop.open(outOfStockPolls: 5) { shop in
      try await Self.withProgram(shop) { program, url in
        let response = try await shop.sendRequest("POST", url + "/tasks?wait=60", Self.task(shop, customers: customers))
        let result = try #require(response.json.at(pointer: "/tasks/0"))
        #expect(response.status == 200 && result["status"]?.string == "ok", "\(result)")
        let purchases = try #require(result["value"]?.elements)
        #expect(purchases.map { $0["customer"]?.string } == customers)
        // Each customer receives the number of their own order.
        #expect(purchases.allSatisfy { shop.orders[($0["number"]?.int ?? 0) - 1] == $0["customer"]?.string })
        #expect(shop.orders.sorted() == customers.sorted() && shop.ordersTooEarly == 0)
        #expect(Set(shop.customers.values) == Set(customers) && shop.customers.count == customers.count)
        // Only one customer polls the item, on behalf of all customers.
        #expect(shop.pollCount == 6 && shop.pollingCustomers == ["customer-0"])
      }
    }
  }

  @Test("after SIGTERM the program finishes its running task and still delivers the response")
  func drain() async throws {
    try await Shop.open(outOfStockPolls: nil) { shop in
      try await Self.withProgram(shop) { program, url in
        let submission = shop.loop.spawn {
          try await shop.sendRequest("POST", url + "/tasks?wait=60", Self.task(shop, customers: ["ann", "bob"]))
        }
        #expect(try await Program.wait { shop.pollCount > 2 })
        program.send(SIGTERM)
        let isDraining = try await Program.wait {
          try await shop.sendRequest("POST", url + "/tasks", #"{"task":"echo"}"#).status == 503
        }
        #expect(isDraining, "\(program.errors)")
        shop.outOfStockPolls = shop.pollCount
        let response = try await submission.value
        let numbers = response.json.at(pointer: "/tasks/0/value")?.elements?.compactMap { $0["number"]?.int }
        #expect(numbers?.sorted() == [1, 2], "\(response.json)")
        #expect(try await program.exitStatus() == 0, "\(program.errors)")
      }
    }
  }

  @Test("an order that the shop accepts without responding is reported as a failure and is not repeated")
  func droppedOrderResponse() async throws {
    try await Shop.open(outOfStockPolls: 0) { shop in
      shop.dropsOrderResponses = true
      try await Self.withProgram(shop) { program, url in
        let response = try await shop.sendRequest("POST", url + "/tasks?wait=60", Self.task(shop, customers: ["ann"]))
        let purchase = try #require(response.json.at(pointer: "/tasks/0/value/0"), "\(response.json)")
        #expect(purchase["number"] == nil && purchase["failure"]?.string?.hasPrefix("lost: ") == true, "\(purchase)")
        #expect(shop.orders == ["ann"])
      }
    }
  }

  @Test("the task times out without ordering if the item stays out of stock, and invalid arguments are rejected")
  func noGoods() async throws {
    try await Shop.open(outOfStockPolls: nil) { shop in
      try await Self.withProgram(shop) { program, url in
        let task = Self.task(shop, customers: ["ann"], timeoutSeconds: 0.2)
        let error = try await shop.sendRequest("POST", url + "/tasks?wait=60", task).json.at(pointer: "/tasks/0/error")
        #expect(
          error?["code"]?.string == "timeout" && error?["message"]?.string?.contains("0.2 s") == true,
          "\(error ?? .null)")
        #expect(shop.orders.isEmpty && shop.ordersTooEarly == 0)
        for bad in [Self.task(shop, customers: []), Self.task(shop, customers: ["ann"], timeoutSeconds: 1e300)] {
          let error = try await shop.sendRequest("POST", url + "/tasks?wait=60", bad).json.at(pointer: "/tasks/0/error")
          #expect(error?["code"]?.string == "bad_arguments", "\(error ?? .null)")
        }
        let types = try await shop.sendRequest("GET", url + "/task-types").json["task_types"]?.elements
        let monitor = types?.first { $0["name"]?.string == "monitor" }
        #expect(
          monitor?["arguments"]?["required"]?.elements?.compactMap(\.string) == ["shop", "sku", "customers", "for_s"])
      }
    }
  }

  @Test("the program takes a node's flags: --help lists them, and an unknown flag is a one-line usage error")
  func flags() async throws {
    let help = try Program(["--help"], of: "MonitorExample")
    #expect(try await help.exitStatus() == 0)
    #expect(help.output.contains("--drain-timeout SECONDS") && help.output.contains("monitor") && help.errors.isEmpty)
    #expect(help.output.split(separator: "\n").allSatisfy { $0.count <= 100 })
    let wrong = try Program(["--joint", "x"], of: "MonitorExample")
    #expect(try await wrong.exitStatus() == 2)
    #expect(wrong.output.isEmpty && wrong.errors.split(separator: "\n").count == 1 && wrong.errors.contains("--join"))
    let unknown = try Program(["--qqqqqqqqqqqq"], of: "MonitorExample")
    #expect(try await unknown.exitStatus() == 2)
    #expect(unknown.errors.contains("--help lists them"))
  }

  @Test("SIGINT stops the program just as SIGTERM does")
  func interrupt() async throws {
    let program = try Program(Self.freePortFlags, of: "MonitorExample")
    _ = try await program.firstLine()
    program.send(SIGINT)
    #expect(try await program.exitStatus() == 0, "\(program.errors)")
  }
}
