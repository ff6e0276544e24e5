import Batch
import Clockwork
import JSON

/// The JSON body of `GET /pools/{name}`. A pool is a named collection of items, which are inputs that batches turn into
/// tasks. Its items are either used once, or lent (reusable by a limited number of tasks at a time). A batch feeds a
/// pool if its results become the pool's items.
enum PoolDocument {
  static func bytes(of pool: PoolRecord, _ pools: PoolRegistry) -> [UInt8] {
    var writer = JSONWriter()
    write(pool, pools, into: &writer)
    return writer.bytes
  }

  /// For single-use items, `items = free + leased + used + failed`. For lent items, `free` counts the items that one
  /// more task can borrow, and `leased` counts the current loans.
  static func write(_ pool: PoolRecord, _ pools: PoolRegistry, into writer: inout JSONWriter) {
    let state = pools.state(of: pool)
    assert(
      state.isReusable || state.count == state.free + state.leased + state.used + state.failed, "\(pool.name): \(state)"
    )
    writer.object {
      $0.member("name", pool.name)
      $0.member("state", state.isClosed ? "closed" : "open")
      if case .lent(let maxLoans) = pool.use { $0.member("reuse", maxLoans) }
      $0.member("items", state.count)
      $0.member("free", state.free)
      $0.member("leased", state.leased)
      $0.member("used", state.used)
      $0.member("returned", state.returned)
      $0.member("failed", state.failed)
      $0.member("bytes", pool.journal.byteCount)
      if let corruption = pool.corruption {
        $0.member("damaged", true)
        $0.member("damage", corruption)
      }
      $0.member("created_at", pool.createdAt.rfc3339)
      $0.member("batches", pools.batches(of: pool).map(\.text))
      let producerBatches = pools.batches(feeding: pool)
      if !producerBatches.isEmpty { $0.member("results_of", producerBatches.map(\.text)) }
    }
  }
}
