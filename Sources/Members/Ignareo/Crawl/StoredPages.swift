internal import Crawl
internal import Fetch
internal import JSON
internal import Messages

/// Determines which links of an offline crawl (a replay from the response cache) are in the cache.
///
/// A crawl with a page limit accepts links in the order in which their pages arrive, and a replay cannot reproduce that
/// order. So the replay adds only the links that the original crawl fetched.
final class StoredPages: Sendable {
  private let cache: ResponseCache
  private let baseRequest: FetchRequest

  /// Returns nil unless the crawl is offline and has a page limit. Also returns nil for a link check, which must not
  /// omit links, because a link that failed is not cached and must be reported again.
  ///
  /// - Parameter request: the request for the crawl's pages, with all of the crawl's credentials.
  init?(like request: borrowing FetchRequest, _ options: CrawlOptions, _ context: TaskContext) {
    guard let argument = request.cache, argument.isOffline, options.hasMaxPages || options.maxPagesPerSite != nil,
      !options.checksLinks, let store = context.runner.stores[argument.store] as? DirectoryStore
    else { return nil }
    cache = ResponseCache(argument, in: store)
    baseRequest = copy request
  }

  /// Returns whether the cache has a response for the URL. This call blocks, which is safe because a crawl with a cache
  /// processes all pages off the event loop.
  func contains(_ url: CrawlURL, as kind: CrawlStep.Kind, in crawl: CrawlPlan, masks: [SecretMask]) -> Bool {
    // Keep an invalid URL, so that its own task reports the error.
    guard let target = try? URLRules.client.target(Argument(.string(url.text))) else { return true }
    var request = baseRequest
    request.target = target
    request.restrict(to: crawl.site(of: url))
    return cache.hasEntry(for: CacheKey(request, isStatusOnly: kind == .external, masks: masks))
  }
}
