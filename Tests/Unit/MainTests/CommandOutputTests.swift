import FakeCoordinators
import Flags
import Gossip
import JSON
import Testing

@testable import Main

@Suite struct BatchStatusTests {
  private func batch(_ json: String) throws -> BatchStatus? { BatchStatus(try JSONValue.parse(json)) }

  @Test("a batch status is parsed with all the fields that the command displays")
  func whole() throws {
    let batch = try #require(
      try batch(
        """
        {"id":"b1","name":"night","state":"running","total":10,"ok":3,"error":1,"cancelled":0,"unknown":1,"running":2,
        "queued":3,"retried":4,"hedged":6,"rate_per_s":12.5,"eta_s":0.4,
        "created_at":"2026-01-01T00:00:00.000Z","finished_at":null,
        "nodes":{"n1":4,"n2":1},"duration_ms":{"p50":1,"p90":2,"p99":3.5,"max":4},
        "waiting_for":"task_type","missing_task_types":["order"],"damaged":true,"damage":"3 of its results"}
        """))
    #expect(batch.done == 5 && batch.notOK == 2 && !batch.hasEnded)
    #expect(batch.nodes == [.init(node: "n1", tasks: 4), .init(node: "n2", tasks: 1)])
    #expect(batch.duration == .init(p50: 1, p90: 2, p99: 3.5, max: 4))
    #expect(batch.waitingFor == "a node with order")
    let text = BatchCommand.text(batch)
    for part in ["3 of its results", "night", "running", "12.5/s", "p99 3.5 ms", "on n1", "retried", "hedged"] {
      #expect(text.contains(part))
    }
    #expect(!text.contains("cancelled"))
  }

  @Test("a batch status with few fields gets defaults, and JSON that is not a batch gives nil")
  func little() throws {
    #expect(try batch("{\"id\":\"b\",\"state\":\"done\"}")?.total == 0)
    for json in ["{}", "[]", "7", "{\"id\":1,\"state\":\"done\"}", "{\"id\":\"b\"}"] { #expect(try batch(json) == nil) }
  }

  @Test("a canceled batch has ended only after its last running task has ended")
  func cancelling() throws {
    #expect(try batch("{\"id\":\"b\",\"state\":\"cancelled\",\"running\":1}")?.hasEnded == false)
    #expect(try batch("{\"id\":\"b\",\"state\":\"cancelled\",\"cancelled\":1}")?.hasEnded == true)
  }

  @Test(
    "the exit status is 1 when a task failed or the batch was cancelled",
    arguments: [
      ("\"done\",\"total\":2,\"ok\":2", ExitCode.success), ("\"done\",\"total\":2,\"ok\":1,\"error\":1", .failed),
      ("\"done\",\"ok\":1,\"unknown\":1", .failed), ("\"cancelled\",\"ok\":2", .failed),
    ])
  func exitCode(_ stateAndCounts: String, _ status: ExitCode) throws {
    #expect(try batch("{\"id\":\"b\",\"state\":\(stateAndCounts)}")?.exitCode == status)
  }
}

