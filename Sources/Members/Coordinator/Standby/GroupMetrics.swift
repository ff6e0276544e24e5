import Net

/// A coordinator's failover metrics. A group is the set of coordinators that share a PostgreSQL journal. A coordinator
/// whose journal is on files counts as an unnamed group of one.
struct GroupMetrics {
  /// The journal's name in the database; empty for a journal on files.
  var journal = ""
  var hosts: DatabaseHosts?

  func write(isActive: Bool, into metrics: inout MetricsWriter) {
    metrics.gauge("ignareo_standby", "1 while the coordinator is a standby.", isActive ? 0 : 1)
    metrics.gauge("ignareo_group_active", "1 for the active coordinator of a group, and 0 for its standbys.") {
      $0.sample(isActive ? 1 : 0, ["journal": journal])
    }
    metrics.gauge("ignareo_database_other_primaries", "Writable database hosts that are not in use, by history.") {
      for conflict in HostChoice.Conflict.allCases {
        $0.sample(hosts?.conflicts.values.count { $0 == conflict } ?? 0, ["history": conflict.rawValue])
      }
    }
  }
}
