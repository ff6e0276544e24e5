import Flags
import Net
import Role

extension Command {
  /// `ignareo token`: creates, lists and revokes API tokens. It edits the files in the cluster's CA directory, and does
  /// not contact the cluster.
  static let token = Command(
    "token", "new | list | remove NAME", "manages the API tokens of a secured cluster",
    examples: [
      "ignareo token new --role submit --name ci --secure cluster", "ignareo token remove ci --secure cluster",
    ],
    details: """
      new: prints a token on standard output; the cluster stores only its digest. Its role is read (status and \
      results), submit (also submit batches and change its own) or operate (everything).
      remove: revokes a token.
      Both change the tokens file in the CA directory and in each member's directory: copy those to the members and \
      send them SIGHUP. Clients pass the token as IGNAREO_TOKEN, with --ca authorities.pem.
      """,
    flags: [
      Flag("role", .value("read|submit|operate"), "the new token's role", env: .read),
      Flag("name", .value("NAME"), "the token's name in logs and batches", env: .ignored),
      Flag("secure", .value("DIR"), "the CA directory (default: found in the working directory)", env: .read),
    ],
    run: runToken)
}

private func runToken(_ flags: ScannedFlags) throws -> ExitCode {
  let verb = flags.operands.first
  try flags.expectOperands(atMost: verb == "remove" ? 2 : 1)
  switch verb {
  case "new":
    guard let role = try flags["role", .choice(of: AccessRole.self)] else {
      throw flags.error("role", "is required: read, submit or operate")
    }
    let (token, name) = try CADirectory(finding: flags.text("secure")).addToken(role, named: flags.text("name"))
    Terminal.write(token.text + "\n")
    Terminal.say(
      "Token '\(name)' is shown only once. Copy the tokens file to the members and send them SIGHUP.")
  case "list":
    var table = Table([.left("NAME"), .left("ROLE")])
    for holder in try CADirectory(finding: flags.text("secure")).tokens() {
      table.add([holder.name, holder.role.rawValue])
    }
    Terminal.write(table.text())
  case "remove":
    guard flags.operands.count == 2 else { throw UsageError(origin: "NAME", reason: "is missing: the token to remove") }
    try CADirectory(finding: flags.text("secure")).removeToken(named: flags.operands[1])
    Terminal.say("Copy the tokens file to the members and send them SIGHUP.")
  case nil: throw UsageError("missing subcommand: new, list or remove NAME")
  case let other?: throw UsageError(origin: "'\(Table.printable(other))'", reason: "must be new, list or remove")
  }
  return .success
}
