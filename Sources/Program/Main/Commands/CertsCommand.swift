import Flags
import Role

/// `ignareo certs`, which manages the CA and the certificates of a cluster's members (its nodes and coordinators).
extension Command {
  static let certs = Command(
    "certs", "init DIR | issue NAME... | rotate", "manages the cluster's CA, certificates and keys (mTLS)",
    examples: [
      "ignareo certs init cluster", "ignareo certs issue host-1 'node-*'",
      "ignareo coordinator --secure cluster/host-1 --http host-1:55555 --gossip host-1:7946",
      "ignareo submit urls.txt --secure cluster --coordinator host-1:55555",
    ],
    details: """
      init: creates DIR with the cluster's CA, its gossip key, and a token for each role: read, submit, operate.
      issue: creates a directory in DIR for each member; start the member with --secure DIR/NAME. 'node-*' issues one \
      for all members whose names match. A member takes its name from its certificate.
      rotate: creates a new CA and a new certificate for every member; copy the directories in any order.
      Copy only a member's own directory to its host: anyone who has DIR can issue member certificates.
      A running member reloads its directory on SIGHUP without dropping connections.
      """,
    flags: [
      Flag("secure", .value("DIR"), "the CA directory (default: found in the working directory)", env: .read),
      Flag("host", .list("NAME"), "additional host names and addresses that clients use (SANs)", env: .read),
    ],
    run: runCerts)
}

private func runCerts(_ flags: ScannedFlags) throws -> ExitCode {
  switch flags.operands.first {
  case "init":
    try flags.expectOperands(atMost: 2)
    guard flags.operands.count == 2 else {
      throw UsageError(origin: "DIR", reason: "is missing: the directory to create")
    }
    let directory = try CADirectory(creatingAt: flags.operands[1])
    Terminal.write("\(directory.path)\n")
    Terminal.say(
      "Next: `ignareo certs issue NAME...` creates a directory for each member; "
        + "commands take --secure \(directory.path)."
    )
  case "issue":
    let names = flags.operands.dropFirst()
    guard !names.isEmpty else { throw UsageError(origin: "NAME", reason: "is missing: a member's name, or 'node-*'") }
    let directory = try CADirectory(finding: flags.text("secure"))
    for name in names { Terminal.write(try directory.issue(to: name, hosts: flags.values("host")) + "\n") }
    Terminal.say("Copy each directory to its member's host, and start the member with --secure DIR.")
  case "rotate":
    try flags.expectOperands(atMost: 1)
    for directory in try CADirectory(finding: flags.text("secure")).rotate() { Terminal.write(directory + "\n") }
    Terminal.say("Copy each directory to its member's host, in any order, and send the member SIGHUP.")
    Terminal.say("Give clients and Prometheus the new authorities.pem: their old copy fails after the next rotation.")
  case nil: throw UsageError("missing subcommand: init DIR, issue NAME or rotate")
  case let other?:
    throw UsageError(origin: "'\(Table.printable(other))'", reason: "must be init, issue or rotate")
  }
  return .success
}
