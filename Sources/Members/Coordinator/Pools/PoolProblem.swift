import Batch
import Clockwork
import Net

/// API errors about pools. A pool is a collection of input values (items) from which batches build tasks. Its items are
/// either used once, or reusable, which means that they are lent to tasks repeatedly.
extension Problem {
  static let tooManyPools = Problem(
    status: 409, code: "too_many_pools", title: "Too many pools",
    detail: "The limit is \(CoordinatorLimits.maxPools) pools; delete some with DELETE /pools/{name}.")

  static func reuseMismatch(_ pool: PoolRecord) -> Problem {
    let how =
      if case .lent(let maxLoans) = pool.use {
        "are leased to up to \(maxLoans) tasks at a time (?reuse=\(maxLoans))"
      } else {
        "are used once"
      }
    return Problem(
      status: 409, code: "other_reuse", title: "The pool has a different reuse setting",
      detail: "The items of \(pool.name) \(how), as set by its first request. Omit ?reuse=, or use another pool.")
  }

  static func onlyReusablePools(_ names: [String]) -> Problem {
    .badRequest(
      "The items of \(names.joined(separator: ", ")) are reusable: a batch that takes from no other pool "
        + "would create tasks forever. Also take from a pool whose items are used once.", pointer: "/take")
  }

  /// A batch that will take from the pool is being submitted, so the pool cannot be made reusable yet.
  static let poolIsClaimed = Problem(
    status: 409, code: "pool_in_use", title: "A batch that takes from the pool is being submitted",
    detail: "It determines whether the items may be reusable. Nothing was stored; retry shortly.", retryAfter: 1)

  static func neverEnds(batch: UUIDv7, pool: String) -> Problem {
    Problem(
      status: 409, code: "never_ends", title: "A batch would never end",
      detail:
        "The batch \(batch.text) takes from \(pool) and from no other pool of single-use items: with reusable "
        + "items it would create tasks forever. Omit ?reuse=, or cancel that batch.")
  }
}
