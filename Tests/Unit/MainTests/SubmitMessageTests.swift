import FakeCoordinators
import Flags
import HTTP
import JSON
import Net
import Testing

@testable import Main

@Suite("Messages that suggest the next step") struct SubmitMessageTests {
  private func batch(_ members: String) throws -> BatchStatus {
    try #require(BatchStatus(try JSONValue.parse(#"{"id":"b1","state":"done",\#(members)}"#)))
  }

  @Test("a reused idempotency key is reported with its batch, and with a note that nothing was sent twice")
  func usedKey() throws {
    let text = Submit.existingBatchMessage(try batch(#""total":2,"created_at":"2026-01-01T00:00:00.000Z""#))
    for part in ["b1", "2 tasks", "2026-01-01", "nothing was sent twice"] { #expect(text.contains(part)) }
  }

  @Test("after failures, the suggested command addresses the same coordinator")
  func nextStep() throws {
    let home = ""
    #expect(Submit.nextStep(try batch(#""total":2,"ok":2"#), home) == nil)
    let failed = try batch(#""total":2,"ok":1,"error":1"#)
    #expect(Submit.nextStep(failed, home)?.contains("`ignareo retry b1`") == true)
    #expect(Submit.nextStep(failed, " --secure c")?.contains("`ignareo errors b1 --secure c`") == true)
    #expect(Submit.nextStep(try batch(#""total":1,"unknown":1"#), home)?.contains("--status unknown") == true)
  }

  @Test("an unknown task type gets a spelling suggestion, or advice to start a node if there is none")
  func missingTypes() throws {
    func messages(types: String, alive: Int) throws -> [String] {
      try FakeCoordinator.serveCommand { exchange, _ in
        guard exchange.request.path == "/nodes" else { return exchange.respond(text: "{\"task_types\":[\(types)]}") }
        let coordinator = #"{"role":"coordinator","state":"alive","gossip":"10.0.0.1:7946"}"#
        exchange.respond(text: "{\"cluster\":{\"alive\":\(alive)},\"nodes\":[\(coordinator)]}")
      } _: { client, _ in
        let lines = Lines()
        await MissingTypes.report(["ecko"], client) { lines.all.append($0) }
        return lines.all
      }
    }
    let alone = try messages(types: "", alive: 0)
    #expect(alone.count == 1 && alone[0].contains("no node yet"))
    #expect(alone[0].contains("`ignareo node --join 10.0.0.1:7946`"))
    #expect(try messages(types: #"{"name":"echo"}"#, alive: 1)[0].contains("did you mean echo?"))
  }

  @Test("a node that is started without --join logs a hint")
  func alone() throws {
    func remark(_ arguments: [String]) throws -> String? {
      NodeCommand.remark(try FlagScanner(Command.node.flags).scan(arguments, environment: { _ in nil }))
    }
    #expect(try remark([])?.contains("--join") == true)
    #expect(try remark(["--join", "10.0.0.1:7946"]) == nil)
  }
}

/// Guarded by: the loop's thread.
private final class Lines: @unchecked Sendable {
  var all: [String] = []
}
