import HTTP
import JSON
import Testing

@testable import Coordinator

@Suite("The dashboard's page", .timeLimit(.minutes(2))) struct DashboardPageTests {
  @Test("a browser gets the HTML page at each dashboard URL, while API clients get JSON")
  func addresses() async throws {
    try await TestCoordinator.run { coordinator in
      let batch = try await coordinator.submit(#"[{"task":"rare"}]"#)
      let browser = "text/html,application/xhtml+xml;q=0.9,*/*;q=0.8"
      for path in ["/", "/batches", batch, "\(batch)/tasks/0", "/nodes", "/nodes/n1", "/hosts", "/queues", "/queues/q"]
      {
        let page = try await coordinator.send("GET", path, headers: ["Accept": browser])
        #expect(page.status == 200 && page.headers["Content-Type"] == "text/html; charset=utf-8", "\(path)")
        #expect(page.headers["Content-Security-Policy"]?.contains("script-src 'self'") == true)
        let head = try await coordinator.send("HEAD", path, headers: ["Accept": browser])
        #expect(head.headers["Content-Length"] == "\(page.body.count)")
      }
      for path in ["/batches", batch, "/nodes", "/hosts", "/queues"] {
        #expect(try await coordinator.get(path).headers["Content-Type"] == "application/json")
      }
      let java: HTTPHeaders = ["Accept": "text/html, image/gif, image/jpeg, */*; q=0.2"]
      #expect(try await coordinator.send("GET", "/queues", headers: java).headers["Content-Type"] == "application/json")
      let cancelled = try await coordinator.send("DELETE", batch, headers: ["Accept": browser])
      #expect(try cancelled.json["state"]?.string == "cancelled")
    }
  }
}
