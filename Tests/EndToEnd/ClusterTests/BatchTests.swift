import Foundation
import JSON
import Testing

@Suite("A cluster of processes", .serialized, .timeLimit(.minutes(5))) struct BatchTests {
  @Test("`up` starts a cluster, a batch runs on it, and SIGTERM stops every process with exit status 0")
  func fullLifecycle() async throws {
    try await Cluster.run { cluster in
      #expect(cluster.ready["event"]?.string == "ready" && cluster.ready["role"]?.string == "up")
      #expect(cluster.ready["pid"]?.int == Int(cluster.up.pid))
      #expect(cluster.children.map(\.role) == ["coordinator", "node", "node", "node"])
      #expect(cluster.children.allSatisfy { Program.isRunning($0.pid) })

      let nodes = try await cluster.commandJSON("nodes")
      #expect(nodes["cluster"]?["alive"]?.int == 3)
      #expect(
        Set(nodes["nodes"]?.elements?.compactMap { $0["name"]?.string } ?? []) == Set(cluster.children.map(\.name)))

      let file = try cluster.write("tasks.ndjson", lines(300, "{\"task\":\"echo\",\"args\":7}"))
      let (status, submit) = try await cluster.command([
        "submit", file, "--output", cluster.path("out.ndjson"), "--name", "echoes", "--summary-by", "value",
      ])
      #expect(status == 0, "\(submit.errors)")
      #expect(submit.output.contains("echoes") && submit.output.contains("value\n  7  300\n"))
      let results = try cluster.read("out.ndjson")
      #expect(results.compactMap { $0["seq"]?.int } == Array(1...300))
      #expect(results.compactMap { $0["index"]?.int }.sorted() == Array(0..<300))
      #expect(results.allSatisfy { $0["status"]?.string == "ok" && $0["value"]?.int == 7 })

      cluster.up.send(SIGTERM)
      #expect(try await cluster.up.exitStatus() == 0, "\(cluster.up.errors)")
      #expect(cluster.up.outputLines.count == 1, "the ready line is all that standard output holds")
      #expect(!cluster.children.contains { Program.isRunning($0.pid) })
    }
  }

  @Test("the CLI writes the same CSV as the coordinator, and --fail-if conditions set the exit status")
  func tables() async throws {
    try await Cluster.run(nodes: 1) { cluster in
      let values = [#""=1+1""#, #""a,\"b\"\nc""#, #"{"a":[1,2]}"#, "-3.5", #""+3""#, #""@x""#, "true", #""Grüße""#]
      let tasks = values.enumerated().map { #"{"task":"echo","id":"n\#($0)","args":\#($1)}"# } + [#"{"task":"fail"}"#]
      let file = cluster.path("out.csv")
      let (status, submit) = try await cluster.command(
        ["submit", "-", "--output", file, "--json"], input: tasks.joined(separator: "\n"))
      let id = try #require(try JSONValue.parse(submit.output)["id"]?.string)
      let table = try Data(contentsOf: URL(filePath: file))
      #expect(status == 1 && table.starts(with: [0xef, 0xbb, 0xbf] + Array("id,index,status,value,".utf8)))

      let fetch = #"{"task":"http","args":{"url":"\#(cluster.url)/batches/\#(id)/results?format=csv"}}"#
      let (_, fetched) = try await cluster.command(["submit", "-", "--output", "-"], input: fetch)
      let body = try #require(try JSONValue.parse(fetched.output).at(pointer: "/value/body")?.string)
      let theirs = body.split(separator: "\r\n")
      let columns = String(try #require(theirs.first)).replacing("error_", with: "error.")
      let (_, written) = try await cluster.command(["results", id, "--csv", "--columns", columns])
      let ours = written.output.split(separator: "\r\n")
      #expect(ours.count == 10 && ours.dropFirst() == theirs.dropFirst())

      for (condition, expected) in [("error>50%", Int32(0)), ("error>1", 0), ("error>=1", 1)] {
        let (status, judged) = try await cluster.command(["results", id, "--follow", "--fail-if", condition])
        #expect(status == expected && judged.errors.contains(condition), "\(judged.errors)")
        #expect(try await cluster.command(["batch", id, "--fail-if", condition]).status == expected)
      }
    }
  }

  @Test("killing a node in mid-batch loses nothing: every task has exactly one result")
  func nodeKilled() async throws {
    try await Cluster.run { cluster in
      let task = "{\"task\":\"sleep\",\"args\":{\"seconds\":1.5}}"
      let file = try cluster.write("tasks.ndjson", lines(300, task))
      let submit = try cluster.start(["submit", file, "--output", cluster.path("out.ndjson"), "--json"])
      let victim = try #require(cluster.children.last)
      let isBusy = try await Program.wait {
        let nodes = try await cluster.commandJSON("nodes")["nodes"]?.elements ?? []
        return nodes.contains { $0["name"]?.string == victim.name && ($0["running"]?.int ?? 0) > 0 }
      }
      #expect(isBusy, "the batch never reached \(victim.name)")
      kill(pid_t(victim.pid), SIGKILL)

      #expect(try await submit.exitStatus() == 0, "\(submit.errors)")
      let results = try cluster.read("out.ndjson")
      #expect(results.compactMap { $0["index"]?.int }.sorted() == Array(0..<300))
      #expect(results.allSatisfy { $0["status"]?.string == "ok" })
      let batch = try JSONValue.parse(submit.output)
      #expect(batch["state"]?.string == "done" && batch["ok"]?.int == 300 && batch["total"]?.int == 300)

      let isDead = try await Program.wait {
        let nodes = try await cluster.commandJSON("nodes")["nodes"]?.elements ?? []
        return nodes.contains { $0["name"]?.string == victim.name && $0["state"]?.string == "dead" }
      }
      #expect(isDead, "\(victim.name) was killed and is not listed as dead")
      #expect(cluster.up.errors.contains("\(victim.name) (pid \(victim.pid)) was killed by signal 9"))
    }
  }

  @Test("Ctrl-C on `submit` leaves the batch running and prints how to follow or cancel it; `cancel` cancels it")
  func interrupted() async throws {
    try await Cluster.run(nodes: 1) { cluster in
      let file = try cluster.write("tasks.ndjson", lines(20, "{\"task\":\"sleep\",\"args\":{\"seconds\":600}}"))
      let submit = try cluster.start(["submit", file])
      let isAccepted = try await Program.wait { submit.errors.contains("20 tasks") }
      #expect(isAccepted)
      submit.send(SIGINT)
      #expect(try await submit.exitStatus() == 130)
      let id = try #require(try await cluster.commandJSON("batches")["batches"]?.elements?.first?["id"]?.string)
      #expect(submit.errors.contains("ignareo results \(id) --follow"))
      #expect(submit.errors.contains("ignareo cancel \(id)"))
      #expect(try await cluster.commandJSON("batch", id)["state"]?.string == "running")

      let following = try cluster.start(["results", id, "--follow"])
      // The `cancel` command does not wait indefinitely for a slow node.
      #expect(try await cluster.commandJSON("cancel", id)["id"]?.string == id)
      #expect(try await following.exitStatus() == 1)
      #expect(following.outputLines.count == 20)
      let batch = try await cluster.commandJSON("batch", id)
      #expect(batch["state"]?.string == "cancelled" && batch["cancelled"]?.int == 20)
    }
  }

  @Test("`submit` accepts NDJSON, a JSON object or a JSON array, and an idempotency key prevents a duplicate batch")
  func forms() async throws {
    try await Cluster.run(nodes: 1) { cluster in
      for input in [
        "{\"task\":\"echo\"}\n{\"task\":\"echo\"}", "{\"tasks\":[{\"task\":\"echo\"},{\"task\":\"echo\"}]}",
        "[\n{\"task\":\"echo\"},\n{\"task\":\"echo\"}\n]",
      ] {
        let (status, program) = try await cluster.command(["submit", "-", "--json", "--name", "two"], input: input)
        let batch = try JSONValue.parse(program.output)
        #expect(status == 0 && batch["total"]?.int == 2 && batch["name"]?.string == "two", "\(program.errors)")
      }
      var ids: Set<String> = []
      for _ in 1...2 {
        let arguments = ["submit", "-", "--detach", "--idempotency-key", "k1"]
        let (status, program) = try await cluster.command(arguments, input: "{\"task\":\"echo\"}\n")
        #expect(status == 0 && program.outputLines.count == 1)
        ids.formUnion(program.outputLines)
      }
      #expect(ids.count == 1)
      let (status, results) = try await cluster.command(["results", ids.first ?? "", "--follow"])
      #expect(status == 0 && results.outputLines.count == 1)
    }
  }

  @Test("a failed or invalid task makes the exit status 1, and an invalid task is reported with its line number")
  func failures() async throws {
    try await Cluster.run(nodes: 1) { cluster in
      let failing =
        "{\"task\":\"fail\",\"args\":{\"code\":\"assertion\",\"message\":\"as planned\"}}\n{\"task\":\"echo\"}\n"
      let (status, submit) = try await cluster.command(["submit", "-"], input: failing)
      #expect(status == 1 && submit.output.contains("as planned") && submit.output.contains("assertion"))

      let (refused, bad) = try await cluster.command(
        ["submit", "-"], input: lines(2, "{\"task\":\"echo\"}") + "{\"no\":1}\n")
      #expect(refused == 1 && bad.output.isEmpty && bad.errors.contains("line 3"))
      #expect(
        try await cluster.commandJSON("batches")["batches"]?.elements?.count == 1, "nothing is kept of a bad submission"
      )

      let (unknown, missing) = try await cluster.command(["batch", "0190a0b0-0000-7000-8000-000000000000"])
      #expect(unknown == 1 && !missing.errors.isEmpty)
    }
  }

  @Test("the first Ctrl-C makes `up` drain running tasks, and a second one stops every process immediately")
  func stoppedAtOnce() async throws {
    try await Cluster.run(nodes: 1) { cluster in
      let sleepers = lines(5, "{\"task\":\"sleep\",\"args\":{\"seconds\":600}}")
      let (status, submit) = try await cluster.command(["submit", "-", "--detach"], input: sleepers)
      #expect(status == 0, "\(submit.errors)")
      cluster.up.send(SIGINT)
      let drains = try await Program.wait { cluster.up.errors.contains("draining") }
      #expect(drains && Program.isRunning(Int(cluster.up.pid)))
      // Signals that arrive close together count as one, so repeat SIGINT until it counts as a second Ctrl-C.
      let hasEnded = try await Program.wait {
        cluster.up.send(SIGINT)
        return !Program.isRunning(Int(cluster.up.pid))
      }
      #expect(hasEnded)
      let code = try await cluster.up.exitStatus()
      #expect(code == 130)
      #expect(!cluster.children.contains { Program.isRunning($0.pid) })
    }
  }

  @Test("when `up` is killed, its members do not outlive it")
  func upKilled() async throws {
    try await Cluster.run(nodes: 2) { cluster in
      cluster.up.send(SIGKILL)
      let status = try await cluster.up.exitStatus()
      #expect(status == 128 + SIGKILL)
      let haveEnded = try await Program.wait { !cluster.children.contains { Program.isRunning($0.pid) } }
      #expect(haveEnded)
    }
  }
}
