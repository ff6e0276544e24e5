import HTTP
import Net

/// The dashboard where a browser asks for it: its page, the files that this loads, and a batch as one file.
enum DashboardPage {
  /// Whether it is the answer where programs get JSON: it shows the view of its address.
  static func isWanted(at route: CoordinatorRoute, by exchange: HTTPExchange) -> Bool {
    switch route {
    case .batches, .batch, .task, .nodes, .node, .hosts: prefersHTML(exchange.request)
    case .queues, .queue:
      prefersHTML(exchange.request) && exchange.request.headers["Accept"]?.hasPrefix(javaDefault) != true
    default: false
    }
  }

  /// The `Accept` of Java's `HttpURLConnection`, which release 0.6.0 serves JSON at the URLs of queues.
  private static let javaDefault = "text/html, image/gif, image/jpeg,"

  private static func prefersHTML(_ request: HTTPRequestHead) -> Bool {
    ["GET", "HEAD"].contains(request.method) && request.headers.accept.best(of: [.json, .html]) == .html
  }

  static func respond(to exchange: HTTPExchange) {
    let page = DashboardFiles.page(at: exchange.request.path, for: exchange.caller)
    // The page names its caller, so no cache may show it after a logout.
    respond(to: exchange, type: "text/html; charset=utf-8", caching: "no-store", page)
  }

  static func respond(to exchange: HTTPExchange, asset name: String) throws(Problem) {
    guard let file = DashboardFiles.asset(name) else { throw .notFound(exchange.request.path) }
    // Another version of the program has other files under the same names.
    respond(to: exchange, type: file.type, caching: "no-cache", file.bytes)
  }

  private static func respond(to exchange: HTTPExchange, type: String, caching: String, _ body: [UInt8]) {
    var headers = HTMLText.headers()
    headers["Content-Type"] = type
    headers["Vary"] = "Accept"
    headers["Cache-Control"] = caching
    exchange.respond(status: 200, headers: headers, body: body)
  }

  /// - Parameter data: as `DashboardFiles.report` wants them.
  static func respond(to exchange: HTTPExchange, withReport data: [UInt8], of batch: String) {
    let headers: HTTPHeaders = [
      "Content-Type": "text/html; charset=utf-8",
      "Content-Disposition": "attachment; filename=\"batch-\(batch).html\"",
    ]
    exchange.respond(status: 200, headers: headers, body: DashboardFiles.report(data))
  }
}
