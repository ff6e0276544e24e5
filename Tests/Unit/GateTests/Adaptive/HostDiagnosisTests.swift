import Gate
import Messages
import Seeds
import Testing

/// `--limit auto` distinguishes hosts that look alike: slow or overloaded, strict or busy, partly broken or down.
struct HostDiagnosisTests {
  private static let seeds = Seeds.of(UInt64(1)...10)

  /// Responses take 2 to 90 s at any load. If `isSkewed`, half of them take less than 13 s.
  @Test(arguments: [300, 2_000], [false, true]) func slowHostIsNotThrottled(prompts: Int, isSkewed: Bool) {
    for seed in Self.seeds.prefix(prompts > 300 ? 3 : 10) {
      let seconds = [TaskLimit(isAuto: true), TaskLimit()].map { limit in
        let site = VirtualSite(seed: seed, serviceTime: 0...1)
        site.adjustTime = { draw, _ in 2 + 88 * (isSkewed ? draw * draw * draw : draw) }
        return AutoBatch(prompts, at: site, limit: limit, timeout: 600).seconds
      }
      #expect(seconds[0] <= 1.5 * seconds[1])
    }
  }

  @Test(arguments: [1, 4]) func slowHostWithAQueueIsNotFlooded(workers: Int) {
    for seed in Self.seeds {
      let sites = [30, 600].map { (timeout: Float) in
        let site = VirtualSite(seed: seed, workers: workers, backlog: 1_000, serviceTime: 2...10)
        _ = AutoBatch(300, at: site, timeout: timeout)
        return site
      }
      #expect(sites.allSatisfy { $0.longestQueue <= 60 })
    }
  }

  @Test func hostThatSlowsDownUnderLoadIsNotFlooded() {
    for seed in Self.seeds {
      let sites = [30, 600].map { (timeout: Float) in
        let site = VirtualSite(seed: seed, serviceTime: 1...5)
        site.adjustTime = { seconds, busy in seconds * max(1, Double(busy) / 4) }
        _ = AutoBatch(300, at: site, timeout: timeout)
        return site
      }
      #expect(sites.allSatisfy { $0.peakBusyWorkers <= 100 })
    }
  }

  /// The site behaves like nginx's `limit_req` without `burst`.
  @Test(arguments: [503, 429], [(1.0, 0.001), (3, 0.05), (10, 0.001), (10, 0.05), (10, 0.3), (30, 0.001)])
  func rateLimitWithoutBurstIsUsed(status: Int, host: (rate: Double, latency: Double)) {
    for seed in Self.seeds {
      let site = VirtualSite(seed: seed, serviceTime: host.latency / 2...host.latency * 1.5)
      var acceptedAt = -Double.infinity
      site.frontEnd = { _, seconds in
        guard seconds - acceptedAt >= 1 / host.rate else { return VirtualSite.Response(status: status) }
        acceptedAt = seconds
        return VirtualSite.Response()
      }
      let batch = AutoBatch(200, at: site)
      #expect(batch.lost == 0 && batch.errorShare < 0.07)
      #expect(200 / batch.seconds >= 0.8 * host.rate)
    }
  }

  @Test(arguments: [503, 429]) func singleWorkerIsNotMistakenForARateLimit(status: Int) {
    for seed in Self.seeds {
      let site = VirtualSite(seed: seed, workers: 1, overflowStatus: status, serviceTime: 0.05...0.4)
      let batch = AutoBatch(300, at: site)
      #expect(batch.lost == 0 && site.busySeconds / batch.seconds >= 0.8)
    }
  }

  @Test func randomErrorsAreNotMistakenForARateLimit() {
    for seed in Self.seeds {
      let site = VirtualSite(seed: seed, serviceTime: 0.05...0.15)
      site.frontEnd = { [unowned site] page, _ in
        VirtualSite.Response(status: page == 2 || Int.random(in: 0..<10, using: &site.world.random) == 0 ? 503 : 200)
      }
      let batch = AutoBatch(1_000, at: site)
      #expect(batch.seconds < 60)
    }
  }

  @Test(
    arguments: [502, 503],
    [
      Array(98...100), Array(95...100), Array(81...100), Array(1...6), Array(2...7), Array(40...49),
      Array(stride(from: 2, to: 100, by: 10)), Array(stride(from: 5, through: 100, by: 5)),
      Array(20...25) + Array(95...100),
    ])
  func brokenPagesFailWithinSeconds(status: Int, broken: [Int]) {
    for seed in Self.seeds {
      let site = VirtualSite(seed: seed, serviceTime: seed % 2 == 0 ? 0.05...0.15 : 0...0.001)
      site.frontEnd = { page, _ in VirtualSite.Response(status: broken.contains(page) ? status : 200) }
      let batch = AutoBatch(100, at: site)
      #expect(batch.lost == broken.count && batch.seconds < 15)
    }
  }

  @Test(arguments: [502, 503], [3, 6, 20]) func outageAtTheEndLosesNothing(status: Int, remaining: Int) {
    for seed in Self.seeds {
      let site = VirtualSite(seed: seed, serviceTime: 0.05...0.15)
      var requests = 0
      site.frontEnd = { _, seconds in
        requests += 1
        return VirtualSite.Response(status: requests > 100 - remaining && seconds < 120 ? status : 200)
      }
      #expect(AutoBatch(100, at: site).successes.count == 100)
    }
  }

  @Test func pagesThatSurviveAnOutageDoNotFailALargeJob() {
    let site = VirtualSite(seed: 1, serviceTime: 0.05...0.15)
    site.frontEnd = { page, seconds in VirtualSite.Response(status: page > 50 && seconds < 120 ? 502 : 200) }
    #expect(AutoBatch(300, at: site).successes.count == 300)
  }
}
