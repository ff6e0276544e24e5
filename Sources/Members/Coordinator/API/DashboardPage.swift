import HTTP
import Net

/// Serves the dashboard to browsers: its HTML page, its static files, and self-contained batch reports.
enum DashboardPage {
  /// Whether to serve the dashboard page at a URL where API clients get JSON. The page shows the view that matches its
  /// URL.
  static func shouldServe(at route: CoordinatorRoute, by exchange: HTTPExchange) -> Bool {
    switch route {
    case .batches, .batch, .task, .nodes, .node, .hosts: prefersHTML(exchange.request)
    case .queues, .queue:
      prefersHTML(exchange.request) && exchange.request.headers["Accept"]?.hasPrefix(javaDefaultAccept) != true
    default: false
    }
  }

  /// The start of the default `Accept` header of Java's `HttpURLConnection`. It prefers HTML, but release 0.6.0 serves
  /// such clients JSON at queue URLs, so they must still get JSON.
  private static let javaDefaultAccept = "text/html, image/gif, image/jpeg,"

  private static func prefersHTML(_ request: HTTPRequestHead) -> Bool {
    ["GET", "HEAD"].contains(request.method) && request.headers.accept.best(of: [.json, .html]) == .html
  }

  static func respond(to exchange: HTTPExchange) {
    let page = DashboardFiles.page(at: exchange.request.path, for: exchange.caller)
    // The page shows the caller's name, so a cache must not serve it after a logout.
    respond(to: exchange, type: "text/html; charset=utf-8", caching: "no-store", page)
  }

  static func respond(to exchange: HTTPExchange, asset name: String) throws(Problem) {
    guard let file = DashboardFiles.asset(name) else { throw .notFound(exchange.request.path) }
    // Caches must revalidate, because another release serves different files under the same names.
    respond(to: exchange, type: file.type, caching: "no-cache", file.bytes)
  }

  private static func respond(to exchange: HTTPExchange, type: String, caching: String, _ body: [UInt8]) {
    var headers = HTMLText.headers()
    headers["Content-Type"] = type
    headers["Vary"] = "Accept"
    headers["Cache-Control"] = caching
    exchange.respond(status: 200, headers: headers, body: body)
  }

  /// Responds with a batch report as an HTML download.
  ///
  /// - Parameter data: the JSON that `DashboardFiles.report` embeds in the page.
  static func respond(to exchange: HTTPExchange, withReport data: [UInt8], of batch: String) {
    let headers: HTTPHeaders = [
      "Content-Type": "text/html; charset=utf-8",
      "Content-Disposition": "attachment; filename=\"batch-\(batch).html\"",
    ]
    exchange.respond(status: 200, headers: headers, body: DashboardFiles.report(data))
  }
}
