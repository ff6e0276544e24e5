/// Failures in the terms of an embedded run, whose user has started no coordinator and cannot pass its flags.
extension Failure {
  /// The code for a job's state that cannot be written.
  static let diskFull = "disk_full"
  static let fullDiskCause = "the disk that holds the job's state is full: free more than 16 MiB"
  static let fullDisk = Failure("\(fullDiskCause), then repeat the command", code: diskFull)
  static let stalled = Failure("the job has stalled; check this machine's memory and disk", status: .unreachable)

  /// A refusal of the embedded coordinator.
  var forEmbeddedRun: Failure {
    switch code {
    case "no_space": .fullDisk
    case "journal_failing": Failure(String(text.split(separator: " Running batches")[0]), code: Self.diskFull)
    case "full": Failure("the job does not fit in memory; pass --output FILE, or raise --memory", code: code)
    default: self
    }
  }
}
