package import Flags
internal import Glibc
internal import Loop

/// The settings with which a node runs the Python code that clients send. They come from `--python` and related flags.
package struct PythonSettings: Sendable {
  /// The only environment variables of the node that the code sees, unless `--worker-env` names more.
  private static let minimalEnvironment = [
    "PATH", "HOME", "LANG", "LC_ALL", "TZ", "TMPDIR", "SSL_CERT_FILE", "SSL_CERT_DIR",
  ]
  private static let threadsPerProcess = 100
  private static let coroutinesPerProcess = 5_000

  static let flag = Flag(
    "python", .boolean, "run Python code that is sent by clients with the submit role; needs --secure", env: .read)
  package static let tuningDeclarations: [AnyFlag] = [
    Flag(
      "python-interpreter", .value("PATH"), "default: the virtual environment with this program, else python3",
      env: .read),
    Flag("python-processes", .value("N"), "processes per program, started on demand (default: CPU cores)", env: .read),
    Flag(
      "python-tasks", .value("N"),
      "tasks per process (default \(threadsPerProcess) with threads, \(coroutinesPerProcess) with gevent or asyncio)",
      env: .read),
  ]

  let interpreter: String
  /// The maximum number of processes for each program (uploaded code plus a concurrency engine).
  let processes: Int
  /// The resource limits and the environment of each process.
  let resourceLimits: WorkerResourceLimits
  /// Whether the node serves only the client program that started it. If so, the code sees the node's whole
  /// environment.
  let isLocal: Bool
  /// How long a program's processes keep running after its last task.
  var idleLifetime = Duration.seconds(30)
  /// The value of `--python-tasks`: the number of tasks per process. Nil selects the engine's default.
  private let tasks: Int?

  package init(_ flags: ScannedFlags, isLocal: Bool = false) throws(UsageError) {
    self.isLocal = isLocal
    let name = flags.text("python-interpreter") ?? Self.virtualEnvironmentInterpreter ?? "python3"
    guard let path = Self.executable(name) else {
      throw UsageError(
        origin: "flag --python-interpreter", reason: "'\(name)' is not an executable; name a Python 3.9+")
    }
    interpreter = path
    processes = try flags["python-processes", .integer(in: Limits.workerProcesses)] ?? NodeConfiguration.cores
    tasks = try flags["python-tasks", .integer(in: Limits.workerTasks)]
    var resourceLimits = try WorkerFlags.resourceLimits(flags)
    if !isLocal { resourceLimits.environment = Self.minimalEnvironment + (resourceLimits.environment ?? []) }
    self.resourceLimits = resourceLimits
  }

  func tasksPerProcess(_ engine: PythonProgram.Engine) -> Int {
    tasks ?? (engine == .threads ? Self.threadsPerProcess : Self.coroutinesPerProcess)
  }

  /// The interpreter of the virtual environment into which pip installed this executable, if any.
  private static var virtualEnvironmentInterpreter: String? {
    guard let program = try? Directory.resolve("/proc/self/exe") else { return nil }
    let directory = program[..<(program.lastIndex(of: "/") ?? program.startIndex)]
    return Directory.exists("\(directory)/../pyvenv.cfg") ? "\(directory)/python3" : nil
  }

  /// Returns the path of an executable, searching `PATH` for a bare name. Symbolic links are not resolved, because
  /// Python detects a virtual environment from the link's location.
  private static func executable(_ name: String) -> String? {
    let directories = (FlagScanner.environment("PATH") ?? "/usr/bin").split(separator: ":")
    let candidates = name.contains("/") ? [name] : directories.map { "\($0)/\(name)" }
    return candidates.first { (try? FileStatus(at: $0).isRegular) == true && access($0, X_OK) == 0 }
  }
}
