import Flags
import Gossip
import Loop

/// The rule that a port leaves loopback only with credentials, unless the operator passes `--insecure`.
///
/// Each port is a way in of its own: a client of the API can read the journal, and a node that joins by gossip receives
/// the secrets of batches.
enum Exposure {
  /// - Throws: a usage error that names each exposed port, what it lacks, and the commands that secure it.
  static func check(_ addresses: MemberAddresses, of options: ClusterOptions, role: MemberRole) throws(UsageError) {
    guard !options.isInsecure else { return }
    let findings = MemberPort.allCases.filter { !addresses[$0].isLoopback }.compactMap { port in
      options.missingCredentials(of: port).map { "  \(port.flag) \(addresses[port]) lacks \($0)" }
    }
    guard !findings.isEmpty else { return }
    let name = role == .node ? "'node-*'" : HostName.current ?? "HOST"
    let directory = role == .node ? "node-any" : name
    throw UsageError(
      """
      other machines could reach this \(role.rawValue), so it needs credentials:
      \(findings.joined(separator: "\n"))
      To secure it, run these commands on one machine, and copy cluster/\(directory) to this one:
        ignareo certs init cluster    # once for the whole cluster
        ignareo certs issue \(name)
      Then add --secure \(directory). In a trusted network or behind a TLS proxy, you may instead add --insecure
      (IGNAREO_INSECURE=true). Without credentials, anyone who reaches a port can then use the cluster.
      """)
  }
}
