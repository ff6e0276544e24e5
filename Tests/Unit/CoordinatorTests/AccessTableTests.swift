import HTTP
import JSON
import Net
import Testing

@testable import Coordinator

@Suite("What each route of a locked coordinator takes") struct AccessTableTests {
  @Test("every route of the description is in the table, and what changes something takes more than a look")
  func table() throws {
    let document = try JSONValue.parse(CoordinatorDescription.json())
    let described = Set((document["paths"]?.members ?? []).map(\.key.string))
    #expect(described == Set(CoordinatorRoute.Template.allCases.map(\.path)))
    var open: Set<String> = []
    for template in CoordinatorRoute.Template.allCases {
      let (look, change) = (template.role(isSafe: true), template.role(isSafe: false))
      if look == nil { open.insert(template.path) }
      guard let look, let change, template.methods.contains(where: { !["GET", "HEAD"].contains($0) }) else { continue }
      #expect(look == .read && change > .read, "\(template.path)")
    }
    #expect(open == ["/healthz", "/readyz", "/login"])
  }
}
