import Clockwork
import Postgres

/// An active coordinator that reaches no node offers its lease, and a standby that reaches one accepts. They agree
/// through the database, which may be all that they still share.
///
/// Each step is a timestamp in the stored term, where released coordinators ignore it. It lapses unless it is repeated.
enum LeaseOffer: String {
  case offered, accepted

  /// An SQL expression on `ignareo_elections`: the latest step, or NULL.
  static let state =
    "CASE WHEN \(accepted.isRecent) THEN '\(accepted)' WHEN \(offered.isRecent) THEN '\(offered)' END"

  private var isRecent: String {
    let lifetime = "interval '\(Int(DatabaseLimits.offerLifetime.inMilliseconds)) milliseconds'"
    return "(term::jsonb ->> '\(self)_at')::timestamptz > clock_timestamp() - \(lifetime)"
  }

  /// Records this step for an owner's lease. The result is the new `state`.
  func statement(journal name: String, owner token: String) -> PostgresStatement {
    PostgresStatement(
      """
      UPDATE ignareo_elections SET term = (term::jsonb || jsonb_build_object('\(self)_at', clock_timestamp()))::text
      WHERE journal = (SELECT id FROM ignareo_journals WHERE name = $1) AND token = $2 RETURNING \(Self.state)
      """, [.text(name), .text(token)])
  }
}
