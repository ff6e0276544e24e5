extension HTTPClientStatistics {
  /// Writes the metrics of the HTTP client, which makes this process's outgoing requests.
  package func write(into metrics: inout MetricsWriter) {
    metrics.gauge("ignareo_http_client_requests_running", "Outgoing requests in flight.", running)
    metrics.gauge(
      "ignareo_http_client_requests_waiting", "Outgoing requests waiting for a connection or a DNS lookup.", waiting)
    metrics.counter("ignareo_http_client_requests_total", "Outgoing requests started.", started)
    metrics.counter("ignareo_http_client_errors_total", "Failed outgoing requests, by cause.") {
      for code in HTTPClientError.Code.allCases { $0.sample(errors[code] ?? 0, ["code": code.rawValue]) }
    }
    // The client has two engines: its built-in HTTP/1.1 engine, labeled `own`, and libcurl.
    let engines = [("own", builtIn), ("libcurl", libcurl)]
    metrics.gauge("ignareo_http_client_connections", "Open outgoing connections, including idle ones.") {
      for (name, connections) in engines { $0.sample(connections.open, ["engine": name]) }
    }
    metrics.counter("ignareo_http_client_connections_opened_total", "Outgoing connections opened.") {
      for (name, connections) in engines { $0.sample(connections.opened, ["engine": name]) }
    }
  }
}
