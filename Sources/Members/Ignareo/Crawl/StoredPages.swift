internal import Crawl
internal import Fetch
internal import JSON
internal import Messages

/// Finds out which links of an offline crawl are in the cache.
///
/// A bound takes links in the order in which their pages arrive, which a replay cannot repeat. So a bounded crawl adds
/// only those that the earlier one took.
final class StoredPages: Sendable {
  private let cache: ResponseCache
  private let model: FetchRequest

  /// Nil unless the crawl is offline and has a bound. A link check omits nothing: a link that has failed is not stored,
  /// and must fail again.
  ///
  /// - Parameter request: with all of the crawl's credentials.
  init?(like request: borrowing FetchRequest, _ options: CrawlOptions, _ context: TaskContext) {
    guard let argument = request.cache, argument.isOffline, options.hasMaxPages || options.maxPagesPerSite != nil,
      !options.checksLinks, let store = context.runner.stores[argument.store] as? DirectoryStore
    else { return nil }
    cache = ResponseCache(argument, in: store)
    model = copy request
  }

  /// It blocks, but with a cache all steps run off the event loop.
  func contains(_ url: CrawlURL, as kind: CrawlStep.Kind, in crawl: CrawlPlan, masks: [SecretMask]) -> Bool {
    // The task reports what is wrong with its URL.
    guard let target = try? URLRules.client.target(Argument(.string(url.text))) else { return true }
    var request = model
    request.target = target
    request.restrict(to: crawl.site(of: url))
    return cache.hasEntry(for: CacheKey(request, isStatusOnly: kind == .external, masks: masks))
  }
}
