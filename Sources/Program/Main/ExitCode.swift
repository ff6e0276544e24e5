/// The exit codes of the `ignareo` program, as `ignareo help` documents them.
enum ExitCode: Int32 {
  case success = 0
  /// A task failed, a batch was cancelled, or a request was rejected.
  case failed = 1
  /// The command line is invalid.
  case usage = 2
  /// The cluster could not be reached.
  case unreachable = 3
  /// The user pressed Ctrl-C. A batch that was being followed keeps running. By shell convention, the value is 128 +
  /// SIGINT.
  case interrupted = 130

  /// Converts the exit status of a role (a node or coordinator server). An unknown status becomes `failed`.
  init(role status: Int32) { self = ExitCode(rawValue: status) ?? .failed }
}
