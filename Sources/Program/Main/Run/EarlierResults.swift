import Batch
import Coordinator
import JSON

/// The results of a finished job, and the tasks among them that `--retry-failed` runs again.
struct EarlierResults: Sendable {
  /// One line per task, in input order; then those that results added.
  let lines: LineFile
  private(set) var count = 0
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
      if ResendSafety.isSafe(
        result, isRepeatable: TaskOutline(JSONValue(trusted: task), identity: &unused).isRepeatable)
      {
        retried.append(index)
        try retriedTasks.append(task)
      } else {
        unsafe += 1
      }
    }
    guard try results.nextLine() == nil else { throw mismatch }
    (succeeded, count) = (digest.text, index)
  }

  /// Of a job that has grown. Only its batch has the tasks, so `retriedTasks` stays empty.
  init(grownAt path: String) throws(Failure) {
    lines = try LineFile(path: path, isNew: false)
    let results = LineFile.Reader(lines)
    while let line = try results.nextLine() {
      guard let result = try? JSONValue.parse(line), result["index"]?.int == count else {
        throw Failure("\(path) is corrupt at line \(count + 1); --fresh starts over")
      }
      if ResendSafety.isResendable(result) {
        retried.append(count)
      } else if result["status"]?.isString("ok") != true {
        unsafe += 1
      }
      count += 1
    }
  }
}
