import Fetch
import Messages
import Tables

/// The digests and traits of one row of a job's current input. A rerun compares them with the stored rows to decide
/// what to send. A write is a task with side effects.
struct InputRow: Sendable {
  /// The digest of the row's id; zero without an id column.
  var id = Digest()
  /// The digest of the row's cells, or of its whole task in a file of tasks.
  var content: Digest
  /// The digest of the request, without credentials and settings.
  var request: Digest
  /// The digest of the files that the row uploads; zero if there are none, or if one cannot be read on this host.
  var files = Digest()
  /// A digest of the cells that ignores how a spreadsheet formats them.
  var normalized = NormalizedRow()
  /// Whether the id is a number such as `1.1`, for which trailing zeros matter.
  var hasFractionalID = false
  /// A hash of the task's `id` and `meta`, which are copied into its result.
  var idAndMetaHash: UInt32 = 0
  /// The parts of the response that the output shows.
  var shown = FetchPlan.ResponseParts()
  /// The parts of the response that the task returns.
  var fetched = FetchPlan.ResponseParts()
  var hasSideEffects = false
  /// Whether the task is known to be unsafe to repeat. False for a task type that only the nodes know.
  var isNonRepeatable = false
  /// Whether the task is an `http` task with GET or HEAD.
  var isRead = false
  /// Whether the task's result may add child tasks, as a crawl does.
  var mayAddTasks = false
  /// Whether `--resend` lists the row's id.
  var isListedForResend = false
  /// The checks that `--ignore-check` disables, so that their stored failures become warnings. A check is a built-in
  /// test that fails a suspicious response, such as a login page.
  var ignoredChecks = CheckSet()
  /// Whether the task is a write with an `ok_if` condition. If a check has failed such a task, no response was stored,
  /// so the condition cannot be tested later.
  var needsResponse = false
}
