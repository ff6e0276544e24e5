internal import Crawl
internal import Fetch
internal import JSON
internal import Messages
internal import Pagination

/// `http`: assembles the `FetchPipeline` for a task's plan.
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
      (isRepeatable, transfersFile) = (plan.isRepeatable, isDownload(plan) || plan.request.fileBody != nil)
      self.plan = plan
    }

    /// - Parameter target: differs from the plan's only if no argument depends on the URL.
    func prepared(for target: URLTarget) -> PreparedTask {
      // With a capture list, Swift 6.3 does not isolate the closure like its caller, which costs eight enqueues.
      var task = PreparedTask(
        isRepeatable: isRepeatable, boundsDepth: true, waitsForPlace: true, authority: target.host
      ) { context in
        if let follower = self.plan.follower { return try await run(self.plan, follower, context) }
        var pipeline = FetchPipeline(self.plan, context)
        pipeline.plan.request.target = target
        return try await pipeline.value()
      }
      task.observesStartTime = true
      if case .links(.step(let step, let url), _, _) = plan.follower { task.onceKey = step.onceKey(at: url) }
      // No total limit suits files of any size. The request's idle timeout ends a stalled transfer.
      if transfersFile { task.timeout = Limits.longestTimeout }
      return task
    }
  }

  private static func isDownload(_ plan: FetchPlan) -> Bool {
    guard plan.save != nil else { return false }
    return switch plan.follower {
    case .links(.seed, _, _): false
    case .links(.step(let step, _), _, _): step.kind == .start || step.kind == .page
    case .pages, nil: true
    }
  }

  private static func run(_ plan: FetchPlan, _ follower: FetchPlan.Follower, _ context: TaskContext) async throws
    -> JSONValue
  {
    // Without a batch, this fails before anything is sent.
    _ = try context.additions()
    let masks = context.run.shared.masks
    switch follower {
    case .links(.seed(var seed), _, let hasCredentials):
      seed.options.followsActions = seed.options.followsActions ?? (!hasCredentials && masks.isEmpty)
      seed.options.hasLogin = plan.request.login != nil
      return try await CrawlSeed(seed, plan.request, context).run()
    case .links(.step(let step, let url), let followed, let hasCredentials):
      guard var position = try CrawlPosition(step, at: url, hasCredentials: hasCredentials || !masks.isEmpty, context)
      else { return .object { $0.member("crawl", "skipped") } }
      guard step.kind != .moved else { return try position.judgeAgain(context) }
      if step.kind == .start { try await position.arrive(with: plan.request, context) }
      return try await CrawlVisit(plan: plan, selectors: followed, position: position, context: context).value()
    case .pages(let paginator):
      return try await ListingVisit(plan: plan, paginator: paginator, context: context).value()
    }
  }
}
