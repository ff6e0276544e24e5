import Batch
import Clockwork
import JSON
import Messages

/// What a virtual crawl finds: pages that link to each other, in cycles too.
///
/// A task's `id` says what it is. Besides its links, an attempt may add a leaf without a `once` key, named after that
/// attempt, so that the children of a losing attempt can be told from those of the winner.
struct VirtualSite {
  private let pages: [VirtualTask]
  private let links: [[Int]]
  private let leaf: VirtualTask
  /// Pages from this one on are skipped.
  private let forbidden: Int
  private let isBreadthFirst: Bool
  let quota: Int?

  init(of batch: VirtualBatch, using generator: inout SplitMix64) {
    leaf = Workload.joinedTask(using: &generator)
    let pages = batch.tasks.isEmpty ? [leaf] : batch.tasks
    links = pages.indices.map { page in
      let others = (0..<Int.random(in: 0...4, using: &generator)).map { _ in
        Int.random(in: 0..<pages.count + 3, using: &generator)
      }
      return [page + 1] + others
    }
    (self.pages, forbidden, isBreadthFirst) = (pages, pages.count, generator.happens(0.25))
    quota = generator.happens(0.25) ? Int.random(in: 1...pages.count, using: &generator) : nil
  }

  static let start = "p0"

  func task(named name: String) -> VirtualTask {
    var task = page(named: name).map { pages[$0] } ?? leaf
    task.name = name
    return task
  }

  private func page(named name: String) -> Int? { name.hasPrefix("p") ? Int(name.dropFirst()) : nil }

  /// The names of what an attempt adds, and of what it skips.
  func findings(of name: String, run: Int) -> (added: [String], skipped: [String]) {
    guard let page = page(named: name) else { return ([], []) }
    let added = links[page].filter { $0 < forbidden }.map { "p\($0)" } + (run % 3 == 0 ? ["r\(run)"] : [])
    return (added, links[page].filter { $0 >= forbidden }.map { "p\($0)" })
  }

  func additions(_ added: [String], skipping skipped: [String]) -> TaskAdditions {
    let children = added.map { name in
      let isPage = page(named: name) != nil
      return ChildTask(.task(.string(name)), once: isPage ? OnceKey(name.utf8) : nil, quota: isPage ? quota : nil)
    }
    let robots = TaskAdditions.Skipped(reason: "robots", keys: skipped.map { OnceKey($0.utf8) })
    // Some overtake the next level, as redirects do.
    return TaskAdditions(children: children, skipped: [robots], isBreadthFirst: isBreadthFirst && added.count != 2)
  }
}
