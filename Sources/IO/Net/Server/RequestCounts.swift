/// Counts of an `HTTPServer`'s responses by route (a path pattern such as `/tasks/{id}`) and status class, for its
/// Prometheus metrics. The counters are preallocated, so that counting a response is only an increment.
struct RequestCounts {
  /// The status classes 1xx to 5xx.
  private static let statusClasses = 1...5

  private let routes: [String]
  /// One counter per route and status class, grouped by route. The last group is for requests that matched no route.
  private var counts: [Int]

  init(routes: [String]) {
    self.routes = routes
    counts = Array(repeating: 0, count: (routes.count + 1) * Self.statusClasses.count)
  }

  /// Counts one response.
  ///
  /// - Parameter route: an index into `routes`, or nil if no route matched.
  mutating func record(route: Int?, status: Int) {
    let index = (route ?? routes.count) * Self.statusClasses.count + status / 100 - 1
    if counts.indices.contains(index) { counts[index] += 1 }
  }

  /// Writes the counters. The 2xx, 4xx and 5xx series are written even when zero, because Prometheus's `rate` would
  /// miss the first responses of a series that first appears with a nonzero value.
  func write(into samples: inout MetricsWriter.Samples) {
    for (index, count) in counts.enumerated() {
      let route = index / Self.statusClasses.count
      let status = index % Self.statusClasses.count + 1
      guard count > 0 || status == 2 || status >= 4 else { continue }
      samples.sample(count, ["route": route < routes.count ? routes[route] : "other", "status": "\(status)xx"])
    }
  }
}
