import Glibc

/// Simulates a process that has nearly run out of file descriptors.
enum Descriptors {
  /// Runs `body` with `RLIMIT_NOFILE` lowered so that only `count` more file descriptors can be opened, plus any that
  /// are closed meanwhile.
  static func withFreeDescriptors<Value>(
    for count: Int, isolation: isolated (any Actor)? = #isolation, _ body: () async throws -> Value
  ) async rethrows -> Value {
    let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
    var before = rlimit()
    getrlimit(resource, &before)
    // The limit applies to descriptor numbers, so the unused numbers below the highest open one must be filled.
    let highest = (0..<Int32(clamping: min(before.rlim_cur, 1 << 16))).last { fcntl($0, F_GETFD) >= 0 } ?? 2
    var fillers: [Int32] = []
    repeat { fillers.append(dup(2)) } while fillers[fillers.count - 1] < highest
    close(fillers.removeLast())
    var low = before
    low.rlim_cur = rlim_t(Int(highest) + 1 + count)
    setrlimit(resource, &low)
    defer {
      setrlimit(resource, &before)
      for descriptor in fillers { close(descriptor) }
    }
    return try await body()
  }
}
