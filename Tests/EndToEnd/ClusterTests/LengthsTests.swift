import Foundation
import JSON
import Testing

/// Runs `Cluster/examples/lengths`, whose node and client share a task definition, against a real cluster.
@Suite("A node and a client built on the library", .timeLimit(.minutes(5))) struct LengthsTests {
  @Test("the client prints the value or the error of each task")
  func measures() async throws {
    try await Cluster.run(nodes: 1) { cluster in
      let gossip = try #require(try await cluster.commandJSON("nodes").at(pointer: "/nodes/0/gossip")?.string)
      let node = try Program(
        ["node", "--join", gossip, "--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0"], of: "LengthsExample")
      defer { node.send(SIGKILL) }
      try await Shop.open(outOfStockPolls: nil) { shop in
        let urls = ["\(shop.url)/", "\(shop.url)/missing"]
        let client = try Program(
          ["measure"] + urls, of: "LengthsExample", environment: ["IGNAREO_COORDINATOR": cluster.url])
        #expect(try await client.exitStatus() == 1, "\(client.errors)")
        let lines = client.output.split(separator: "\n").sorted()
        #expect(lines.first == "\(urls[0]) 14")
        #expect(lines.count == 2 && lines.last?.hasPrefix("\(urls[1]) http_status: ") == true)
      }
    }
  }
}
