import Loop

extension HTTPServer {
  /// Writes the server's connection and response metrics.
  package func write(into metrics: inout MetricsWriter) {
    loop.assertCurrent()
    metrics.gauge(
      "ignareo_http_connections", "Open API connections, including WebSockets and idle ones.",
      connectionCount)
    metrics.counter("ignareo_http_connections_opened_total", "API connections accepted.", acceptedCount)
    metrics.counter(
      "ignareo_http_connections_refused_total",
      "API connections rejected with 503 because the connection limit was reached.", rejectedCount)
    metrics.counter("ignareo_http_requests_total", "API responses, by route and status class.") {
      requestCounts.write(into: &$0)
    }
  }
}
