import Ignareo

/// `hosts TASKS <URLS`: GETs each URL, one a line, once, through the public session API, so many at a time.
enum Hosts {
  static func run(tasks: Int) async throws -> Statistics {
    var urls: [String] = []
    while let url = readLine() { urls.append(url) }
    let rest = Rest(urls)
    return try await TaskContext.run { context in
      var options = Session.Options()
      // Where valgrind counts, handshakes last.
      options.connectTimeout = .seconds(60)
      let session = context.session(options)
      let tally = Tally()
      let before = tally.reading
      let handles = (0..<tasks).map { _ in
        context.spawn { _ in
          while let url = rest.next() {
            let response = try await session.get(url)
            tally.note(status: response.status, bytes: response.body.count)
          }
        }
      }
      _ = try await context.join(handles)
      return Statistics(before: before, after: tally.reading)
    }
  }

  /// What nobody has fetched. Guarded by: the one loop on which all of the benchmark's tasks run.
  private final class Rest: @unchecked Sendable {
    private var urls: [String]

    init(_ urls: [String]) { self.urls = urls }

    func next() -> String? { urls.popLast() }
  }
}