@Suite struct CommandOutputTests {
  @Test("nodes are listed in a table, with their state and additional conditions such as slow")
  func nodes() throws {
    let response = try JSONValue.parse(
      """
      {"cluster":{},"nodes":[
      {"name":"n1","role":"node","state":"alive","http":"127.0.0.1:1","gossip":"127.0.0.1:2","capacity":10000,
      "running":12,"queued":3,"done":51233,"rate_per_s":3110.5,"since":"2026-01-01T00:00:00.000Z","slow":true,
      "rtt_ms":0.4321,"version":"0.1.0"},
      {"name":"c","role":"coordinator","state":"suspect","suspected_by":["n1","n2"],"http":"127.0.0.1:3",
      "problem":"its name is taken"}]}
      """)
    func rows(_ width: Int) -> [String] {
      NodesCommand.table(response, width: width).split(separator: "\n").map {
        $0.split(separator: " ").joined(separator: " ")
      }
    }
    #expect(
      rows(.max) == [
        "NAME ROLE STATE HTTP GOSSIP CAPACITY RUNNING QUEUED DONE RATE SINCE RTT MS LAG MS VERSION",
        "n1 node alive, slow 127.0.0.1:1 127.0.0.1:2 10,000 12 3 51,233 3,111/s 2026-01-01T00:00:00.000Z 0.4 - 0.1.0",
        "c coordinator suspect, by n1 n2 127.0.0.1:3 - - - - - - - - - -",
      ])
    // Columns that do not fit are dropped, the least important first.
    let fullWidth = NodesCommand.table(response).split(separator: "\n").map(\.count).max() ?? 0
    #expect(rows(fullWidth - 1)[0].hasSuffix("SINCE RTT MS LAG MS"))
    #expect(rows(80)[0] == "NAME ROLE STATE HTTP RUNNING QUEUED DONE")
    #expect(NodesCommand.table(response, width: 80).split(separator: "\n").allSatisfy { $0.count <= 80 })
    #expect(NodesCommand.problems(response) == ["ignareo nodes: c: its name is taken"])
  }

  @Test("tags and failed tasks get columns if any node has them, and the table still fits its width")
  func nodesTags() throws {
    let response = try JSONValue.parse(
      """
      {"nodes":[{"name":"n1","role":"node","state":"alive","http":"127.0.0.1:55568","done":51233,"failed":1200,
      "tags":{"zone":"eu","disk":"fast"}},{"name":"n2","role":"node","state":"alive","failed":0,"tags":{}}]}
      """)
    let lines = NodesCommand.table(response).split(separator: "\n")
    #expect(lines[0].contains("DONE  RATE") && lines[0].hasSuffix("VERSION  FAILED  TAGS"))
    #expect(lines[1].contains(" 1,200  ") && lines[1].hasSuffix("zone=eu disk=fast"))
    for width in 40...200 {
      #expect(NodesCommand.table(response, width: width).split(separator: "\n").allSatisfy { $0.count <= width })
    }
    #expect(NodesCommand.table(response, width: 80).contains("FAILED"))
  }

  @Test("a member with an expired certificate is marked")
  func nodesExpired() throws {
    let response = try JSONValue.parse(
      """
      {"nodes":[{"name":"old","state":"alive","certificate_expires_at":"2020-01-01T00:00:00.000Z"},
      {"name":"new","state":"alive","certificate_expires_at":"9000-01-01T00:00:00.000Z"}]}
      """)
    let lines = NodesCommand.table(response).split(separator: "\n")
    #expect(lines[1].contains("alive, certificate expired") && !lines[2].contains("expired"))
  }

  @Test("the filter flags of `nodes` become query parameters")
  func nodesQuery() throws {
    func query(_ arguments: [String]) throws -> String {
      NodesCommand.query(try FlagScanner(Command.nodes.flags).scan(arguments, environment: { _ in nil }))
    }
    #expect(try query([]) == "")
    #expect(
      try query(["--state", "dead,left", "--tag", "zone=a,b", "--role", "node"])
        == "?state=dead&state=left&role=node&tag=zone%3Da%2Cb")
  }

  @Test("a drain request percent-encodes the member's name in its path")
  func drain() throws {
    let (targets, response) = try FakeCoordinator.serveCommand { exchange, _ in
      exchange.respond(text: #"{"name":"a b","status":"draining"}"#, status: 202)
    } _: { client, fake in
      let response = try await DrainCommand.requestDrain("a b/ü", client)
      return (fake.targets, response.text)
    }
    #expect(targets == ["/nodes/a%20b%2F%C3%BC/drain"] && response.contains("draining"))
  }

  @Test("after a key change, a message names members that did not apply it, or says there was nothing to remove")
  func keysRemark() throws {
    let key = GossipKey.generate().fingerprint
    let before = try JSONValue.parse(#"{"keys":[{"fingerprint":"0123456789abcdef"}]}"#)
    let after = try JSONValue.parse(#"{"ok":true,"members":[{"name":"a","outcome":"done"}]}"#)
    #expect(KeysCommand.remark(.use(key), before, after) == nil)
    #expect(KeysCommand.remark(.remove(key), before, after)?.contains("nothing to remove") == true)
    let failed = try JSONValue.parse(#"{"ok":false,"members":[{"name":"a","outcome":"failed"}]}"#)
    let remark = KeysCommand.remark(.use(key), before, failed)
    #expect(remark?.hasPrefix("a did not apply the change") == true && remark?.contains("repeat the command") == true)
  }

  @Test("task types are listed with their arguments, and optional arguments are in brackets")
  func taskTypes() throws {
    let response = try JSONValue.parse(
      """
      {"task_types":[{"name":"http","summary":"one request","arguments":{"type":"object","required":["url"],
      "properties":{"url":{},"method":{}}}},{"name":"echo","summary":"gives it back"}]}
      """)
    let table = TasksCommand.table(response)
    #expect(table.contains("http  one request    url [method]\n"))
    #expect(table.contains("echo  gives it back  any\n"))
    #expect(TasksCommand.text(response, width: 80) == table)
    #expect(
      TasksCommand.text(response, width: 30)
        == "http  one request\n      url [method]\necho  gives it back\n      any\n")
  }

  @Test("the table of batches fits the terminal without truncating IDs")
  func batches() throws {
    let id = "0190a0b0-0000-7000-8000-000000000000"
    let batch =
      #"{"id":"\#(id)","name":"every night's run","state":"running","total":1000000,"ok":999999,"error":1,"#
      + #""created_at":"2026-01-01T00:00:00.000Z"}"#
    let response = try JSONValue.parse(#"{"batches":[\#(batch)]}"#)
    #expect(BatchesCommand.table([response]).contains("every night's run  running  1,000,000  999,999"))
    let lines = BatchesCommand.table([response], width: 80).split(separator: "\n")
    #expect(lines.allSatisfy { $0.count <= 80 } && lines[1].hasPrefix("\(id)  every ni"))
  }

  @Test("the owner is a column if any batch has one")
  func batchOwners() throws {
    let response = try JSONValue.parse(
      #"{"batches":[{"id":"a","state":"done","owner":"ann"},{"id":"b","state":"done"}]}"#)
    let lines = BatchesCommand.table([response]).split(separator: "\n")
    #expect(lines.map { $0.split(separator: " ").last } == ["OWNER", "ann", "-"])
  }

  @Test("a member's ready line is parsed, and any other line gives nil")
  func readyLine() {
    let line = #"{"event":"ready","role":"node","name":"n","http":"127.0.0.1:1","gossip":"127.0.0.1:2","pid":3}"#
    let member = ReadyMember(Array(line.utf8)[...])
    #expect(member?.name == "n" && member?.http == "127.0.0.1:1" && member?.gossip == "127.0.0.1:2" && member?.pid == 3)
    for other in ["", "ready", "{\"event\":\"stopped\"}", String(line.dropLast(10))] {
      #expect(ReadyMember(Array(other.utf8)[...]) == nil)
    }
  }
}
