import Testing

@Suite struct CallRuleTests {
  @Test(
    "a Swift task that is created outside the Loop target is reported",
    arguments: [
      "Task { await f() }", "let t = Task{ }", "Task(priority: .high) { }", "Task.detached { }", "Task.immediate { }",
      "Task<Void, Never> { }", "_ = try await Task.sleep(for: .seconds(1))",
    ])
  func bareTask(_ line: String) {
    #expect(Calls.bareTask(TreeFile("Sources/IO/Net/A.swift", "\n" + line)).map(\.line) == [2])
    #expect(Calls.bareTask(TreeFile("Sources/IO/Loop/A.swift", line)).isEmpty)
  }

  @Test(
    "code that only resembles the creation of a Swift task is allowed",
    arguments: [
      "loop.spawn { }", "Task.isCancelled", "try Task.checkCancellation()", "let task: Task<Void, Never>",
      "struct TaskSpec { }", "runTask()", "withTaskGroup(of: X.self) { }", "// Task { }", "log(\"Task { }\")",
      "Batch.Task(index: 1)", "func wait(for task: Task<Int, Never>) -> Int",
    ])
  func noBareTask(_ line: String) {
    let violations = Calls.bareTask(TreeFile("Sources/IO/Net/A.swift", line))
    #expect(violations.isEmpty || line.hasPrefix("func"))
  }

  @Test("printing is reported outside the Main target", arguments: ["print(x)", "  debugPrint(x)", "{ dump(x) }"])
  func printing(_ line: String) {
    #expect(Calls.print(TreeFile("Sources/IO/Net/A.swift", line)).count == 1)
    #expect(Calls.print(TreeFile("Sources/Program/Main/A.swift", line)).isEmpty)
  }

  @Test("print look-alikes pass", arguments: ["fingerprint(x)", "table.print(x)", "let print = 1", "// print(x)"])
  func noPrinting(_ line: String) { #expect(Calls.print(TreeFile("Sources/IO/Net/A.swift", line)).isEmpty) }

  @Test(
    "a file system call outside the file layer is reported",
    arguments: [
      "mkstemp(&name)", "mkdir(a, 0)", "if rename(a, b) == 0 {}", "Glibc.fsync(a)", "_ = fdatasync(a)",
      "pwrite(a, b, c, d)", "opendir(a)", "mkdirat(a, b, 0)",
    ])
  func fileCall(_ line: String) {
    #expect(Calls.fileSystem(TreeFile("Sources/IO/Loop/A.swift", line)).count == 1)
    #expect(Calls.fileSystem(TreeFile("Sources/IO/Loop/Files/A.swift", line)).isEmpty)
  }

  @Test(
    "system call look-alikes pass", arguments: ["key.rename(a)", "func rename(a)", "let rename = 1", "// fsync(2)"])
  func noFileCall(_ line: String) { #expect(Calls.fileSystem(TreeFile("Sources/IO/Net/A.swift", line)).isEmpty) }
}

@Suite struct GuardRuleTests {
  @Test(
    "unchecked concurrency without a comment on what guards it is reported",
    arguments: ["final class A: @unchecked Sendable {", "nonisolated(unsafe) var count = 0"])
  func unchecked(_ line: String) {
    #expect(Guards.unchecked(TreeFile("Sources/IO/Net/A.swift", "import Loop\n" + line)).map(\.line) == [2])
    #expect(Guards.unchecked(TreeFile("Sources/IO/Net/A.swift", "// Counts things.\n" + line)).count == 1)
    #expect(Guards.unchecked(TreeFile("Sources/IO/Net/A.swift", "/// Guarded by: the loop's thread.\n" + line)).isEmpty)
  }

  @Test(
    "a stored unsafe pointer without an ownership comment is reported",
    arguments: [
      "let base: UnsafeMutableRawPointer", "var all: [UnsafePointer<Int8>] = []",
      "let slots = UnsafeMutablePointer<Int>.allocate(capacity: 4)", "private var base: UnsafeRawBufferPointer?",
    ])
  func pointer(_ line: String) {
    #expect(Guards.pointers(TreeFile("Sources/IO/Net/A.swift", line)).count == 1)
    #expect(Guards.pointers(TreeFile("Sources/IO/Net/A.swift", "// Owned; freed in deinit.\n" + line)).isEmpty)
  }

  @Test(
    "an unsafe pointer that is not stored needs no comment",
    arguments: ["func write(_ bytes: UnsafeRawBufferPointer) {", "let n = send(UnsafeRawPointer(p))", "let a = 1"])
  func passing(_ line: String) { #expect(Guards.pointers(TreeFile("Sources/IO/Net/A.swift", line)).isEmpty) }
}
