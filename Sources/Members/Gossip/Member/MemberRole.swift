/// What a process of ours does in the cluster.
package enum MemberRole: String, CaseIterable, Sendable { case node, coordinator }
