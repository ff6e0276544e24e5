import Clockwork
import Loop
package import Net
import Swim

extension Membership {
  /// Writes metrics about this member, its view of the cluster and its gossip traffic: UDP datagrams, and streams (TCP
  /// connections that carry one request and its response).
  package func write(into metrics: inout MetricsWriter) {
    loop.assertCurrent()
    metrics.gauge("ignareo_member_info", "This member's name, role and version; always 1.") {
      $0.sample(1, ["name": name, "role": meta.roleName, "version": meta.version ?? ""])
    }
    meta.expiries.write(into: &metrics)
    writeMembers(into: &metrics)
    metrics.gauge(
      "ignareo_gossip_awareness_score",
      "This member's local health score (Lifeguard): 0 is healthy, higher is worse.", localHealthMultiplier)
    writeTraffic(into: &metrics)
    metrics.counter("ignareo_gossip_dropped_total", "Incoming gossip that was dropped, by reason.") {
      for (reason, count) in dropCounts.sorted(by: { $0.key < $1.key }) { $0.sample(count, ["reason": reason]) }
    }
    metrics.counter(
      "ignareo_gossip_overflow_total",
      "Gossip datagrams that the kernel dropped: they arrived faster than they were read.",
      overflowDrops)
    metrics.counter("ignareo_gossip_ignored_total", "Gossip that changed nothing, by reason; mostly duplicates.") {
      for reason in IgnoreReason.allCases { $0.sample(ignoredCounts[reason] ?? 0, ["reason": reason.label]) }
    }
  }

  private func writeMembers(into metrics: inout MetricsWriter) {
    var counts: [String: [MemberState: Int]] = [:]
    let members = members
    for member in members { counts[member.meta.roleName, default: [:]][member.state, default: 0] += 1 }
    metrics.gauge("ignareo_cluster_members", "Members of the cluster as this one sees it, itself included.") {
      for role in MemberRole.allCases.map(\.rawValue) + [MemberMeta.foreign.roleName] {
        for state in MemberState.allCases {
          $0.sample(counts[role]?[state] ?? 0, ["role": role, "state": "\(state)"])
        }
      }
    }
    metrics.counter(
      "ignareo_cluster_member_restarts_total", "Members that restarted before a failure was detected.",
      restarts.count)
    metrics.gauge(
      "ignareo_cluster_slow_members", "Live members that report being slow; they get no new tasks.",
      members.count { $0.isAliveOrSuspect && $0.meta.isSlow })
    metrics.gauge("ignareo_cluster_suspect_seconds", "Seconds each member has been suspected, and by which members.") {
      for member in members.filter({ $0.state == .suspect }).prefix(GossipLimits.maxSuspectsInMetrics) {
        let seconds = Double(WallClock.now.milliseconds - member.since.milliseconds) / 1000
        $0.sample(max(0, seconds), ["name": member.name, "by": member.suspectedBy.joined(separator: ",")])
      }
    }
  }

  private func writeTraffic(into metrics: inout MetricsWriter) {
    let traffic = traffic
    let directions = [("in", traffic.received), ("out", traffic.sent)]
    func writeCounter(_ name: String, _ help: String, _ number: (GossipTraffic.Direction) -> Int) {
      metrics.counter(name, help) {
        for (direction, counts) in directions { $0.sample(number(counts), ["direction": direction]) }
      }
    }
    writeCounter("ignareo_gossip_datagrams_total", "Valid gossip datagrams received, and datagrams sent.") {
      $0.datagrams
    }
    writeCounter("ignareo_gossip_datagram_bytes_total", "Bytes in gossip datagrams, including encryption.") { $0.bytes }
    writeCounter("ignareo_gossip_messages_total", "Messages in gossip datagrams.") { $0.messages }
    writeCounter("ignareo_gossip_streams_total", "Incoming and outgoing gossip streams.") { $0.streams }
    metrics.counter(
      "ignareo_gossip_datagrams_unsent_total", "Gossip datagrams that this machine could not send.",
      traffic.unsentDatagrams)
  }
}

extension IgnoreReason {
  /// The case's name in snake case, such as `already_known`.
  fileprivate var label: String {
    "\(self)".reduce(into: "") { $0 += $1.isUppercase ? "_" + $1.lowercased() : String($1) }
  }
}
