import HTTP
import JSON
import Net
import Testing

@testable import Coordinator

@Suite("Roles that the routes of a secured coordinator require") struct AccessTableTests {
  @Test("every documented route is in the access table, and a modifying request needs more than the read role")
  func table() throws {
    let document = try JSONValue.parse(CoordinatorDescription.json())
    let described = Set((document["paths"]?.members ?? []).map(\.key.string))
    #expect(described == Set(CoordinatorRoute.Template.allCases.map(\.path)))
    var open: Set<String> = []
    for template in CoordinatorRoute.Template.allCases {
      let look = template.role(isSafe: true)
      let change = template.role(isSafe: false)
      if look == nil { open.insert(template.path) }
      guard let look, let change, template.methods.contains(where: { !["GET", "HEAD"].contains($0) }) else { continue }
      #expect(look == .read && change > .read, "\(template.path)")
    }
    #expect(open == ["/healthz", "/readyz", "/login"])
  }
}
