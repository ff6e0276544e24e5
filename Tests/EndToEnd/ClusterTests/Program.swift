import Foundation
import Testing

/// A child process that runs a built executable, either `ignareo` or an example program, as a user's shell would.
///
/// Standard output and standard error go to files in a private temporary directory, because a pipe could block or be
/// held open by another child. A coordinator's data directory is there too. Coordinators and nodes listen on free ports
/// unless their flags specify others, because an unrelated connection may be using a default port.
final class Program: Sendable {
  /// How long a test waits for an expected event. No assertion measures a duration against this value.
  static let waitTimeout = Duration.seconds(60)

  let pid: pid_t
  private let directory: URL

  /// The directory of the test executable, which also contains the built programs.
  private static let programs = URL(filePath: "/proc/self/exe").resolvingSymlinksInPath().deletingLastPathComponent()

  /// - Parameters:
  ///   - host: the network namespace to run in, or nil for the test's own.
  ///   - input: the content of standard input.
  init(
    _ arguments: [String], of name: String = "ignareo", on host: Network.Host? = nil,
    environment: [String: String] = [:], input: String = ""
  ) throws {
    let program = Self.programs.appending(path: name).path
    let command = try Self.command(program, on: host)
    let file = command[0]
    directory = FileManager.default.temporaryDirectory.appending(path: "ignareo-program-\(UUID())")
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
    try Data(input.utf8).write(to: directory.appending(path: "in"))
    var actions = posix_spawn_file_actions_t()
    posix_spawn_file_actions_init(&actions)
    for (number, name) in ["in", "out", "err"].enumerated() {
      let flags = number == 0 ? O_RDONLY : O_WRONLY | O_CREAT
      posix_spawn_file_actions_addopen(&actions, Int32(number), directory.appending(path: name).path, flags, 0o600)
    }
    // Clear the signal mask. Other tests in this process block signals on their threads, and the child would inherit
    // that mask.
    var attributes = posix_spawnattr_t()
    posix_spawnattr_init(&attributes)
    var none = sigset_t()
    sigemptyset(&none)
    posix_spawnattr_setsigmask(&attributes, &none)
    // Reset all signal dispositions. The child would otherwise inherit ignored signals, such as SIGINT in a script's
    // background job.
    var all = sigset_t()
    sigfillset(&all)
    posix_spawnattr_setsigdefault(&attributes, &all)
    posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF))
    let words = (command + arguments).map { strdup($0) }
    let defaults = [
      "IGNAREO_DATA": directory.appending(path: "data").path, "IGNAREO_HTTP": "127.0.0.1:0",
      "IGNAREO_GOSSIP": "127.0.0.1:0",
    ]
    let variables = ProcessInfo.processInfo.environment.filter { !$0.key.hasPrefix("IGNAREO_") }
      .merging(defaults) { $1 }.merging(environment) { $1 }.map { strdup("\($0.key)=\($0.value)") }
    defer {
      for text in words + variables { free(text) }
      posix_spawn_file_actions_destroy(&actions)
      posix_spawnattr_destroy(&attributes)
    }
    var pid = pid_t()
    let failure = posix_spawn(&pid, file, &actions, &attributes, words + [nil], variables + [nil])
    try #require(failure == 0, "\(file) does not start: \(String(cString: strerror(failure)))")
    self.pid = pid
  }

  /// Returns the command line that runs `program` on `host`. `ip netns exec` execs the program, so the process ID stays
  /// the same.
  private static func command(_ program: String, on host: Network.Host?) throws -> [String] {
    guard let host else { return [program] }
    return [try #require(Network.tool, "there is no `ip`"), "netns", "exec", host.namespace, program]
  }

  deinit { try? FileManager.default.removeItem(at: directory) }

  var output: String { text("out") }
  var errors: String { text("err") }
  var outputLines: [String] { output.split(separator: "\n").map(String.init) }

  func send(_ signal: Int32) { kill(pid, signal) }

  /// Waits for the process to exit, and returns its exit status, or 128 plus the number of the signal that ended it. If
  /// the wait times out, records a test failure and kills the process.
  @discardableResult
  func exitStatus() async throws -> Int32 {
    var status: Int32 = 0
    let ended = try await Self.wait { waitpid(pid, &status, WNOHANG) != 0 }
    if !ended {
      Issue.record("process \(pid) does not end; it said: \(output)\(errors)")
      kill(pid, SIGKILL)
      waitpid(pid, &status, 0)
    }
    return status & 0x7f == 0 ? status >> 8 & 0xff : 128 + status & 0x7f
  }

  /// Waits for the first line of standard output and returns it.
  func firstLine() async throws -> String {
    let came = try await Self.wait { output.contains("\n") }
    try #require(came, "no line on standard output; on standard error: \(errors)")
    return outputLines[0]
  }

  /// Polls a condition until it is true or `waitTimeout` has elapsed, and returns whether it became true. Checks once
  /// more after the deadline, because in a busy process a single sleep can overrun the deadline.
  static func wait(until condition: () async throws -> Bool) async throws -> Bool {
    let deadline = ContinuousClock.now + waitTimeout
    while ContinuousClock.now < deadline {
      if try await condition() { return true }
      try await Task.sleep(for: .milliseconds(10))
    }
    return try await condition()
  }

  /// Whether a process with this ID exists and is not a zombie.
  static func isRunning(_ pid: Int) -> Bool {
    guard let status = try? String(contentsOfFile: "/proc/\(pid)/stat", encoding: .utf8) else { return false }
    return status.split(separator: ")").last?.split(separator: " ").first != "Z"
  }

  private func text(_ name: String) -> String {
    (try? String(contentsOf: directory.appending(path: name), encoding: .utf8)) ?? ""
  }
}
