import Net
import Testing

@testable import Ignareo

@Suite("What each route of a locked node takes") struct AccessTableTests {
  @Test("three are open; tasks take the role submit, and what only coordinators say the role operate")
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
