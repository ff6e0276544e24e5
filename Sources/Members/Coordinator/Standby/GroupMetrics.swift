import Net

/// The metrics of a coordinator on PostgreSQL, whether it is active or stands by.
struct GroupMetrics {
  let journal: String
  let hosts: DatabaseHosts

  func write(isActive: Bool, into metrics: inout MetricsWriter) {
    metrics.gauge("ignareo_group_active", "1 for the active coordinator of a group, and 0 for its standbys.") {
      $0.sample(isActive ? 1 : 0, ["journal": journal])
    }
    metrics.gauge("ignareo_database_other_primaries", "Writable database hosts that are not in use, by history.") {
      for conflict in HostChoice.Conflict.allCases {
        $0.sample(hosts.conflicts.values.count { $0 == conflict }, ["history": conflict.rawValue])
      }
    }
  }
}
