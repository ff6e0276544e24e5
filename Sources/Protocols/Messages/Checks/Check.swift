/// A convention by which a job is refused, or a task fails although its response has an expected status. Some servers
/// break each of them, so the user can turn the failure into a warning, whose code is the check's name.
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

  /// The command applies these before it submits, so ignoring them needs no support from a node.
  package static let preflight = CheckSet(of: [
    .sharedUploadURL, .sharedIdempotencyKey, .unfilledPlaceholder, .oldCoordinator, .loginForm,
  ])
  package static let names = allCases.map(\.rawValue)
}
