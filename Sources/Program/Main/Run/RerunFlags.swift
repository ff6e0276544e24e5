import Flags
import HTTP
import Job
import Loop

extension AnyFlag {
  static let first = Flag(
    "first", .integer(in: 0...1_000_000_000), "run only the first N rows; a later run sends the rest", group: .common,
    rank: 9, env: .ignored)
  static let onlyNew = Flag(
    "only-new", .boolean, "skip rows that have succeeded, also if they changed or are repeatable", group: .reruns,
    rank: 2, env: .ignored)
  static let idColumn = Flag(
    "id-column", .value("NAME"), "the column that identifies a row (default: all its cells)", group: .reruns,
    env: .ignored)
  static let retryFailed = Flag(
    "retry-failed", .boolean, "rerun the failed tasks that are safe to resend, and merge their results", group: .reruns,
    rank: 1, env: .ignored)
  static let resend = Flag(
    "resend", .repeated("unknown|failed|changed|@FILE"),
    "send these rows, those whose uploaded file has changed, or the ids in FILE again; this may repeat their effects",
    group: .reruns, env: .ignored)
  static let idempotencyHeader = Flag(
    "idempotency-header", .value("NAME"),
    "send a key for each row, and retry after a crash or a 5xx for up to 23 hours", group: .reruns, env: .ignored)
  static let fresh = Flag(
    "fresh", .boolean, "discard the state of an earlier run, and send everything again", group: .reruns, env: .ignored)
}

/// The flags that decide which input rows `ignareo run` sends, especially when a job is run again and has stored
/// results from an earlier run.
enum RerunFlags {
  private static let maxIDFileBytes = 256 << 20

  static let flags: [AnyFlag] = [.first, .onlyNew, .idColumn, .retryFailed, .resend, .idempotencyHeader, .fresh]

  static func read(_ flags: ScannedFlags, into job: inout JobDescription) throws(UsageError) {
    job.isFresh = flags.has(.fresh)
    job.sendsOnlyNew = flags.has(.onlyNew) || flags.has(.resume)
    job.first = try flags[.first]
    job.idColumn = flags.text(.idColumn)
    job.idempotencyHeader = flags.text(.idempotencyHeader)
    job.resend.safeFailures = flags.has(.retryFailed)
    if let name = job.idempotencyHeader, !HTTPHeaders.isValidName(name) {
      throw flags.error(.idempotencyHeader, "takes a header's name, such as Idempotency-Key")
    }
    job.isRepeatable = flags.has(.repeatable)
    if job.isRepeatable, job.idempotencyHeader != nil {
      throw flags.error(.repeatable, "says that the requests change nothing, so they need no --idempotency-header")
    }
    for choice in flags.values(.resend) {
      switch choice {
      case "unknown": job.resend.unknown = true
      case "failed": job.resend.failed = true
      case "changed" where flags.has(.coordinator):
        throw flags.error(.resend, "changed cannot compare the files on a cluster's nodes; list their rows in @FILE")
      case "changed": job.resend.changedFiles = true
      case _ where choice.hasPrefix("@"): job.resend.ids.formUnion(try ids(in: String(choice.dropFirst()), flags))
      default: throw flags.error(.resend, "takes unknown, failed, changed, or @FILE with one id per line")
      }
    }
    if job.isFresh { try flags.refuse([.retryFailed, .resend], "and --fresh are mutually exclusive") }
    if job.isFresh, job.batchKey != nil {
      throw flags.error(.fresh, "would get the earlier batch of --idempotency-key again; leave the key out")
    }
    if job.stateDirectory == nil, let flag = [AnyFlag.retryFailed, .resend, .onlyNew].first(where: flags.has) {
      if job.emitsResults { throw flags.error(flag, "needs --resume with the same directory in every run") }
      throw flags.error(flag, "needs the same --output file in every run, next to which the job is remembered")
    }
  }

  private static func ids(in path: String, _ flags: ScannedFlags) throws(UsageError) -> [String] {
    let bytes: [UInt8]
    do { bytes = try File.contents(at: path, limit: maxIDFileBytes) } catch {
      throw flags.error(.resend, "cannot read '\(Table.printable(path))': \(error.systemMessage)")
    }
    let ids = bytes.dropFirst(bytes.starts(with: ResultRows.byteOrderMark) ? 3 : 0).split(separator: 0x0a).compactMap {
      line in
      // Trim whitespace (bytes up to 0x20) from both ends, and skip blank lines.
      line.lastIndex { $0 > 0x20 }.map { String(decoding: line[...$0].drop { $0 <= 0x20 }, as: UTF8.self) }
    }
    guard !ids.isEmpty, bytes.count < maxIDFileBytes else {
      throw flags.error(.resend, "'\(Table.printable(path))' must list ids, one per line, in less than 256 MiB")
    }
    return ids
  }
}
