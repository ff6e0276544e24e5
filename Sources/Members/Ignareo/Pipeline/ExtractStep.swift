internal import Fetch

/// `extract`: fields by CSS selector.
struct ExtractStep: PageStep {
  let selectors: FieldSelectors

  func apply(to page: Page, _ output: inout PageOutput) throws {
    let work = page.budget(of: FetchLimits.selectorSteps)
    let document = try page.document(for: selectors)
    switch selectors.select(from: document, pageBytes: try page.text()?.count ?? 0, work: work) {
    case .success(let fields): output.fields = fields
    case .failure(let error):
      try page.leaveLoop()
      throw TaskFailure(.tooLarge, error.message)
    }
  }
}
