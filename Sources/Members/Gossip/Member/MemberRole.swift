/// The role of an Ignareo process in the cluster.
package enum MemberRole: String, CaseIterable, Sendable { case node, coordinator }
