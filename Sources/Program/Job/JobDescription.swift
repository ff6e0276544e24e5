package import Clockwork
package import JSON

/// What a user asks of one run of a job, apart from its rows.
package struct JobDescription: Sendable {
  /// Which rows to send although they have a result.
  package struct Resend: Equatable, Sendable {
    /// Only the failures that cannot have taken effect.
    package var safeFailures = false
    package var failed = false
    package var unknown = false
    package var ids: Set<String> = []
    /// The rows whose uploaded file has changed. Sending a row ends that, so repeating this choice repeats nothing.
    package var changedFiles = false

    package var isEmpty: Bool { self == Resend() }

    /// Whether it means nothing for a job's first run. A command that keeps files up to date may be one.
    package var needsEarlierRun: Bool { safeFailures || repeatsEffects }

    package var repeatsEffects: Bool { failed || unknown || !ids.isEmpty }

    var digest: Digest { Digest("\(safeFailures) \(failed) \(unknown) \(ids.sorted().joined(separator: "\n"))") }
  }

  /// How the `http` tasks use the response cache, if they have the argument `cache`.
  package enum CacheMode: Sendable { case revalidating, offline }

  /// Stripe, whose scheme most providers follow, keeps keys for at least 24 hours.
  package static let idempotencyWindow = Duration.seconds(23 * 3_600)
  static let defaultAttempts = 3

  /// Without it, the job is not remembered.
  package var stateDirectory: String?
  /// As `--coordinator` takes it; nil for an embedded run.
  package var coordinator: String?
  package var isFresh = false
  package var sendsOnlyNew = false
  /// `--repeatable`, which the tasks already have as their default.
  package var isRepeatable = false
  package var resend = Resend()
  package var first: Int?
  /// If set, each task's `id` is its row's identity.
  package var idColumn: String?
  package var idempotencyHeader: String?
  /// The user's key for the submission of the first batch.
  package var batchKey: String?
  /// In the API's form; null is no limit.
  package var limit = JSONValue.null
  package var hasExplicitLimit = false
  /// The text matters because a time of day means tomorrow once it has passed.
  package var start: (text: String, time: Timestamp)?
  /// Where an embedded node saves files.
  package var saveLocation: String?
  package var cacheMode: CacheMode?
  /// The fields of a result that the output has; nil for all.
  package var columns: [String]?
  package var isTable = false
  /// Events carry the results although the job is remembered. They always do otherwise.
  package var emitsResults = false
  /// Results go only to a program, which expects the headers and the body or fields of each response.
  package var showsResponses = false
  /// The output has one line for each element of a JSON response.
  package var splitsResponses = false
  /// Each row is a site to crawl, whose pages name it in `meta.site`.
  package var listsSites = false
  /// Each site's pages also have their row's cells in `meta`.
  package var keepsSiteCells = false
  /// The task with placeholders that turns a row into a request, and the flags' overrides of it.
  package var templates: [JSONValue] = []
  /// In lower case, the headers that the template fills from cells.
  package var cellHeaders: Set<String> = []
  package var summaryField: String?
  /// A `--fail-if` condition that only a batch has the figures for.
  package var batchCondition: String?

  package init() {}

  /// Whether each run sends what is still missing, and so the repeatable rows that have failed.
  var sendsWhatIsMissing: Bool { sendsOnlyNew || resend.changedFiles }

  /// Whether a finished job of repeatable tasks keeps its results instead of starting over.
  var continuesFinishedJob: Bool { sendsOnlyNew || !resend.isEmpty }
}
