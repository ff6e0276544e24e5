import HTTP
import JSON
package import Messages

/// Builds the request for one page of a listing (the sequence of pages fetched from a paginated API), and decides from
/// the response whether another page follows.
///
/// Each page is a separate task, which adds the next page's task to the batch. All these tasks have the first page's
/// arguments, including placeholders; only `next.state` differs.
///
/// Rows are the records that the API lists. The rule is the user's way to request the next page: by a URL or a cursor
/// from the response, or by a counter (a page number or offset that is incremented). A page's position is the URL,
/// cursor or counter value that requests it. The optional `while` condition reads from each response whether to
/// continue.
package struct Paginator: Sendable {
  /// The statuses by which a server indicates that a counter (a page number or offset) has passed the last page.
  private static let endStatuses = [404, 410, 416]
  /// Statuses that indicate the end only after a page that was marked as the last. WordPress responds with 400.
  private static let badRequestStatuses = [400, 422]
  /// The maximum number of consecutive empty pages, unless the arguments set `while` or `max_pages`.
  static let emptyPageLimit = 100
  /// The maximum size of a next URL or cursor.
  static let positionByteLimit = 64 << 10
  private static let referrerByteLimit = 4 << 10
  /// The advice for a page that was requested without the first page's credentials.
  static let anonymousPageAdvice =
    "later pages are on another origin, which gets no credentials; if you trust it, start with its URL"
  /// The number of recent positions that are remembered to detect cycles. Longer cycles end because the batch
  /// deduplicates the tasks of a listing by position.
  private static let recentPositions = 6

  /// The user's pagination options, and the state that the previous page passed on.
  package let argument: NextArgument
  /// The request for this page.
  package private(set) var request: PageRequest
  private let firstRequest: PageRequest
  /// The checks whose failures the user has reduced to warnings.
  private let ignoredChecks: CheckSet
  /// The position of this page, if it has one.
  private var currentPosition: JSONValue?

  package init(_ argument: NextArgument, first: PageRequest, ignoring ignored: CheckSet = []) throws(PagingError) {
    self.ignoredChecks = ignored
    self.argument = argument
    self.firstRequest = first
    request = first
    currentPosition = argument.state.position
    if let problem = argument.state.errorMessage { throw PagingError(problem) }
    switch argument.rule {
    case .url:
      guard let stored = currentPosition?.string else { break }
      (request.url, request.isForeign) = try FirstPageURL(first.url).resolved(stored)
      guard request.isForeign, !request.body.isEmpty else { break }
      throw PagingError(
        "the next URL has a different origin from the first page, and must not receive the request's body")
    case .cursor(let parameter, _), .counter(let parameter, _):
      if let currentPosition {
        try parameter.set(currentPosition, in: &request)
      } else {
        currentPosition = try parameter.value(in: first)
      }
    }
    if argument.rule.isCounter, let text = currentPosition.map(Self.text), !text.isEmpty, Int(text) == nil {
      throw PagingError("counts with a parameter whose value in the request is not an integer")
    }
  }

  /// The URL of the page that linked to this one.
  package var referrer: String? {
    argument.state.referrer.flatMap { try? FirstPageURL(firstRequest.url).resolved($0).url }
  }

  /// The URL to request first if this page runs on a node that lacks the cookies that the first page set. It is the
  /// first page's URL, or nil if no request should be made. It is never this page's own URL, because some servers
  /// return new rows for each request of one URL, and the extra request would then consume a page.
  package var cookieSource: String? {
    argument.state.hasCookies && !request.isForeign && request.url != firstRequest.url ? firstRequest.url : nil
  }

  /// The first page's URL, for requesting that page again from a later one. Nil on the first page, and unless the rule
  /// is a counter. Only then is the extra request safe, because servers keep no state for a counter, as they may for a
  /// cursor.
  package var countedFirstPage: String? {
    argument.rule.isCounter && request.url != firstRequest.url ? firstRequest.url : nil
  }

  /// Statuses that count as success on this page, in addition to those that the task expects.
  package var extraStatuses: [Int] {
    (Self.endStatuses + (followsLastPage ? Self.badRequestStatuses : [])).filter(isPastEnd)
  }

  /// Whether a counter requests this page although the previous page appeared to be the last.
  private var followsLastPage: Bool { argument.rule.isCounter && argument.state.tally.expectsMore == false }

  /// Whether earlier pages delivered the announced total. The server may cap its total, so a flag such as `has_more`
  /// takes precedence.
  private var followsAllRows: Bool {
    argument.total != .ignored && argument.state.tally.meetsTotal && argument.state.tally.expectsMore != true
  }

  /// Whether a response with this status marks the end. A counter finds the end only by running past it, so any status
  /// of 300 or above counts, except on the first page.
  package func isPastEnd(status: Int) -> Bool { argument.rule.isCounter && argument.pageNumber > 1 && status >= 300 }

  /// Evaluates the page's response, and returns the next page's task or the reason why the listing ends.
  ///
  /// - Parameters:
  ///   - listing: a random number that becomes the listing's ID on the first page. It distinguishes listings with equal
  ///     first pages.
  ///   - isSecret: whether a text contains a secret, which only the first page's origin may receive.
  package func outcome(of response: PageResponse, listing: UInt64, isSecret: (String) -> Bool) -> PageOutcome {
    var state = argument.state
    let content = PageContent(
      body: response.body, document: response.document, rows: argument.rows, hadRows: state.rowCount != nil)
    // The totals, flags such as `has_more`, and next page that the response announces.
    let claims = PageClaims(response, rows: content.pointer, argument, range: range(of: response))
    if state.number == 1 {
      state.listingID = listing
      state.positionHashes = firstPositions(response, isSecret)
      state.tally = ListingTally(
        startingAt: currentPosition.map(Self.text), of: firstRequest.url, rule: argument.rule,
        hasPrevious: claims.hasPrevious)
      state.tally.recordFirstPage(claims, rule: argument.rule)
      state.hasCookies = response.hasCookies
    }
    var outcome = PageOutcome(number: state.number, listingID: state.listingID)
    if state.number > 1, !state.tally.hasAnonymousPage, lacksCredentials(response, isSecret) {
      state.tally.hasAnonymousPage = true
      let origin = ParsedURL(response.url)?.origin ?? ""
      outcome.warnings.append((.headersWithheld, "rows may be missing: \(Self.anonymousPageAdvice) (\(origin))"))
    }
    let position = Result { () throws(PagingError) in try nextPosition(response, content, isSecret) }
    let positionHash = (try? position.get()).map(Self.hash) ?? 0
    // If the server names the next page, equal rows are a repetition only if they also lead to the same next page.
    let contentHash = content.hash ^ (argument.rule.isCounter ? 0 : positionHash)

    let error = isPastEnd(status: response.status) ? nil : ErrorPage(response, content, argument)
    if let error, !followsLastPage {
      handleErrorPage(error, response, &outcome)
      guard outcome.failure == nil else { return outcome }
    }
    // An error page ends the listing if the end was expected or the body is not JSON. Any other error page counts as an
    // empty page, which may name a next page.
    if isPastEnd(status: response.status)
      || error != nil && (followsLastPage || followsAllRows || response.document == nil)
    {
      outcome.end = .pastEnd
    } else if !content.isEmpty, state.contentHashes.contains(contentHash) {
      outcome.end = .repeated
    } else {
      if skipsRows(before: content) {
        outcome.skipReasons.append("offset_gap")
        state.tally.hasGap = true
      }
      if let change = state.tally.totalChangeWarning(content, claims) {
        outcome.warnings.append((.listingChanged, change))
      }
      state.tally.add(content, claims, pageNumber: argument.rule.countsPages ? counterValue : nil)
      state.emptyPages = content.isEmpty ? state.emptyPages + 1 : 0
      outcome.end = endReason(response, content, position, state)
    }
    outcome.hasBody = outcome.end?.isBeyondLastPage != true && !(content.isEmpty && response.document == nil)
    if let end = outcome.end {
      if [.cycle, .maxPages, .emptyPages].contains(end) { outcome.skipReasons.append(end.rawValue) }
      if state.number == 1 { outcome.missingValueNote = missingValueNote(response) }
      let ending = ListingEnd(
        end: end, argument: argument, response: response, content: content, claims: claims, tally: state.tally,
        missingValueNote: outcome.missingValueNote, isErrorPage: error != nil)
      conclude(&outcome, ending)
      return outcome
    }
    state.referrer = storedReferrer(response, isSecret)
    outcome.nextPageTask = child(at: position, after: state, content, hashes: (contentHash, positionHash))
    return outcome
  }

  /// Returns the response's `Content-Range` if its total is exact and covers the entire listing. If a later page's
  /// range starts at 0, the request filtered out the earlier rows, so the total counts only the remaining ones.
  private func range(of response: PageResponse) -> ContentRange? {
    guard !firstRequest.asksForEstimate, let range = response.headers["content-range"].flatMap(ContentRange.init) else {
      return nil
    }
    return argument.pageNumber > 1 && range.start == 0 ? nil : range
  }

  /// Returns this page's URL in the form that the next page's task stores as its `referrer`. Nil unless the next page
  /// is reached by a link.
  private func storedReferrer(_ response: PageResponse, _ isSecret: (String) -> Bool) -> String? {
    guard case .url = argument.rule, response.url.utf8.count <= Self.referrerByteLimit else { return nil }
    return try? FirstPageURL(firstRequest.url).stored(response.url, base: response.url, isSecret: isSecret)
  }

  /// Whether the first page had credentials that this page's server did not receive, because it has another origin.
  private func lacksCredentials(_ response: PageResponse, _ isSecret: (String) -> Bool) -> Bool {
    guard let source = ParsedURL(firstRequest.url), let target = ParsedURL(response.url),
      request.isForeign || !CredentialScope.extends(from: source, to: target)
    else { return false }
    return firstRequest.hasCredentials || source.userInfo != nil || isSecret(firstRequest.url)
  }

  /// Returns the task for the next page.
  private func child(
    at position: Result<JSONValue?, PagingError>, after state: PageState, _ content: PageContent,
    hashes: (content: UInt64, position: UInt64)
  ) -> ChildTask {
    var state = state
    state.number = state.number + 1
    state.rowCount = content.rowCount ?? state.rowCount
    state.contentHashes = state.contentHashes.prefix(1) + [hashes.content]
    // Keep the oldest two hashes, which include the first page's, and the most recent ones.
    state.positionHashes =
      state.positionHashes.prefix(2) + state.positionHashes.dropFirst(2).suffix(Self.recentPositions) + [
        hashes.position
      ]
    switch position {
    case .success(let position): state.position = position
    case .failure(let error):
      state.position = nil
      state.errorMessage = error.message
    }
    // If the position repeats, as in a scroll, mix in the page number so that the batch does not drop the task as a
    // duplicate.
    let salt = hashes.position == currentPosition.map(Self.hash) ? TaskKey.mix(UInt64(state.number)) : 0
    let deduplicationKey = OnceKey(hash: TaskKey.mix(state.listingID) ^ hashes.position ^ salt)
    return ChildTask(.parentPatch(argument.patch(for: state)), once: deduplicationKey)
  }

  // MARK: The end

  /// Fails the attempt for a response that has an error instead of rows. Only warns if the `while` condition or the
  /// total shows that the listing has ended, or if the user ignores this check.
  private func handleErrorPage(_ error: ErrorPage, _ response: PageResponse, _ outcome: inout PageOutcome) {
    // Whether the user specified where the total is, and that total has not been reached.
    let isConfiguredTotalUnmet = if case .at = argument.total { argument.state.tally.shortfall != nil } else { false }
    let reason: String? =
      if error.isOnlyFlagged, !isConfiguredTotalUnmet, argument.condition?.isExplicitlyFalse(in: response) == true {
        "--next-while ends the listing there"
      } else if followsAllRows {
        "the listing has all rows that the server announced"
      } else {
        ignoredChecks.has(.errorPage) ? "rows may be missing" : nil
      }
    guard let reason else {
      return outcome.failure = (CheckFailure([.errorPage], error.cause).message, isRetryable: true)
    }
    // The warning does not quote the response, because it may contain credentials and every reader of the batch sees
    // warnings.
    outcome.warnings.append((.check(.errorPage), "page \(outcome.number) looks like an error; \(reason)"))
  }

  /// Applies the verdict on whether the listing is complete to the outcome, as a skip reason, warnings or a failure.
  private func conclude(_ outcome: inout PageOutcome, _ ending: ListingEnd) {
    switch ending.verdict {
    case .complete: break
    case .bounded: outcome.skipReasons.append("while")
    case .suspect(let warning):
      outcome.warnings.append(([.repeated, .cycle].contains(ending.end) ? .repeatedPage : .unfollowedPage, warning))
    case .incomplete(let findings):
      func fails(_ finding: ListingEnd.Finding) -> Bool { !finding.isOverruled && !ignoredChecks.has(finding.check) }
      outcome.warnings += findings.filter { !fails($0) }.map {
        (.check($0.check), "the listing may be incomplete: \($0.text)")
      }
      guard let first = findings.first(where: fails) else { return }
      let message = CheckFailure(findings.filter(fails).map(\.check), "the listing is incomplete: \(first.text)")
        .message
      // The listing is incomplete, so a task must fail. This page's task fails only if it has no result worth keeping.
      let hasNothingToReport = ending.content.isEmpty && outcome.missingValueNote == nil && outcome.skipReasons.isEmpty
      if hasNothingToReport || ending.end.isBeyondLastPage {
        outcome.failure = (message, isRetryable: ending.end != .repeated && !ending.tally.hasGap)
      } else {
        // This page keeps its rows. An added task, which sends no request, reports the failure.
        let state = PageState(number: outcome.number + 1, listingID: outcome.listingID, errorMessage: message)
        outcome.nextPageTask = ChildTask(
          .parentPatch(argument.patch(for: state)), once: outcome.skipKey(for: "incomplete"))
      }
    }
  }

  /// Returns why the listing ends at this page. Nil if another page follows, even one that is certain to fail.
  private func endReason(
    _ response: PageResponse, _ content: PageContent, _ position: Result<JSONValue?, PagingError>, _ state: PageState
  ) -> PageOutcome.End? {
    if hasMore(response) == false { return .last }
    if argument.rule.isCounter, content.isEmpty, hasMore(response) == nil { return .empty }
    if case .success(let position) = position {
      guard let position else { return .last }
      // A feed that has no new rows returns its current cursor again.
      if state.positionHashes.contains(Self.hash(position)), !isScrolling(to: position, content, state) {
        return content.isEmpty ? .last : .cycle
      }
    }
    if state.number >= argument.maxPages ?? NextArgument.defaultMaxPages { return .maxPages }
    // Many empty pages end the listing only if neither a page limit nor the `while` condition would end it.
    let isBounded = argument.maxPages != nil || hasMore(response) != nil
    return !isBounded && state.emptyPages >= Self.emptyPageLimit ? .emptyPages : nil
  }

  /// Whether the server keeps the position itself, and returns new rows for one cursor, as Elasticsearch's scroll does.
  private func isScrolling(to position: JSONValue, _ content: PageContent, _ state: PageState) -> Bool {
    let hash = Self.hash(position)
    guard hash == currentPosition.map(Self.hash), content.rowCount ?? 0 > 0, state.tally.expectsMore != false else {
      return false
    }
    // The next position equals the current one. With a cursor rule, that is always a scroll. With a URL rule, it is a
    // scroll only if every page after the first had this URL, and otherwise a last page that links to itself. The first
    // two hashes are skipped because they belong to the first page.
    return argument.rule.parameter != nil || state.positionHashes.dropFirst(2).allSatisfy { $0 == hash }
  }

  /// Evaluates the `while` condition. Nil if there is no condition, or if the response does not determine it.
  private func hasMore(_ response: PageResponse) -> Bool? { argument.condition?.holds(in: response) }

  /// Whether rows were skipped between the previous page and this one. For example, if the offset grows by 100 but the
  /// server caps its pages at 50 rows, the other 50 rows of each step are never fetched.
  private func skipsRows(before content: PageContent) -> Bool {
    guard case .counter(_, let step?) = argument.rule, let previous = argument.state.rowCount else { return false }
    return (1..<step).contains(previous) && !content.isEmpty
  }

  /// Returns a message if the first page lacks a value that the pagination options refer to.
  private func missingValueNote(_ response: PageResponse) -> String? {
    let condition = argument.condition.flatMap { $0.isNegated ? nil : $0.pointer }
    let pointers = [condition, argument.rule.isCounter ? argument.rows : nil].compactMap(\.self)
    if let pointer = pointers.first(where: { response.value(at: .body($0)) == nil }) {
      return "the first page has nothing at \(pointer), so it was treated as the only page"
    }
    guard hasMore(response) != false, let source = argument.rule.source, response.value(at: source) == nil else {
      return nil
    }
    return response.missingSourceMessage(lacking: source)
  }

  // MARK: Positions

  /// Returns the next page's position, or nil if the response names no next page.
  private func nextPosition(_ response: PageResponse, _ content: PageContent, _ isSecret: (String) -> Bool)
    throws(PagingError) -> JSONValue?
  {
    if case .counter(_, let step) = argument.rule { return try nextCounterValue(step, content) }
    guard let source = argument.rule.source else { return nil }
    let hasMore = hasMore(response) == true
    // An empty cursor usually marks the end. It counts as a cursor only if the `while` condition shows that more pages
    // follow.
    guard var position = response.value(at: source), !position.isNull, position.bool != false,
      hasMore || !position.isString("")
    else {
      guard hasMore else { return nil }
      throw PagingError("the previous page says that more follows, but has no next URL or cursor")
    }
    if position.bytes.count > Self.positionByteLimit {
      throw PagingError("the previous page's next URL or cursor is longer than 64 KiB")
    }
    if case .url = argument.rule {
      guard let reference = position.string ?? position["href"]?.string, Self.isReference(reference) else {
        throw PagingError("the previous page's next URL is not a URL; for a cursor, write PARAMETER= before its source")
      }
      let link = response.encodeQuery?(reference) ?? reference
      position = .string(try FirstPageURL(firstRequest.url).stored(link, base: response.url, isSecret: isSecret))
    }
    return position.detached
  }

  /// A bare word is far more likely a cursor than a relative URL.
  private static func isReference(_ text: String) -> Bool { text.utf8.contains(where: "/?.".utf8.contains) }

  /// The counter's value for this page.
  private var counterValue: Int {
    currentPosition.flatMap { Int(Self.text($0)) } ?? (argument.rule.countsPages ? 1 : 0)
  }

  /// Returns the counter's value for the next page. A nil `step` means that the counter grows by this page's row count.
  private func nextCounterValue(_ step: Int?, _ content: PageContent) throws(PagingError) -> JSONValue {
    guard let increment = step ?? content.rowCount else {
      throw PagingError("the previous page has no array for +rows to count")
    }
    let (next, overflows) = counterValue.addingReportingOverflow(increment)
    guard !overflows else { throw PagingError("the counter exceeds 64 bits") }
    return currentPosition?.kind == .string ? .string(String(next)) : .int(next)
  }

  /// Returns hashes of the positions by which a later page could lead back to the first page.
  private func firstPositions(_ response: PageResponse, _ isSecret: (String) -> Bool) -> [UInt64] {
    guard case .url = argument.rule else { return currentPosition.map { [Self.hash($0)] } ?? [] }
    return [firstRequest.url, response.url].compactMap { url in
      (try? FirstPageURL(firstRequest.url).stored(url, base: url, isSecret: isSecret)).map { Self.hash(.string($0)) }
    }
  }

  private static func text(_ value: JSONValue) -> String { value.string ?? value.text }
  private static func hash(_ position: JSONValue) -> UInt64 { TaskKey(text(position).utf8).hash }
}
