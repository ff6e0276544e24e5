package import Clockwork

/// The idempotency keys of all additions (requests that add tasks or items), within one budget.
///
/// At the budget, the scope with the most keys forgets its oldest page. No key is forgotten before `minimumAge`, so
/// that scope's additions may have to be refused. A margin above the budget then still admits the other scopes.
///
/// Times are in milliseconds of the coordinators' uptime.
package struct AdditionKeyTable: Sendable {
  /// The queue, open batch or pool within which a key is unique.
  package enum Scope: Sendable, Hashable {
    case queue(UUIDv7)
    /// The keys of an open batch or a pool do not expire, because its own log keeps them as long as it exists.
    case batchOrPool(UUIDv7)

    package var id: UUIDv7 {
      switch self {
      case .queue(let id), .batchOrPool(let id): id
      }
    }
  }

  private struct PageReference: Sendable, Comparable {
    let time: Int64
    let number: KeyIndex.PageNumber
    /// Whether the page was loaded from a key log.
    var isLogged = false

    static func < (left: Self, right: Self) -> Bool { left.time < right.time }
  }

  /// The pages of one scope.
  private struct Pages: Sendable {
    var keyCount = 0
    /// The pages that get more keys, at most one for each destination.
    var open: [KeyIndex.PageNumber] = []
    var closed = MinHeap<PageReference>()
  }

  package static let minimumAge: Int64 = 600_000
  /// The margin is a 32nd of the budget, and a scope may have 32 times as many keys as there is space left. So busy
  /// scopes always leave some of it to quieter ones (dynamic thresholds; Choudhury and Hahne, 1998).
  private static let marginFactor = 32
  /// Pages count as at least this many keys on average, which bounds their overhead.
  private static let minKeysPerPage = 8

  package var budget: KeyBudget {
    didSet { overrun = min(usage, max(overrun, oldValue.capacity)) }
  }
  /// The usage up to which young keys were loaded, or admitted under a larger budget. If that is beyond the
  /// margin, another margin begins there, so that quiet scopes continue.
  private var overrun = 0
  /// The age at which a queue's key is forgotten, although the budget has space for it.
  private let lifetime: Int64
  private var index: KeyIndex
  private var scopes: [Scope: Pages] = [:]
  /// A scope with the most keys.
  private var largest: (scope: Scope, keyCount: Int)?
  /// The pages of removed scopes, which are freed a few at a time.
  private var garbage: [KeyIndex.PageNumber] = []
  /// The scopes that have forgotten keys since `takeShrunkScopes` was last called.
  private var shrunk: Set<Scope> = []

  /// - Parameter seed: a random number.
  package init(budget: KeyBudget, lifetime: Int64, seed: UInt64) {
    self.budget = budget
    self.lifetime = max(lifetime, Self.minimumAge)
    index = KeyIndex(seed: seed)
  }

  // MARK: Queries

  package var count: Int { index.count }
  /// The memory that the keys take. Computing it visits every page.
  package var byteCount: Int { index.byteCount }

  package func count(in scope: Scope) -> Int { scopes[scope]?.keyCount ?? 0 }

  package func find(_ hash: KeyEntry.Hash) -> (entry: KeyEntry, destination: UUIDv7)? { index.find(hash) }

  /// The time of the scope's oldest page. The scope has forgotten all pages before it.
  package func oldestTime(in scope: Scope) -> Int64? { oldestPage(in: scope)?.time }

  /// Whether `makeSpace` would fail.
  package func refuses(_ scope: Scope, pending: Int = 0, at now: Int64) -> Bool {
    !hasSpace(for: scope, pending: pending) && garbage.isEmpty && victim(for: scope, pending: pending, at: now) == nil
  }

  // MARK: Adding keys

  /// Forgets a page if the budget is reached, and returns whether the scope may add a key.
  ///
  /// - Parameter pending: the number of keys that were admitted, and whose requests are still in progress.
  @discardableResult package mutating func makeSpace(for scope: Scope, pending: Int = 0, at now: Int64) -> Bool {
    guard usage + pending >= budget.capacity else { return true }
    if freeGarbage() { return true }
    guard let victim = victim(for: scope, pending: pending, at: now) else {
      return hasSpace(for: scope, pending: pending)
    }
    forgetOldestPage(in: victim)
    return true
  }

  /// - Parameter destination: the batch or pool that accepted the addition.
  package mutating func insert(_ entry: KeyEntry, in scope: Scope, destination: UUIDv7, at time: Int64) {
    let number = openPage(of: destination, in: scope) ?? add(KeyPage(destination: destination, time: time), to: scope)
    index.append(entry, to: number, at: time)
    count(1, in: scope)
    if index[number].entries.count == KeyPage.capacity { close(number, in: scope) }
  }

  /// Prepares an empty table for `load`, which then need not move keys between buckets.
  package mutating func reserveCapacity(_ keyCount: Int) { index.reserveCapacity(min(keyCount, budget.capacity)) }

  /// Adds a page that was read from a key log.
  package mutating func load(_ page: KeyPage, in scope: Scope) {
    let reference = PageReference(time: page.time, number: index.add(page), isLogged: true)
    scopes[scope, default: Pages()].closed.insert(reference)
    count(page.entries.count, in: scope)
    overrun = usage
  }

  /// Adds a key that an earlier coordinator has admitted.
  package mutating func load(_ entry: KeyEntry, in scope: Scope, destination: UUIDv7, at time: Int64) {
    insert(entry, in: scope, destination: destination, at: time)
    overrun = usage
  }

  /// Call this when a segment accepts no more additions.
  ///
  /// - Returns: the segment's pages that are not in a key log, oldest first.
  package mutating func seal(_ segment: UUIDv7, in scope: Scope) -> [KeyPage] {
    if let number = openPage(of: segment, in: scope) { close(number, in: scope) }
    let pages = scopes[scope]?.closed.elements.filter { !$0.isLogged && index[$0.number].destination == segment }
    return (pages ?? []).sorted().map { index[$0.number] }
  }

  private func openPage(of destination: UUIDv7, in scope: Scope) -> KeyIndex.PageNumber? {
    scopes[scope]?.open.first { index[$0].destination == destination }
  }

  private mutating func add(_ page: KeyPage, to scope: Scope) -> KeyIndex.PageNumber {
    let number = index.add(page)
    scopes[scope, default: Pages()].open.append(number)
    return number
  }

  private mutating func close(_ number: KeyIndex.PageNumber, in scope: Scope) {
    index.compact(number)
    scopes[scope]?.open.removeAll { $0 == number }
    scopes[scope]?.closed.insert(PageReference(time: index[number].time, number: number))
  }

  private mutating func count(_ added: Int, in scope: Scope) {
    let keyCount = count(in: scope) + added
    scopes[scope]?.keyCount = keyCount
    if keyCount > largest?.keyCount ?? 0 { largest = (scope, keyCount) }
  }

  // MARK: Forgetting keys

  /// Forgets the keys of a scope that no longer exists. They may still be found for a while.
  package mutating func remove(_ scope: Scope) {
    guard let pages = scopes.removeValue(forKey: scope) else { return }
    garbage += pages.open + pages.closed.elements.map(\.number)
    if largest?.scope == scope { findLargest() }
  }

  /// Frees up to `limit` pages: those of removed scopes, those beyond the budget if `enforcesBudget` is true, and
  /// those that have expired.
  ///
  /// - Returns: whether there may be more to free.
  package mutating func sweep(upTo limit: Int, enforcesBudget: Bool = true, at now: Int64) -> Bool {
    var remaining = limit
    while remaining > 0, freeGarbage() { remaining -= 1 }
    while enforcesBudget, remaining > 0, usage > budget.capacity, let scope = largest?.scope,
      mayForget(in: scope, at: now)
    {
      forgetOldestPage(in: scope)
      remaining -= 1
    }
    for case .queue(let id) in Array(scopes.keys) {
      while remaining > 0, let time = oldestTime(in: .queue(id)), time <= now - lifetime {
        forgetOldestPage(in: .queue(id))
        remaining -= 1
      }
    }
    return remaining == 0
  }

  package mutating func takeShrunkScopes() -> Set<Scope> { exchange(&shrunk, with: []) }

  private var usage: Int { max(index.count, index.pageCount * Self.minKeysPerPage) }

  private func hasSpace(for scope: Scope, pending: Int) -> Bool {
    guard usage + pending >= budget.capacity else { return true }
    let marginEnd = budget.capacity + budget.capacity / Self.marginFactor + 1
    let usedMargin = usage + pending - (overrun > marginEnd ? overrun : budget.capacity)
    return scope != largest?.scope && count(in: scope) + usedMargin * Self.marginFactor < budget.capacity
  }

  /// The scope that forgets its oldest page for an addition to `scope`, while the budget is reached.
  private func victim(for scope: Scope, pending: Int, at now: Int64) -> Scope? {
    if let largest = largest?.scope, mayForget(in: largest, at: now) { return largest }
    return !hasSpace(for: scope, pending: pending) && mayForget(in: scope, at: now) ? scope : nil
  }

  private func mayForget(in scope: Scope, at now: Int64) -> Bool {
    oldestTime(in: scope).map { $0 <= now - Self.minimumAge } ?? false
  }

  private func oldestPage(in scope: Scope) -> PageReference? {
    guard let pages = scopes[scope] else { return nil }
    return pages.open.reduce(pages.closed.first) { oldest, number in
      let page = PageReference(time: index[number].time, number: number)
      return min(oldest ?? page, page)
    }
  }

  private mutating func forgetOldestPage(in scope: Scope) {
    guard let number = oldestPage(in: scope)?.number else { return }
    if scopes[scope]?.closed.first?.number == number {
      _ = scopes[scope]?.closed.removeFirst()
    } else {
      scopes[scope]?.open.removeAll { $0 == number }
    }
    scopes[scope]?.keyCount -= index[number].entries.count
    if count(in: scope) == 0 { scopes[scope] = nil }
    free(number)
    shrunk.insert(scope)
    if largest?.scope == scope { findLargest() }
  }

  /// Frees one page of a removed scope. Returns false if there is none.
  private mutating func freeGarbage() -> Bool {
    guard let number = garbage.popLast() else { return false }
    free(number)
    return true
  }

  private mutating func free(_ number: KeyIndex.PageNumber) {
    index.remove(number)
    overrun = min(overrun, usage)
  }

  private mutating func findLargest() {
    largest = scopes.max { $0.value.keyCount < $1.value.keyCount }.map { ($0.key, $0.value.keyCount) }
  }
}
