internal import Crawl
internal import Fetch
internal import JSON
internal import Messages
internal import Pagination

/// The built-in `http` task type. Compiles a task's arguments into a `FetchPlan`, and runs the plan in a
/// `FetchPipeline`.
///
/// A plan with a `follower` adds further tasks to its batch: it either follows links (a crawl, whose first task is the
/// seed) or requests the next page of a paginated listing.
enum HTTPTask {
  static let type = TaskType(name: "http", summary: "makes one HTTP request", schema: FetchSchema.value) {
    arguments, compiler throws(ArgumentError) in
    let template = Template(try compiler.plan(arguments))
    return template.prepared(for: template.plan.request.target)
  }

  /// A plan that tasks with different URLs can share.
  final class Template: Sendable {
    let plan: FetchPlan
    private let isRepeatable: Bool
    private let transfersFile: Bool

    init(_ plan: consuming FetchPlan) {
      isRepeatable = plan.isRepeatable
      transfersFile = isDownload(plan) || plan.request.fileBody != nil
      self.plan = plan
    }

    /// - Parameter target: the URL to request. It may differ from the plan's URL only if no other argument depends on
    ///   the URL.
    func prepared(for target: URLTarget) -> PreparedTask {
      // Avoid a capture list here. With one, Swift 6.3 does not give the closure its caller's isolation, which costs
      // eight extra executor enqueues.
      var task = PreparedTask(
        isRepeatable: isRepeatable, boundsDepth: true, waitsForSlot: true, authority: target.host
      ) { context in
        if self.plan.follower != nil { return try await self.follow(context) }
        return try await self.pipeline(for: target, context).value()
      }
      task.observesStartTime = true
      // A page of a crawl has a deduplication key, so that links to the page do not add it again.
      if case .links(.step(let step, let url), _, _) = plan.follower { task.onceKey = step.onceKey(at: url) }
      // No total timeout suits files of every size, so rely on the request's idle timeout to end a stalled transfer.
      if transfersFile { task.timeout = Limits.maxTimeout }
      return task
    }

    // These methods are not inlined, so that a suspended task keeps no copy of the plan in its async frames.

    @inline(never)
    private func pipeline(for target: URLTarget, _ context: TaskContext) -> FetchPipeline {
      let pipeline = FetchPipeline(plan, context)
      pipeline.plan.request.target = target
      return pipeline
    }

    @inline(never)
    private func follow(_ context: TaskContext) async throws -> JSONValue {
      // Adding tasks requires a batch. Check this before any request is sent.
      _ = try context.additions()
      // Every task of a crawl after the seed is a `step`. `CrawlVisit` is nil if the step is skipped.
      guard case .links(.step, _, _) = plan.follower else { return try await beginTraversal(context) }
      return try await CrawlVisit(self, context)?.value() ?? .object { $0.member("crawl", "skipped") }
    }

    /// Runs the seed of a crawl, or one page of a listing.
    @inline(never)
    private func beginTraversal(_ context: TaskContext) async throws -> JSONValue {
      switch plan.follower {
      case .links(.seed(var seed), _, let hasCredentials):
        // By default, links that may log out or change data are followed only if the task has no credentials or
        // secrets.
        seed.options.followsActions =
          seed.options.followsActions ?? (!hasCredentials && context.run.shared.masks.isEmpty)
        seed.options.hasLogin = plan.request.login != nil
        return try await CrawlSeed(seed, plan.request, context).run()
      case .pages(let paginator):
        return try await ListingVisit(plan: plan, paginator: paginator, context: context).value()
      case .links(.step, _, _), nil: preconditionFailure("neither a crawl's first task nor a listing's")
      }
    }
  }

  /// Whether the task saves a response body to a file. A crawl saves only its start URLs and pages, not the links that
  /// it merely checks.
  private static func isDownload(_ plan: FetchPlan) -> Bool {
    guard plan.save != nil else { return false }
    return switch plan.follower {
    case .links(.seed, _, _): false
    case .links(.step(let step, _), _, _): step.kind == .start || step.kind == .page
    case .pages, nil: true
    }
  }
}
