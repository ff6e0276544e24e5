package import Clockwork
package import JSON

/// The user's options for one run of a job. The input rows, each of which becomes a task, are in `JobInput`.
///
/// A job is remembered if it keeps its state on disk, so that a rerun sends only the rows that still need sending.
package struct JobDescription: Sendable {
  /// Which rows to send although they have a result.
  package struct Resend: Equatable, Sendable {
    /// Only the failures that cannot have taken effect.
    package var safeFailures = false
    /// All failed rows, including those that may have taken effect.
    package var failed = false
    /// The rows whose outcome is unknown.
    package var unknown = false
    package var ids: Set<String> = []
    /// The rows whose uploaded file has changed. A row no longer counts as changed once it is sent, so repeating the
    /// command sends nothing twice.
    package var changedFiles = false

    package var isEmpty: Bool { self == Resend() }

    /// Whether this choice is meaningless in a job's first run. `changedFiles` does not count, because a command that
    /// keeps files up to date may well be the first run.
    package var needsEarlierRun: Bool { safeFailures || repeatsEffects }

    /// Whether this choice may repeat side effects.
    package var repeatsEffects: Bool { failed || unknown || !ids.isEmpty }

    var digest: Digest { Digest("\(safeFailures) \(failed) \(unknown) \(ids.sorted().joined(separator: "\n"))") }
  }

  /// How the `http` tasks use the response cache, if they have the argument `cache`.
  package enum CacheMode: Sendable { case revalidating, offline }

  /// How long an idempotency key is assumed to stay valid. Stripe, whose scheme most API providers follow, keeps keys
  /// for at least 24 hours.
  package static let idempotencyWindow = Duration.seconds(23 * 3_600)
  static let defaultAttempts = 3

  /// The directory of the job's state; nil if the job is not remembered.
  package var stateDirectory: String?
  /// The value of `--coordinator`; nil for an embedded run, which uses an in-process coordinator and node.
  package var coordinator: String?
  /// `--fresh`: discards the stored state, and sends every row.
  package var isFresh = false
  /// `--only-new`: keeps stored results, even those of rows that have changed, and sends the remaining rows.
  package var sendsOnlyNew = false
  /// `--repeatable`: the tasks are safe to run twice. The flag has already been applied to the tasks as a default.
  package var isRepeatable = false
  package var resend = Resend()
  /// `--first`: only this many rows from the start of the input are sent.
  package var first: Int?
  /// If set, each task's `id` is its row's identity.
  package var idColumn: String?
  /// The name of the request header that carries each row's idempotency key.
  package var idempotencyHeader: String?
  /// The user's idempotency key for the submission of the first batch.
  package var batchKey: String?
  /// The tasks' rate or concurrency limit, as JSON in the API's format. Null means no limit.
  package var limit = JSONValue.null
  /// Whether the user has specified `limit`, instead of getting the default.
  package var hasExplicitLimit = false
  /// `--at`, as typed and as resolved. The text is kept because a time of day means tomorrow once it has passed.
  package var start: (text: String, time: Timestamp)?
  /// Where an embedded node saves files.
  package var saveLocation: String?
  package var cacheMode: CacheMode?
  /// The fields of a result that the output has; nil for all.
  package var columns: [String]?
  /// Whether the output is a table, such as CSV.
  package var isTable = false
  /// Whether a remembered job emits its results as events. Other jobs always do.
  package var emitsResults = false
  /// Whether results go only to a program, which expects the headers and the body or fields of each response.
  package var showsResponses = false
  /// The output has one line for each element of a JSON response.
  package var splitsResponses = false
  /// Whether each row is a site to crawl. Each page's result then names its site in `meta.site`.
  package var listsSites = false
  /// Each site's pages also have their row's cells in `meta`.
  package var keepsSiteCells = false
  /// The task with placeholders that turns a row into a request, and the flags' overrides of it.
  package var templates: [JSONValue] = []
  /// The lowercased names of the headers that the template fills from a row's cells.
  package var cellHeaders: Set<String> = []
  /// The result field by which the final summary groups the results.
  package var summaryField: String?
  /// A `--fail-if` condition that needs a batch's statistics, and so cannot be evaluated on stored results.
  package var batchCondition: String?

  package init() {}

  /// Whether each run sends whatever still lacks a successful result, which includes repeatable rows that have failed.
  var sendsWhatIsMissing: Bool { sendsOnlyNew || resend.changedFiles }

  /// Whether a finished job of repeatable tasks keeps its results instead of starting over.
  var continuesFinishedJob: Bool { sendsOnlyNew || !resend.isEmpty }
}
