import Batch
import Clockwork
import JSON
import Testing

@Suite struct NodeBlameTests {
  /// Returns the nodes that are blamed for eight failures, which are spread round-robin over `nodes`.
  private func suspects(
    hosts: Int = 8, on nodes: [String] = ["c"], status: Int? = nil, ok: [String: Int] = ["a": 1],
    ejected: [String] = [],
    suspended: [String: [String]] = [:]
  ) throws -> [String] {
    var errors = ErrorGroups()
    var results = ok
    for index in 0..<8 {
      let host = "shop\(index % hosts).test"
      let node = nodes[index % nodes.count]
      let http = status.map { #","http":{"url":"http://\#(host)/","status":\#($0)}"# } ?? ""
      let error = try JSONValue.parse(#"{"code":"x","message":"\#(host):80: failed"\#(http)}"#)
      errors.add(error, of: index, on: node, at: Timestamp(milliseconds: 0))
      results[node, default: 0] += 1
    }
    let blame = NodeBlame(
      errors, ok: ok.values.reduce(0, +), resultsByNode: results, ejected: ejected, suspended: suspended)
    return errors.groups.compactMap(blame.suspect)
  }

  @Test("a node is blamed when it alone fails on several hosts", arguments: [nil, 403])
  func oneNode(status: Int?) throws {
    #expect(try suspects(status: status) == ["c"])
    #expect(try suspects(status: status, ok: ["a": 1, "c": 50]) == ["c"])
    #expect(try suspects(on: ["b", "c"], status: status).isEmpty)
  }

  @Test("a node is blamed only if another node has a success")
  func noSuccessElsewhere() throws {
    #expect(try suspects(ok: [:]).isEmpty)
    #expect(try suspects(ok: ["c": 50]).isEmpty)
  }

  @Test("failures on a single host are blamed only on an ejected node, and never if they are HTTP statuses")
  func oneHost() throws {
    #expect(try suspects(hosts: 1).isEmpty)
    #expect(try suspects(hosts: 1, ejected: ["c"]) == ["c"])
    #expect(try suspects(hosts: 1, status: 403, ejected: ["c"]).isEmpty)
  }

  @Test("a suspended node is blamed only for failures with the error code that caused its suspension")
  func suspendedNode() throws {
    #expect(try suspects(hosts: 1, suspended: ["c": ["x"]]) == ["c"])
    #expect(try suspects(hosts: 1, suspended: ["c": ["y"], "b": ["x"]]).isEmpty)
  }
}
