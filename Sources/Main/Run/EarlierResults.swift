import Coordinator
import JSON

/// The results of a finished job, and the tasks among them that `--retry-failed` runs again.
struct EarlierResults: Sendable {
  /// One line per task, in input order.
  let lines: LineFile
  let retriedTasks = LineFile()
  /// Ascending. The retry batch's task N is the job's task `retried[N]`.
  private(set) var retried: [Int] = []
  /// Failed tasks that may have taken effect, and are not repeatable.
  private(set) var unsafe = 0
  /// The identity of the tasks that succeeded. The others may be edited before they run again.
  private(set) var succeeded = ""

  init(path: String, of tasks: JobTasks) throws(Failure) {
    lines = try LineFile(path: path, isNew: false)
    let (results, taskLines) = (LineFile.Reader(lines), LineFile.Reader(tasks.lines))
    var (index, digest, unused) = (0, BodyDigest(), BodyDigest())
    let mismatch = Failure(
      "\(path) does not have one result for each task; no row may be added or removed")
    while let task = try taskLines.nextLine() {
      defer { index += 1 }
      guard let result = try results.nextLine().flatMap({ try? JSONValue.parse($0) }), result["index"]?.int == index
      else { throw mismatch }
      guard result["status"]?.isString("ok") != true else {
        _ = TaskOutline(JSONValue(trusted: task), identity: &digest)
        continue
      }
      if Self.isSafeToResend(
        result, isRepeatable: TaskOutline(JSONValue(trusted: task), identity: &unused).isRepeatable)
      {
        retried.append(index)
        try retriedTasks.append(task)
      } else {
        unsafe += 1
      }
    }
    guard try results.nextLine() == nil else { throw mismatch }
    succeeded = digest.text
  }

  /// - Parameter isRepeatable: nil if only the nodes know. Their errors then say it, if the task is not.
  static func isSafeToResend(_ result: JSONValue, isRepeatable: Bool?) -> Bool {
    if isRepeatable == true { return true }
    if result["status"]?.isString("cancelled") == true { return result["attempts"]?.int == 0 }
    guard result["status"]?.isString("error") == true, let error = result["error"] else { return false }
    if let mayHaveExecuted = error["may_have_executed"]?.bool { return !mayHaveExecuted }
    return isRepeatable == nil && error["code"]?.isString("rejected") != true
  }
}
