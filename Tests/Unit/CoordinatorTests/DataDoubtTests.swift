import Glibc
import HTTP
import JSON
import Testing

@testable import Coordinator
@testable import Journals

/// After `ignareo restore`, data is "in doubt" because work may have happened since the backup. These tests cover
/// webhooks, pools and repeated restores.
@Suite(.timeLimit(.minutes(2))) struct DataDoubtTests {
  private static func markRestored(_ directory: String) {
    close(open("\(directory)/restored", O_WRONLY | O_CREAT, 0o600))
  }

  private static func awaitPause(_ coordinator: TestCoordinator, in directory: String) async throws {
    try await coordinator.until { access("\(directory)/restored", F_OK) != 0 }
  }

  @Test("webhooks of restored batches are held across restarts until a takeover, and those of new batches are not")
  func webhooks() async throws {
    try await CallbackReceiver.run { receiver in
      let directory = TemporaryDirectory()
      defer { directory.remove() }
      let body = #"{"tasks":[{"task":"echo"}],"callback_url":"\#(receiver.url)"}"#
      let old = try await TestCoordinator.run(in: directory.path) {
        try #require(try await $0.send("POST", "/batches", body: body).headers["Location"])
      }
      Self.markRestored(directory.path)
      try await TestCoordinator.run(in: directory.path) { coordinator in
        try await Self.awaitPause(coordinator, in: directory.path)
        #expect(try await coordinator.get(old).json["waiting_for"]?.string == "paused")
        _ = try await coordinator.send("DELETE", old)
        _ = try await coordinator.done(old)
      }
      try await TestCoordinator.run(in: directory.path) { coordinator in
        try coordinator.node("n1")
        let new = try #require(try await coordinator.send("POST", "/batches", body: body).headers["Location"])
        _ = try await coordinator.wait(for: new) { $0["callback"]?["state"]?.string == "delivered" }
        #expect(try await coordinator.get(old).json["callback"]?["state"]?.string == "pending")
        #expect(try await coordinator.send("POST", "/takeover").status == 202)
        _ = try await coordinator.wait(for: old) { $0["callback"]?["state"]?.string == "delivered" }
      }
      #expect(await receiver.received().count == 2)
    }
  }

  @Test("a new batch can take items from a restored pool only after the operator allows it")
  func pools() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let taking = #"{"template":{"task":"echo","args":"{{a}}"},"take":["a"]}"#
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let added = try await coordinator.send("POST", "/pools/a/items", body: "[1,2]")
      #expect(added.status == 202)
    }
    Self.markRestored(directory.path)
    for allows in [false, true] {
      try await TestCoordinator.run(in: directory.path) { coordinator in
        try await Self.awaitPause(coordinator, in: directory.path)
        _ = try await coordinator.send("POST", "/takeover")
        let refused = try await coordinator.send("POST", "/batches", body: taking)
        #expect(refused.status == 409 && refused.text.contains("--reuse-items"), "\(refused.text)")
        guard allows else { return }
        _ = try await coordinator.send("POST", "/takeover?reuse_items=true")
        #expect(try await coordinator.send("POST", "/batches", body: taking).status == 202)
      }
    }
  }

  @Test("a task that is added to a restored batch is in doubt after the next restore")
  func secondDoubt() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let task = #"[{"task":"echo","repeatable":false}]"#
    let path = try await TestCoordinator.run(in: directory.path) { try await $0.submit(task, query: "?open=true") }
    Self.markRestored(directory.path)
    try await TestCoordinator.run(in: directory.path) { coordinator in
      try await Self.awaitPause(coordinator, in: directory.path)
      _ = try await coordinator.send("POST", "\(path)/tasks", body: #"{"tasks":\#(task)}"#)
      _ = try await coordinator.send("POST", "\(path)/close")
    }
    Self.markRestored(directory.path)
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let node = try coordinator.node("n1")
      _ = try await coordinator.send("PATCH", path, body: #"{"paused":false}"#)
      #expect(try await coordinator.done(path)["unknown"]?.int == 2 && node.begun.isEmpty)
    }
  }
}
