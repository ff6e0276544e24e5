import CLinux
import Glibc

/// Describes a child process to spawn: its executable, arguments, environment and standard streams.
package struct ProcessCommand: Sendable {
  package enum Stream: Sendable {
    /// The child inherits the stream from this process.
    case inherited
    /// The stream is `/dev/null`.
    case null
    case pipe
    /// The child shares this open file, including its offset.
    case file(File)

    var isPipe: Bool { if case .pipe = self { true } else { false } }
    var isNull: Bool { if case .null = self { true } else { false } }
  }

  /// The path of the executable. `PATH` is not searched.
  package var executable: String
  /// The argument vector, including `argv[0]`.
  package var arguments: [String]
  /// The environment, as `NAME=VALUE` strings.
  package var environment: [String]
  package var input = Stream.null
  package var output = Stream.inherited
  package var errors = Stream.inherited
  /// The signal that the child's process group receives when this process exits, even by crashing or being killed.
  /// `ChildProcess` arranges this; `spawn` does not.
  package var parentDeathSignal: Int32?
  /// Whether the processes that the child leaves behind may finish, as under a shell, instead of being killed. Unless
  /// the child exits with 0, they get `parentDeathSignal`.
  package var sparesGroup = false
  /// Whether the child's process group is in a new session, which has no controlling terminal.
  package var startsSession = false
  /// The `RLIMIT_NOFILE` of the child and its descendants; nil inherits this process's limit.
  package var openFileLimit: Int?
  /// A marker that the child and its descendants inherit, so that `StrayProcesses` can find them later. It is stored in
  /// two places: as the value of the `RLIMIT_LOCKS` resource limit, and in an environment variable. `spawn` sets only
  /// the resource limit; the caller must add `ProcessMark.environmentVariable` to `environment`.
  package var mark: ProcessMark?

  package init(executable: String, arguments: [String], environment: [String]) {
    self.executable = executable
    self.arguments = arguments
    self.environment = environment
  }

  /// Returns a command that runs `line` with `/bin/sh`. If `line` is a single simple command, it is prefixed with
  /// `exec`, so that the program replaces the shell instead of running as its child.
  package static func shell(_ line: String, environment: [String]) -> ProcessCommand {
    ProcessCommand(
      executable: "/bin/sh", arguments: ["sh", "-c", ShellLine.prefixingExec(line)], environment: environment)
  }

  /// Returns a copy of this process's environment as `NAME=VALUE` strings.
  ///
  /// - Parameters:
  ///   - variables: variables to add or override. `names` and `only` do not apply to them.
  ///   - names: the names of variables to omit.
  ///   - only: an allowlist of the names to copy; nil allows all names.
  package static func environment(
    setting variables: [(name: String, value: String)] = [], without names: [String] = [], only: [String]? = nil
  ) -> [String] {
    let excludedNames = Set(names + variables.map(\.name))
    var all = variables.map { "\($0.name)=\($0.value)" }
    var entry = environ
    while let text = entry.pointee {
      let pair = String(cString: text)
      let name = String(pair.prefix { $0 != "=" })
      if !excludedNames.contains(name), only?.contains(name) ?? true { all.append(pair) }
      entry += 1
    }
    return all
  }
}

extension ProcessCommand {
  /// The value of `POSIX_SPAWN_SETSID`, which glibc defines only with `_GNU_SOURCE`.
  private static let spawnSetSID: Int32 = 0x80

  /// Spawns the child in its own process group, with no signals blocked or ignored. The child gets `descriptors[i]` as
  /// its file descriptor `i`. Its descriptors from `descriptors.count` upward are closed.
  ///
  /// The calling thread blocks until the child has called exec, which takes about a millisecond. A failure to start is
  /// therefore thrown from this call.
  ///
  /// - Parameter descriptors: entry `i` must be above `i`, so that the `dup2` for an earlier entry cannot overwrite it.
  ///   If it is nil, the child inherits this process's descriptor `i`.
  func spawn(_ descriptors: [Int32?]) throws(LoopError) -> pid_t {
    var actions = posix_spawn_file_actions_t()
    posix_spawn_file_actions_init(&actions)
    var attributes = posix_spawnattr_t()
    posix_spawnattr_init(&attributes)
    let arguments = arguments.map { strdup($0) }
    let environment = environment.map { strdup($0) }
    defer {
      for text in arguments + environment { free(text) }
      posix_spawn_file_actions_destroy(&actions)
      posix_spawnattr_destroy(&attributes)
    }
    for (number, descriptor) in descriptors.enumerated() {
      if let descriptor { posix_spawn_file_actions_adddup2(&actions, descriptor, Int32(number)) }
    }
    // Close all other descriptors: not every library sets `FD_CLOEXEC`, and the child would keep a leaked one open.
    _ = shim_spawn_closes_from(&actions, Int32(descriptors.count))
    Self.resetSignals(&attributes)
    posix_spawnattr_setpgroup(&attributes, 0)
    let flags =
      (startsSession ? Self.spawnSetSID : POSIX_SPAWN_SETPGROUP) | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF
    posix_spawnattr_setflags(&attributes, Int16(flags))
    var pid = pid_t()
    let failure = posix_spawn(&pid, executable, &actions, &attributes, arguments + [nil], environment + [nil])
    guard failure == 0 else { throw LoopError(errno: failure, "start \(executable)") }
    if let openFileLimit { _ = shim_limit_files(pid, UInt(openFileLimit)) }
    if let mark { _ = shim_limit_locks(pid, mark.limit) }
    return pid
  }

  /// Clears the child's signal mask and restores the default dispositions. Blocked and ignored signals are inherited
  /// across exec, and most programs assume that SIGTERM and SIGPIPE will terminate them.
  private static func resetSignals(_ attributes: inout posix_spawnattr_t) {
    var none = sigset_t()
    sigemptyset(&none)
    posix_spawnattr_setsigmask(&attributes, &none)
    var all = sigset_t()
    sigfillset(&all)
    posix_spawnattr_setsigdefault(&attributes, &all)
  }
}
