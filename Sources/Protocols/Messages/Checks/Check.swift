/// A heuristic sanity check that rejects a job, or fails a task even though its response has an expected status.
///
/// Every check has false positives with some servers, so the user can downgrade its failure to a warning, whose code is
/// the check's name.
package enum Check: String, CaseIterable, Sendable {
  case loginPage = "login_page"
  case redirectedWrite = "redirected_write"
  case htmlForFile = "html_for_file"
  case errorPage = "error_page"
  case morePages = "more_pages"
  case unmetTotal = "unmet_total"
  case shortPage = "short_page"
  case sharedUploadURL = "shared_upload_url"
  case sharedIdempotencyKey = "shared_idempotency_key"
  case unfilledPlaceholder = "unfilled_placeholder"
  case oldCoordinator = "old_coordinator"
  case loginForm = "login_form"

  /// The checks that the CLI runs before it submits a job. Ignoring them therefore needs no support from a node.
  package static let preflight = CheckSet(of: [
    .sharedUploadURL, .sharedIdempotencyKey, .unfilledPlaceholder, .oldCoordinator, .loginForm,
  ])
  package static let names = allCases.map(\.rawValue)
}
