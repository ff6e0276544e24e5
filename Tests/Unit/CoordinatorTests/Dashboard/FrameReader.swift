import Clockwork
import Contract
import JSON
import Loop
import Testing

@testable import Coordinator
@testable import Journals

/// A test client that reads the dashboard's server-sent event stream. A frame is the JSON payload of one event.
final class FrameReader {
  private let coordinator: TestCoordinator
  private let peer: RawPeer

  init(_ coordinator: TestCoordinator) async throws {
    self.coordinator = coordinator
    peer = try await coordinator.connect()
    peer.send("GET /events HTTP/1.1\r\nHost: c\r\n\r\n")
    peer.read()
  }

  func close() { peer.close() }

  /// The frames received so far. Each one is checked against `/openapi.json`.
  var frames: [JSONValue] {
    get throws {
      let events = peer.text.split(separator: "data: ").dropFirst().compactMap { event in
        event.contains("\n\n") ? event.prefix { $0 != "\n" } : nil
      }
      return try events.map { text in
        let frame = try JSONValue.parse(String(text))
        #expect(DescribedAPI.coordinator.faults(of: Array(frame.bytes), as: "Frame") == [])
        return frame
      }
    }
  }

  /// Waits for the first frame that satisfies `isWanted`.
  func frame(where isWanted: (JSONValue) -> Bool) async throws -> JSONValue {
    for _ in 0..<2_000 {
      if let frame = try frames.first(where: isWanted) { return frame }
      try await coordinator.loop.sleep(for: .milliseconds(5))
    }
    throw ConditionTimeout(text: peer.text)
  }
}
