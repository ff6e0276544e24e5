/// A heuristic sanity check that catches a likely mistake. A failed check either rejects a job (the work of a command
/// such as `ignareo run`) before it is submitted, or fails a task even though the response has an expected status.
///
/// Every check has false positives with some servers, so the user can ignore a check with `--ignore-check`. Its failure
/// then becomes a warning, whose code is the check's name.
package enum Check: String, CaseIterable, Sendable {
  /// A request was redirected to a login page.
  case loginPage = "login_page"
  /// A redirect turned a POST into a GET.
  case redirectedWrite = "redirected_write"
  /// A download received a web page instead of its file.
  case htmlForFile = "html_for_file"
  /// A page of a listing (all pages of one paginated API request) is an error message.
  case errorPage = "error_page"
  /// A paginated listing ended although the server said that more pages follow.
  case morePages = "more_pages"
  /// A paginated listing has fewer rows than the total that the server announced.
  case unmetTotal = "unmet_total"
  /// A page of a listing had fewer rows than the step by which the offset advances, so rows were skipped.
  case shortPage = "short_page"
  /// Several uploads have the same URL, so they would overwrite each other.
  case sharedUploadURL = "shared_upload_url"
  /// Different writes have the same idempotency key, so the server would perform only the first.
  case sharedIdempotencyKey = "shared_idempotency_key"
  /// A file would be sent with a `{{column}}` placeholder that was not replaced with a value from the input row.
  case unfilledPlaceholder = "unfilled_placeholder"
  /// The site rejected the login that `--login` submitted.
  case loginForm = "login_form"

  /// The checks that the CLI runs itself, before it submits a job. Nodes never run them.
  package static let preflight = CheckSet(of: [
    .sharedUploadURL, .sharedIdempotencyKey, .unfilledPlaceholder, .loginForm,
  ])
  package static let names = allCases.map(\.rawValue)
}
