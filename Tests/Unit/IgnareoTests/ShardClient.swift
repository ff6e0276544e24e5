import Clockwork
import Contract
import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Ignareo

/// A test client that plays the coordinator for one shard: it sends the request and collects the streamed response
/// lines.
final class Shard: @unchecked Sendable {
  // Guarded by: the loop's thread.
  let id: String
  private(set) var status: Int?
  /// The `Ignareo-After` header: the number of lines that the response skips. Nil if the response starts at the
  /// requested line.
  private(set) var start: Int?
  private(set) var lines: [JSONValue] = []
  private(set) var end: Result<HTTPClientTiming, HTTPClientError>?
  /// Received bytes that do not yet form a complete line.
  private var partialLine: [UInt8] = []
  private(set) var transfer: HTTPTransfer!

  /// Sends a new shard to the node.
  convenience init(_ node: NodeBench, _ tasks: [String], query: String = "&batch=b&coordinator=c&epoch=1&term=1") {
    let id = WallClock.newIdentifier().text
    var request = HTTPClientRequest(node.url + "/shards?messages=19&id=\(id)\(query)", method: "POST")
    request.headers.add("Content-Type", "application/x-ndjson")
    request.body = .bytes(Array(tasks.joined(separator: "\n").utf8))
    self.init(node, id, request)
  }

  /// Reattaches to a shard that the node already has, skipping the first `after` lines.
  convenience init(again id: String, _ node: NodeBench, after: Int, epoch: Int = 1) {
    let query = "after=\(after)&coordinator=c&epoch=\(epoch)&term=\(epoch)"
    self.init(node, id, HTTPClientRequest(node.url + "/shards/\(id)?\(query)"))
  }

  private init(_ node: NodeBench, _ id: String, _ request: HTTPClientRequest) {
    self.id = id
    var request = request
    request.timeout = .seconds(60)
    transfer = node.client.start(
      request,
      onHead: { [self] in
        status = $0.status
        start = $0.headers["Ignareo-After"].flatMap { Int($0) }
      },
      onBody: { [self] bytes in
        partialLine += bytes
        while let newline = partialLine[...].firstMatch(of: [0x0a]) {
          #expect(node.described.faults(of: Array(partialLine[..<newline]), as: "ShardLine") == [])
          if let line = try? JSONValue.parse(partialLine[..<newline]) { lines.append(line) }
          partialLine.removeFirst(newline + 1)
        }
      }, onEnd: { [self] in end = $0 })
  }

  /// The result line of the task at `index`, or nil if it has not arrived.
  subscript(index: Int) -> JSONValue? { lines.first { $0["index"]?.int == index } }
  var isComplete: Bool { lines.last?["end"]?.bool == true }
  /// The task indexes of the results, in order of arrival.
  var indexes: [Int] { lines.compactMap { $0["index"]?.int } }
}
