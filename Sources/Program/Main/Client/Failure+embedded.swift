/// Error messages for an embedded run, in which the coordinator runs inside the command's process. The user did not
/// start that coordinator and cannot pass flags to it, so these messages do not mention it.
extension Failure {
  /// The error code for a failure to write the job's state to disk.
  static let diskFull = "disk_full"
  static let fullDiskCause = "the disk that holds the job's state is full: free more than 16 MiB"
  static let fullDisk = Failure("\(fullDiskCause), then repeat the command", code: diskFull)
  static let stalled = Failure("the job has stalled; check this machine's memory and disk", status: .unreachable)

  /// Rewords this error from the embedded coordinator for the user of an embedded run.
  var forEmbeddedRun: Failure {
    switch code {
    case "no_space": .fullDisk
    // Drop the end of the coordinator's message, from "Running batches" on.
    case "journal_failing": Failure(String(text.split(separator: " Running batches")[0]), code: Self.diskFull)
    case "full": Failure("the job does not fit in memory; pass --output FILE, or raise --memory", code: code)
    default: self
    }
  }
}
