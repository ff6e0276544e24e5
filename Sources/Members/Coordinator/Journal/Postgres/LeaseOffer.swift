import Clockwork
import Postgres

/// A step in the voluntary handover of the lease that makes a coordinator the active one. An active coordinator that
/// can reach no node offers its lease, and a standby that can reach a node accepts. They communicate through the
/// database, which may be the only thing that both can still reach.
///
/// Each step is stored as a timestamp in the JSON of the `term` column of `ignareo_elections`, which belongs to one
/// election. A step expires unless it is repeated.
enum LeaseOffer: String {
  case offered, accepted

  /// An SQL expression on `ignareo_elections` that yields the latest unexpired step, or NULL.
  static let state =
    "CASE WHEN \(accepted.isRecent) THEN '\(accepted)' WHEN \(offered.isRecent) THEN '\(offered)' END"

  private var isRecent: String {
    let lifetime = "interval '\(Int(DatabaseLimits.offerLifetime.inMilliseconds)) milliseconds'"
    return "(term::jsonb ->> '\(self)_at')::timestamptz > clock_timestamp() - \(lifetime)"
  }

  /// Records this step for the active coordinator, identified by its election token. The statement returns the new
  /// `state`.
  func statement(journal name: String, owner token: String) -> PostgresStatement {
    PostgresStatement(
      """
      UPDATE ignareo_elections SET term = (term::jsonb || jsonb_build_object('\(self)_at', clock_timestamp()))::text
      WHERE journal = (SELECT id FROM ignareo_journals WHERE name = $1) AND token = $2 RETURNING \(Self.state)
      """, [.text(name), .text(token)])
  }
}
