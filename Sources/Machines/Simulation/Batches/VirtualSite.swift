import Batch
import Clockwork
import JSON
import Messages

/// A simulated website for a crawl: pages that link to each other, possibly in cycles.
///
/// The task for a page has the ID `p<number>`. Every third attempt also adds a leaf task with the ID
/// `r<attempt number>` and no `once` (deduplication) key. When a task has several attempts, that ID shows which
/// attempt's children were added.
struct VirtualSite {
  private let pages: [VirtualTask]
  /// The page numbers that each page links to.
  private let links: [[Int]]
  private let leaf: VirtualTask
  /// Links to pages with this number or higher are skipped, as if robots.txt disallowed them.
  private let firstForbiddenPage: Int
  /// Whether child tasks wait until the crawl's current level is complete.
  private let isBreadthFirst: Bool
  /// The maximum number of pages that the crawl may add, or nil for no limit.
  let quota: Int?

  init(of batch: VirtualBatch, using generator: inout SplitMix64) {
    leaf = Workload.joinedTask(using: &generator)
    let pages = batch.tasks.isEmpty ? [leaf] : batch.tasks
    // Each page links to the next one, so all are reachable, and to a few random ones, some of which are forbidden.
    links = pages.indices.map { page in
      let others = (0..<Int.random(in: 0...4, using: &generator)).map { _ in
        Int.random(in: 0..<pages.count + 3, using: &generator)
      }
      return [page + 1] + others
    }
    self.pages = pages
    firstForbiddenPage = pages.count
    isBreadthFirst = generator.happens(0.25)
    quota = generator.happens(0.25) ? Int.random(in: 1...pages.count, using: &generator) : nil
  }

  static let start = "p0"

  func task(named name: String) -> VirtualTask {
    var task = page(named: name).map { pages[$0] } ?? leaf
    task.name = name
    return task
  }

  private func page(named name: String) -> Int? { name.hasPrefix("p") ? Int(name.dropFirst()) : nil }

  /// Returns the names of the tasks that an attempt adds, and of the links that it skips. `run` is the attempt's
  /// number.
  func findings(of name: String, run: Int) -> (added: [String], skipped: [String]) {
    guard let page = page(named: name) else { return ([], []) }
    let added = links[page].filter { $0 < firstForbiddenPage }.map { "p\($0)" } + (run % 3 == 0 ? ["r\(run)"] : [])
    return (added, links[page].filter { $0 >= firstForbiddenPage }.map { "p\($0)" })
  }

  /// Builds the part of a result that lists its child tasks and skipped links.
  func additions(_ added: [String], skipping skipped: [String]) -> TaskAdditions {
    let children = added.map { name in
      let isPage = page(named: name) != nil
      return ChildTask(.task(.string(name)), once: isPage ? OnceKey(name.utf8) : nil, quota: isPage ? quota : nil)
    }
    let robots = TaskAdditions.Skipped(reason: "robots", keys: skipped.map { OnceKey($0.utf8) })
    // Even in a breadth-first crawl, some children skip ahead of the next level, as redirects do. The count of 2 is an
    // arbitrary way to pick them.
    return TaskAdditions(children: children, skipped: [robots], isBreadthFirst: isBreadthFirst && added.count != 2)
  }
}
