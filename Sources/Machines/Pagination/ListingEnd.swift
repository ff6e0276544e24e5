import JSON
import Messages

/// Decides whether a listing (the sequence of pages fetched from a paginated API) is complete once pagination has
/// stopped. A wrong option or a cap on the server's side can stop it early, which would silently lose rows (the records
/// that the API lists). This type therefore looks for evidence that more rows exist: an announced total that was not
/// reached, a flag (a Boolean such as `has_more`), or a next page that was not followed.
///
/// The user configures pagination with a rule (`--next`) that leads to the next page by a URL, a cursor, or a counter
/// (a page number or offset). An optional condition (`--next-while`) states when to continue.
struct ListingEnd {
  /// Evidence that rows are missing. `check` names the check that found it, which the user can choose to ignore. `text`
  /// includes a suggested fix.
  struct Finding {
    let check: Check
    let text: String
    /// Whether stronger evidence shows that the listing is complete, which reduces the finding to a warning.
    var isOverruled = false
  }

  enum Verdict {
    case complete
    /// The user's condition stopped the listing although the server has more pages.
    case bounded
    case incomplete([Finding])
    /// Rows may be missing, but nothing proves it. The string is a warning.
    case suspect(String)
  }

  /// Why pagination stopped.
  let end: PageOutcome.End
  /// The user's pagination options, and the state that earlier pages passed on.
  let argument: NextArgument
  let response: PageResponse
  let content: PageContent
  /// The totals, flags and next page that the response announces.
  let claims: PageClaims
  /// The running totals. They include this page, unless it is beyond the last page.
  let tally: ListingTally
  /// A message that the first page lacks a value that the user's options refer to.
  let missingValueNote: String?
  /// Whether the response has an error instead of rows. A separate check reports the error, and here it explains why an
  /// announced page has no rows.
  let isErrorPage: Bool

  var verdict: Verdict {
    guard tally.hasGap else { return verdictOnEnd }
    let gap = Finding(
      check: .shortPage, text: "a page had fewer rows than the counter's step, so rows were skipped; use the step +rows"
    )
    guard case .incomplete(let others) = verdictOnEnd else { return .incomplete([gap]) }
    return .incomplete([gap] + others)
  }

  /// The verdict on how the listing ended, regardless of rows that were skipped between earlier pages.
  private var verdictOnEnd: Verdict {
    // Reaching a page limit that the user set is not a problem, unlike reaching the default limit.
    if end == .maxPages, argument.maxPages != nil { return .complete }
    // `shortfall` describes an announced total that was not reached, and `announcement` a sign that more pages follow.
    let shortfall = argument.total == .ignored ? nil : tally.shortfall
    let announcement = morePagesFlag ?? nextPageEvidence
    // The user chose to stop here, so evidence of further pages is not an error.
    if isStoppedByUser { return (shortfall ?? announcement ?? claims.next) == nil ? .complete : .bounded }
    var findings = shortfall.map { [finding(shortfall: $0, isOnlyEvidence: announcement == nil)] } ?? []
    // The total was met, but only by counting rows that repeat an ID. That is worth a warning, but not a failure.
    if shortfall == nil, argument.total != .ignored, let missingIDs = tally.missingIDs {
      let text = "\(missingIDs); if each row should have its own, sort by the id"
      findings.append(Finding(check: .unmetTotal, text: text, isOverruled: true))
    }
    if let announcement { findings.append(Finding(check: .morePages, text: explained(announcement))) }
    // A built-in limit stopped the listing, and no page was marked as the last.
    if announcement == nil, tally.expectsMore != false, end == .maxPages || end == .emptyPages {
      findings.append(Finding(check: .morePages, text: cause))
    }
    guard findings.isEmpty else { return .incomplete(findings) }
    if tally.expectsMore == false { return .complete }
    switch end {
    case .repeated, .cycle: return .suspect("rows may be missing: \(cause)")
    case .empty, .pastEnd:
      // This is only a suspicion, because many last pages also name a next page.
      guard argument.pageNumber == 2, let next = tally.unfollowedNext else { return .complete }
      return .suspect("rows may be missing: page 2 has none, but \(next) of page 1 names another page; check --next")
    case .last, .maxPages, .emptyPages: return .complete
    }
  }

  /// Returns the finding for an unmet total. `isOnlyEvidence` means that no flag or next page also indicates missing
  /// rows.
  private func finding(shortfall: String, isOnlyEvidence: Bool) -> Finding {
    // A page that was fetched without credentials may list only the public rows.
    if tally.hasAnonymousPage {
      return Finding(check: .unmetTotal, text: "\(shortfall); \(Paginator.anonymousPageAdvice)")
    }
    if case let repeats = tally.repeats.rows, repeats > 0 {
      let text = "\(shortfall), because \(repeats) repeated an earlier row; sort by a unique field, such as the id"
      return Finding(check: .unmetTotal, text: text, isOverruled: isOnlyEvidence && endOverrulesTotal)
    }
    guard isOnlyEvidence, hasFoundRows else { return Finding(check: .unmetTotal, text: explained(shortfall)) }
    let text = endOverrulesTotal ? "\(shortfall), but its last page says that it is complete" : explained(shortfall)
    return Finding(
      check: .unmetTotal, text: "\(text); --next-total none ignores an inexact total", isOverruled: endOverrulesTotal)
  }

