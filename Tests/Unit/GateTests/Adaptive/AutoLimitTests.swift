import Gate
import HTTP
import Messages
import Seeds
import Testing

/// Checks the guarantees of `--limit auto`, as measured by the site and by the client.
struct AutoLimitTests {
  private static let seeds = Seeds.of(UInt64(1)...5)

  @Test(arguments: [(503, 0), (503, 5), (502, 0), (500, 0), (429, 0), (503, 1_000)], [0.02...0.02, 0.05...0.4])
  func fiveWorkersAreUsedAndNotOverloaded(overflow: (status: Int, backlog: Int), serviceTime: ClosedRange<Double>) {
    for seed in Self.seeds {
      let site = VirtualSite(
        seed: seed, workers: 5, backlog: overflow.backlog, overflowStatus: overflow.status, serviceTime: serviceTime)
      let batch = AutoBatch(1_000, at: site)
      #expect(batch.successes.count == 1_000)
      #expect(batch.errorShare < 0.02)
      #expect(site.busySeconds / (5 * batch.seconds) >= 0.8)
      #expect(site.longestQueue <= 50)
    }
  }

  /// Each node probes the site's capacity independently, which causes more errors.
  @Test(arguments: [503, 429], [2, 3]) func nodesShareFiveWorkers(status: Int, nodes: Int) {
    for seed in Self.seeds {
      let site = VirtualSite(seed: seed, nodes: nodes, workers: 5, overflowStatus: status, serviceTime: 0.05...0.15)
      let batch = AutoBatch(1_000, at: site)
      #expect(batch.successes.count == 1_000)
      #expect(batch.errorShare < 0.03)
      #expect(site.busySeconds / (5 * batch.seconds) >= 0.75)
    }
  }

  @Test(arguments: VirtualSite.Outage.allCases) func twoMinuteOutageLosesNothing(kind: VirtualSite.Outage) {
    for (seed, workers) in zip(UInt64(1)...5, [5, 5, 20, 100, .max]) {
      let site = VirtualSite(seed: seed, nodes: 1 + Int(seed) % 3, workers: workers, serviceTime: 0.05...0.15)
      site.outage = (kind, 2..<122)
      let batch = AutoBatch(workers > 20 ? 6_000 : 1_000, at: site)
      #expect(batch.lost == 0)
      #expect(batch.successes(in: 122..<(kind == .hangs ? 165 : 135)) > 20)
    }
  }

  @Test(arguments: VirtualSite.Outage.allCases) func outageTimeoutEndsTheWait(kind: VirtualSite.Outage) {
    let site = VirtualSite(seed: 1, workers: 5, serviceTime: 0.05...0.15)
    site.outage = (kind, 2..<Double.infinity)
    let batch = AutoBatch(300, at: site, limit: TaskLimit(isAuto: true, outageTimeout: .seconds(60)))
    #expect(batch.successes.count + batch.lost == 300)
    #expect((62..<(kind == .hangs ? 300 : 80)).contains(batch.seconds))
  }

  @Test func hostThatNeverRespondedFailsPromptly() {
    let site = VirtualSite(seed: 1, serviceTime: 0.1...0.1)
    site.outage = (.refusesConnections, 0..<Double.infinity)
    let batch = AutoBatch(1_000, at: site)
    #expect(batch.lost == 1_000 && batch.seconds < 5)
  }

  @Test(arguments: [502, 503, 500]) func brokenPagesDoNotSlowTheOthers(status: Int) {
    for seed in Self.seeds {
      let site = VirtualSite(seed: seed, serviceTime: 0.05...0.15)
      site.frontEnd = { page, _ in
        VirtualSite.Response(status: TaskKey.mix(UInt64(page) << 8 | seed) % 20 == 0 ? status : 200)
      }
      let batch = AutoBatch(2_000, at: site)
      #expect(batch.successes.count + batch.lost == 2_000)
      #expect(batch.seconds < 30)
    }
  }

  @Test(arguments: [0.1...0.1, 0.02...0.3]) func fastHostReachesFullSpeedWithinSeconds(time: ClosedRange<Double>) {
    for seed in Self.seeds.prefix(2) {
      let batch = AutoBatch(12_000, at: VirtualSite(seed: seed, serviceTime: time))
      let fullSpeed = 256 / ((time.lowerBound + time.upperBound) / 2)
      #expect(Double(batch.successes(in: 3..<4)) >= 0.9 * fullSpeed)
    }
  }

