import HTTP
import JSON
import Loop
import Net

/// A fake online shop for testing the monitor example. It identifies customers by cookie, reports its one item as in
/// stock after a set number of polls, and records orders. All of its code runs on `loop`.
final class Shop: HTTPHandler, @unchecked Sendable {
  // Guarded by: the loop's thread.
  let loop: EventLoop
  private let client: HTTPClient
  private var server: HTTPServer!
  /// How many polls find the item out of stock. Nil means that the item is never in stock.
  var outOfStockPolls: Int?
  /// Whether the shop records an order and then closes the connection without responding.
  var dropsOrderResponses = false
  /// How many times the item has been polled.
  private(set) var pollCount = 0
  /// The customers who have polled the item.
  private(set) var pollingCustomers: Set<String> = []
  /// Customer names, keyed by the cookie issued at login.
  private(set) var customers: [String: String] = [:]
  /// The customer of each order, sorted by order number.
  private(set) var orders: [String] = []
  /// The number of orders rejected because the item was out of stock.
  private(set) var ordersTooEarly = 0
  /// The customers whose first login has already received a 503.
  private var failedOnce: Set<String> = []

  /// Starts a shop on its own event loop, runs `body` on that loop, and closes the shop afterward, even if `body`
  /// throws.
  static func open(outOfStockPolls: Int?, _ body: @escaping @Sendable (Shop) async throws -> Void) async throws {
    let loop = try EventLoop.start(name: "shop")
    defer { loop.stop() }
    try await loop.spawn {
      let shop = try Shop(loop, outOfStockPolls: outOfStockPolls)
      defer { shop.close() }
      try await body(shop)
    }.value
  }

  private init(_ loop: EventLoop, outOfStockPolls: Int?) throws {
    self.loop = loop
    self.outOfStockPolls = outOfStockPolls
    client = HTTPClient(loop: loop)
    server = try HTTPServer(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!, handler: self)
  }

  var url: String { "http://\(server.localAddress)" }

  private func close() {
    client.close()
    server.close()
  }

  /// Sends a request to a node, and returns the response's status and parsed JSON body.
  func sendRequest(_ method: String, _ url: String, _ body: String? = nil) async throws -> (
    status: Int, json: JSONValue
  ) {
    var request = HTTPClientRequest(url, method: method)
    if let body {
      request.body = .bytes(Array(body.utf8))
      request.headers.add("Content-Type", "application/json")
    }
    let response = try await client.fetch(request)
    return (response.status, try JSONValue.parse(response.body))
  }

  // MARK: Request handling

  func handle(_ exchange: HTTPExchange) {
    let cookie = exchange.request.headers["cookie"] ?? ""
    switch (exchange.request.method, exchange.request.target) {
    case ("POST", "/login"): exchange.collectBody(upTo: 1000) { [self] in logIn(exchange, (try? $0.get()) ?? []) }
    case ("GET", "/"): exchange.respond(json: Array(#"{"items":[42]}"#.utf8))
    case ("GET", "/items/42"): show(exchange, cookie)
    case ("POST", "/orders"):
      exchange.collectBody(upTo: 1000) { [self] in order(exchange, cookie, (try? $0.get()) ?? []) }
    default: exchange.respond(status: 404)
    }
  }

  private func logIn(_ exchange: HTTPExchange, _ body: [UInt8]) {
    guard let customer = Query(body)["customer"] else { return exchange.respond(status: 400) }
    // The first login of each customer whose name ends in 7 gets a 503, to exercise retries.
    if customer.hasSuffix("7"), failedOnce.insert(customer).inserted { return exchange.respond(status: 503) }
    let cookie = "visitor=\(customers.count)"
    customers[cookie] = customer
    exchange.respond(status: 200, headers: ["Set-Cookie": "\(cookie); Path=/; HttpOnly"])
  }

  private var isInStock: Bool { outOfStockPolls.map { pollCount > $0 } ?? false }

  private func show(_ exchange: HTTPExchange, _ cookie: String) {
    guard let customer = customers[cookie] else { return exchange.respond(status: 401) }
    pollingCustomers.insert(customer)
    pollCount += 1
    // The second poll fails, to exercise retries. Skip this failure if the item is never in stock, because the retry
    // backoff might then outlast the task's timeout.
    if pollCount == 2, outOfStockPolls != nil { return exchange.respond(status: 502) }
    exchange.respond(json: Array(#"{"sku":"42","available":\#(isInStock)}"#.utf8))
  }

  private func order(_ exchange: HTTPExchange, _ cookie: String, _ body: [UInt8]) {
    guard let customer = customers[cookie], let order = try? JSONValue.parse(body), order["sku"]?.string == "42" else {
      return exchange.respond(status: 400)
    }
    guard isInStock else {
      ordersTooEarly += 1
      return exchange.respond(status: 409)
    }
    orders.append(customer)
    guard dropsOrderResponses else {
      return exchange.respond(status: 201, json: Array(#"{"number":\#(orders.count)}"#.utf8))
    }
    // Break the connection by closing the server. Listen again immediately, so that a duplicate order would be
    // recorded.
    loop.execute { [self] in
      let address = server.localAddress
      server.close()
      server = try? HTTPServer(loop: loop, address: address, handler: self)
    }
  }
}
