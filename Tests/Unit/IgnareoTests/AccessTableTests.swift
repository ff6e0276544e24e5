import Net
import Testing

@testable import Ignareo

@Suite("Roles that the routes of a secured node require") struct AccessTableTests {
  @Test("three routes are public, task routes need the submit role, and coordinator routes need the operate role")
  func table() {
    let open = NodeRoute.Template.allCases.filter { $0.role(isSafe: true) == nil }.map(\.path)
    #expect(Set(open) == ["/healthz", "/readyz", "/login"])
    #expect(
      NodeRoute.Template.tasks.role(isSafe: false) == .submit && NodeRoute.Template.socket.role(isSafe: true) == .submit
    )
    for template in [NodeRoute.Template.shards, .shard, .code] { #expect(template.role(isSafe: true) == .operate) }
    for template in [NodeRoute.Template.drain, .nodeDrain, .keys, .leases] {
      #expect(template.role(isSafe: false) == .operate)
    }
  }
}