  @Test func explicitLimitsAreUpperBounds() {
    let site = VirtualSite(seed: 1, serviceTime: 0.1...0.5)
    _ = AutoBatch(200, at: site, limit: TaskLimit(concurrency: 7, isAuto: true))
    #expect(site.peakBusyWorkers == 7)
    let paced = AutoBatch(
      400, at: VirtualSite(seed: 1, serviceTime: 0.1...0.1), limit: TaskLimit(ratePerSecond: 20, isAuto: true))
    #expect((190...210).contains(paced.successes(in: 5..<15)))
  }

  /// GitHub rejects requests over the quota with 403, so only the rate limit headers can prevent failed tasks.
  @Test(arguments: [(60, 10.0), (5, 2), (300, 60)], [1, 3])
  func fixedWindowIsSpentAndNotExceeded(limit: (quota: Int, window: Double), nodes: Int) {
    let (quota, window) = limit
    for seed in Self.seeds {
      let site = VirtualSite(seed: seed, nodes: nodes, serviceTime: 0.01...0.2)
      var current = 0.0
      var used = 0
      site.frontEnd = { _, seconds in
        let start = (seconds / window).rounded(.down) * window
        (current, used) = (start, start == current ? used + 1 : 1)
        let reset = Int((start + window - seconds).rounded(.up))
        return VirtualSite.Response(
          status: used > quota ? 403 : 200,
          headers: ["X-RateLimit-Remaining": "\(max(0, quota - used))", "X-RateLimit-Reset": "\(reset)"])
      }
      let batch = AutoBatch(5 * quota, at: site)
      // Nodes do not share their remaining quota, so each may need one rejected request per window to learn that the
      // quota is exhausted.
      #expect(batch.errors <= 5 * (nodes - 1) && batch.lost == 0)
      #expect(batch.seconds < (nodes == 1 ? 5.5 : 7.5) * window)
    }
  }

  enum Bucket: CaseIterable {
    case requests, tokens, shopify, silent, retryAfter, unavailable

    /// The guaranteed maximum share of errors and minimum share of the rate that is used. The less information a host
    /// sends, the less precisely the limiter can match its rate.
    var guarantee: (errors: Double, use: Double) {
      switch self {
      case .requests, .shopify: (0, 0.95)
      case .retryAfter: (0.01, 0.95)
      case .tokens: (0.03, 0.95)
      case .silent: (0.06, 0.8)
      case .unavailable: (0.08, 0.4)
      }
    }
  }

  /// The site has a token bucket of 40 requests that refills at 10 per second.
  @Test(arguments: Bucket.allCases, [1, 3]) func tokenBucketIsFollowed(kind: Bucket, nodes: Int) {
    for seed in Self.seeds {
      let site = VirtualSite(seed: seed, nodes: nodes, serviceTime: 0.01...0.2)
      var level = 40.0
      var updatedAt = 0.0
      site.frontEnd = { [unowned site] _, seconds in
        level = min(40, level + (seconds - updatedAt) * 10)
        updatedAt = seconds
        let cost = kind == .tokens ? Double.random(in: 0.5...1.5, using: &site.world.random) : 1
        let isRefused = level < cost
        if !isRefused { level -= cost }
        let reset = "\(Int((40 - level) * 100))ms"
        let headers: HTTPHeaders =
          switch kind {
          case .requests: ["x-ratelimit-remaining-requests": "\(Int(level))", "x-ratelimit-reset-requests": reset]
          case .tokens: ["x-ratelimit-remaining-tokens": "\(Int(level * 500))", "x-ratelimit-reset-tokens": reset]
          case .shopify: ["X-Shopify-Shop-Api-Call-Limit": "\(40 - Int(level))/40"]
          case .retryAfter where isRefused: ["Retry-After": "2"]
          case .silent, .retryAfter, .unavailable: [:]
          }
        return VirtualSite.Response(status: !isRefused ? 200 : kind == .unavailable ? 503 : 429, headers: headers)
      }
      let batch = AutoBatch(1_000, at: site)
      #expect(batch.lost == 0)
      #expect(batch.errorShare <= kind.guarantee.errors + (nodes == 1 ? 0 : 0.05))
      if nodes == 1 { #expect(100 / batch.seconds >= kind.guarantee.use) }
    }
  }
}
