import Flags
import IgnareoClient
import Testing

@testable import Main

@Suite struct CommandTests {
  @Test("every documented command exists once, and its help page lists its flags")
  func pages() throws {
    let names = Command.all.map(\.name)
    #expect(Set(names).count == names.count)
    for name in [
      "node", "coordinator", "up", "submit", "batches", "batch", "results", "cancel", "nodes", "drain", "tasks",
      "add", "close", "pools", "pool",
      "version",
      "help",
    ] {
      let command = try Command.named(name)
      for flag in command.flags { #expect(command.page.contains("--\(flag.name)")) }
      #expect(HelpCommand.overview.contains("\n  \(name)"))
    }
  }

  @Test(
    "the error for an unknown command suggests the closest one",
    arguments: [
      ("submt", "submit"), ("node-s", "nodes"), ("cancle", "cancel"), ("result", "results"), ("status", "top"),
    ])
  func nearest(_ name: String, _ nearest: String) {
    let error = #expect(throws: UsageError.self) { try Command.named(name) }
    #expect(error?.text == "no command '\(name)'; did you mean '\(nearest)'?")
  }

  @Test("the error for an unknown command with no close match points to the help page")
  func unlike() {
    let error = #expect(throws: UsageError.self) { try Command.named("frobnicate-everything") }
    #expect(error?.text.contains("`ignareo help`") == true)
  }

  private func scan(_ command: Command, _ arguments: [String]) throws(UsageError) -> ScannedFlags {
    try FlagScanner(command.flags).scan(arguments, environment: { _ in nil })
  }

  @Test(
    "a usage error is one line that names the flag or operand",
    arguments: [
      (["--detach", "--output", "x", "f"], "flag --output: "), (["--output", "-", "--json", "f"], "flag --output: "),
      (["--detach", "--fail-if", "error>1", "f"], "flag --fail-if: "), (["--columns", "id", "f"], "flag --columns: "),
      ([], "FILE: "), (["a", "b"], "'b': "), (["--idempotency-key", "a b", "f"], "flag --idempotency-key: "),
    ])
  func submitUsage(_ arguments: [String], _ start: String) {
    let error = #expect(throws: UsageError.self) { try SubmitPlan(try scan(.submit, arguments)) }
    #expect(error?.text.hasPrefix(start) == true)
    #expect(error?.text.contains("\n") == false)
  }

  @Test(
    "a batch ID that could alter the URL path is rejected", arguments: ["a/b", "../x", "a?b", "a b", "%2e", "ä"])
  func batchIDs(_ id: String) {
    #expect(throws: UsageError.self) { try BatchID(try scan(.batch, [id])) }
  }

  @Test(
    "the coordinator's URL is accepted in all common forms",
    arguments: [
      ("http://h:1", "http://h:1"), ("http://h:1/", "http://h:1"), ("h:1", "http://h:1"), ("https://h", "https://h"),
      ("http://[::1]:5", "http://[::1]:5"), ("a:1, https://b/,A:1,", "http://a:1,https://b"),
      ("h/A/b/,h/a/b", "http://h/A/b,http://h/a/b"), ("http://ann:p@ss@h/a", "http://h/a"), ("ann:pw@h", "https://h"),
    ])
  func coordinatorURL(_ text: String, _ base: String) throws {
    #expect(try ClusterAccess().coordinators(try scan(.nodes, ["--coordinator", text])).text == base)
  }

  @Test(
    "an invalid coordinator URL is a usage error",
    arguments: ["http://", "ftp://x", "http://a b", "h:99999", "http://h/x?y", ",", "a:1,ftp://x", "h/a b", "h/#a"])
  func noURL(_ text: String) {
    let error = #expect(throws: UsageError.self) {
      try ClusterAccess().coordinators(try scan(.nodes, ["--coordinator", text]))
    }
    #expect(error?.text.hasPrefix("flag --coordinator: ") == true)
  }

  @Test("an invalid URL's password is not shown", arguments: ["ann:secret@h:x", "ann:secret,x@h", "ann:1/secret@h"])
  func invalidURLWithPassword(_ text: String) {
    let error = #expect(throws: UsageError.self) {
      try ClusterAccess().coordinators(try scan(.nodes, ["--coordinator", text]))
    }
    #expect(error?.text.contains("secret") == false)
  }
}