  /// Whether an explicit sign that the listing has ended outweighs a total that was not reached. The kinds of evidence
  /// rank as follows, strongest first: a total whose location the user specified, the user's condition, a total in a
  /// header, the server's flag, and a total that was detected in the body.
  private var endOverrulesTotal: Bool {
    guard argument.total == .detected else { return false }
    if argument.condition?.isExplicitlyFalse(in: response) == true { return true }
    return !tally.hasTotalHeader && (tally.hasExplicitEnd || claims.more?.value == false && !isErrorPage)
  }

  /// Appends the likely cause to the evidence: a `--rows` pointer that matches nothing, or the reason why pagination
  /// stopped.
  private func explained(_ evidence: String) -> String {
    guard let rows = argument.rows, !hasFoundRows else { return "\(evidence), but \(cause)" }
    return
      "\(evidence), but no page has anything at \(rows); check --rows\(missingValueNote.map { ". Also, \($0)" } ?? "")"
  }

  /// Whether any page so far had content or an array of rows. If not, `--rows` is probably wrong.
  private var hasFoundRows: Bool {
    argument.state.rowCount != nil || !content.isEmpty || content.rowCount != nil || !tally.hasNoRows
  }

  /// Whether the listing was stopped by a limit of the user's own choosing. A condition on a standard field such as
  /// `has_more` is not such a limit, because it only detects the server's last page.
  private var isStoppedByUser: Bool {
    guard end == .last, missingValueNote == nil, let condition = argument.condition else { return false }
    return condition.holds(in: response) == false && !PageClaims.isFlag(condition.pointer)
  }

  /// Describes the flag that announces more pages, if there is one.
  private var morePagesFlag: String? {
    // Ignore flags once a page was marked as the last. Beyond that page, a flag that the server computes as
    // `page != last` becomes true again.
    guard tally.expectsMore != false, !isErrorPage else { return nil }
    // The user's condition counts as a flag if it reads a Boolean outside any array, and so not from a row.
    if let condition = argument.condition, condition.holds(in: response) == true,
      response.value(at: .body(condition.pointer))?.kind == .bool, !condition.pointer.isInsideArray
    {
      return "\(condition.pointer) says that more follows"
    }
    if let more = claims.more { return more.value ? more.source : nil }
    return tally.expectsMore == true && content.rowCount == nil ? "the previous page says that more follows" : nil
  }

  /// Describes a next URL or cursor in the response. It is evidence of missing rows only if the rule never followed
  /// one, because many last pages also have one.
  private var nextPageEvidence: String? {
    guard tally.expectsMore != false, claims.more?.value != false, content.rowCount != 0 else { return nil }
    // The server repeated a page, so it probably ignored the rule's parameter or URL.
    let serverIgnoresRule = end == .repeated && (argument.rule.isCounter || argument.pageNumber == 2)
    // The listing ended at its first page, so the rule probably looks for the next page in the wrong location.
    let ruleMissesNextPage =
      argument.pageNumber == 1 && end != .cycle && (missingValueNote != nil || argument.condition == nil)
    if serverIgnoresRule || ruleMissesNextPage, let next = claims.next { return "\(next) names a next page" }
    guard serverIgnoresRule, let source = argument.rule.source else { return nil }
    // A cursor that is taken from a row, such as the last row's ID, exists on the last page too.
    if case .body(let pointer) = source, pointer.isInsideArray { return nil }
    return "the response names a next page"
  }

  /// Explains why pagination stopped.
  private var cause: String {
    if let missingValueNote { return missingValueNote }
    let page = "page \(argument.pageNumber)"
    if isErrorPage { return "\(page) has an error instead of rows" }
    switch end {
    case .repeated:
      let name = argument.rule.parameter.map { "the parameter '\($0.name)'" } ?? "its next URL"
      return "\(page) repeats an earlier page; check --next, because the server may ignore \(name)"
    case .cycle: return "\(page) leads back to an earlier page; check --next"
    case .maxPages: return "it reached the default cap of \(NextArgument.defaultMaxPages) pages; raise --max-pages"
    case .emptyPages:
      return
        "\(Paginator.emptyPageLimit) pages in a row were empty and named a next one; "
        + "state the end with --next-while or --max-pages"
    case .empty where claims.more?.value == true: return "\(page) is empty; --next-while continues past empty pages"
    case .empty, .pastEnd:
      return "\(page) \(end == .empty ? "is empty" : "has status \(response.status)"); check the counter's start "
        + "(such as ?page=0) and step, or narrow the query if the server caps its results"
    case .last where argument.condition?.holds(in: response) == false && claims.more?.value == true:
      return "--next-while ended it at \(page); a ! before the pointer negates the condition"
    case .last:
      return "\(page) leads to no further page; check --next, or narrow the query if the server caps its results"
    }
  }
}
