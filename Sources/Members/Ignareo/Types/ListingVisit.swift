internal import Fetch
internal import JSON
internal import Messages
internal import Net
internal import Pagination

/// Requests one page of a listing (a paginated resource, fetched with one task per page). The pages of a listing share
/// a random listing ID and a cookie jar.
struct ListingVisit {
  let plan: FetchPlan
  let paginator: Paginator
  let context: TaskContext

  func value() async throws -> JSONValue {
    guard let batch = context.run.shared.batch else { throw AdditionBuffer.noBatch }
    let listing = paginator.argument.listingID ?? .random(in: 1 ... .max)
    guard plan.request.keepsCookies else { return try await fetch(listing, with: nil) }
    return try await batch.caches.cookieJars.withJar(listing: listing, login: plan.request.login) {
      try await fetch(listing, with: $0)
    }
  }

  private func fetch(_ listing: UInt64, with jar: SharedCookieJar?) async throws -> JSONValue {
    let pipeline = FetchPipeline(plan, context)
    // `countedFirstPage` is the URL of the first page if pages are numbered, in which case that page is safe to request
    // again.
    pipeline.fetcher.visit = Visit(
      cookies: jar ?? CookieJar(), refill: jar.flatMap(refill), referrer: paginator.referrer,
      traversal: .listing(firstPage: isRepeatableRead ? paginator.countedFirstPage : nil))
    pipeline.add(
      PagingStep(paginator: paginator, listing: listing, jar: jar, wantsJSON: plan.wants.contains(.json)),
      reading: .everything)
    do { return try await pipeline.value() } catch var failure as TaskFailure {
      failure.message = "page \(paginator.argument.pageNumber): \(failure.message)"
      throw failure
    }
  }

  /// Whether the request is a plain GET that the submitter has not declared unsafe to repeat.
  private var isRepeatableRead: Bool {
    plan.request.method == "GET" && plan.request.body == nil && context.run.shared.declaredRepeatable != false
  }

  /// Describes how a node whose jar lacks the listing's cookies gets them, by requesting the first page. A node lacks
  /// them if the earlier pages ran on other nodes. Nil if that request is unnecessary or unsafe.
  private func refill(of jar: SharedCookieJar) -> CookieLayer.Refill? {
    guard isRepeatableRead else { return nil }
    guard paginator.argument.pageNumber > 1 else { return CookieLayer.Refill(jar: jar, ownURL: paginator.request.url) }
    return paginator.cookieSource.map { CookieLayer.Refill(jar: jar, urls: [$0]) }
  }
}
