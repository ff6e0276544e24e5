internal import Crawl
internal import HTTP
internal import Loop
internal import Messages
internal import Net

/// An `http` task with the argument `crawl`.
enum CrawlTask {
  private static let agent = "ignareo"
  static let userAgent = "\(agent)/\(Release.version) (crawler)"
  /// The members that a crawl adds to a value.
  static let valueNames = ["content_type", "location", "truncated", "crawl"]
  /// More matching than this moves off the event loop.
  private static let stepsOnLoop = 1 << 20

  /// Nil if the task is no part of a crawl.
  static func prepare(_ arguments: HTTPArguments) -> PreparedTask? {
    guard let crawl = arguments.crawl else { return nil }
    var task = PreparedTask(isRepeatable: true, boundsDepth: true, waitsForPlace: true, authority: arguments.host) {
      switch crawl {
      case .seed(let seed): try await CrawlSeed(seed, arguments, $0).run()
      case .step(let step, let url): try await CrawlVisit(step, at: url, arguments, $0).run()
      }
    }
    if arguments.save != nil, case .step(let step, _) = crawl, step.kind == .start || step.kind == .page {
      task.timeout = Limits.longestTimeout
    }
    return task
  }

  /// The crawler's names in robots.txt and `X-Robots-Tag`, the most specific first.
  static func agents(of arguments: HTTPArguments) -> [String] {
    [RobotsFile.productToken(arguments.request.headers.firstValue("user-agent") ?? []), agent]
  }

  /// The plan in the batch's context, if there is one.
  ///
  /// - Throws: if the context is that of anything but this crawl.
  static func plan(_ id: Int, _ context: TaskContext) throws(TaskFailure) -> CrawlPlan? {
    guard let shared = context.batchContext else { return nil }
    guard let plan = shared.decoded({ CrawlPlan(json: $0) }), plan.id == id else {
      throw TaskFailure(
        .badArguments, "/crawl: a batch holds one crawl; list the other start URLs in more_urls", pointer: "/crawl")
    }
    return plan
  }

  /// Runs a `LinkFilter`, off the event loop if its input is large or its matching takes long.
  static func expand(
    _ plan: CrawlPlan, at url: CrawlURL, step: CrawlStep?, inputBytes: Int, _ context: TaskContext,
    _ decide: @escaping @Sendable (inout LinkFilter) -> Void
  ) async throws -> CrawlChildren {
    let (runner, masks) = (context.runner, context.run.shared.masks)
    @Sendable func run(steps: Int) -> LinkFilter {
      var filter = LinkFilter(plan, at: url, step: step, masks: masks, steps: steps)
      decide(&filter)
      return filter
    }
    guard let reader = runner.reader else { return run(steps: CrawlLimits.stepsPerPage).children }
    if inputBytes <= Limits.answerReadAtOnce {
      while runner.computing.areSpent { try await context.sleep(.zero) }
      let filter = runner.computing.compute { run(steps: stepsOnLoop) }
      if !filter.isOutOfSteps { return filter.children }
    }
    return await reader.run(on: runner.loop) { run(steps: CrawlLimits.stepsPerPage).children }
  }
}

extension AdditionBuffer {
  func add(_ children: CrawlChildren) throws(TaskFailure) {
    for task in children.tasks { try add(task) }
    for (key, reason) in children.skipped { skip(key, reason: reason.rawValue) }
  }
}
