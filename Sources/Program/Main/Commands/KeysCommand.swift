import Flags
import Gossip
import HTTP
import JSON
import Net

/// `ignareo keys`, which lists and rotates the keys that encrypt gossip (the cluster's membership protocol).
extension Command {
  static let keys = Command(
    "keys", "list | install KEY | use KEY | remove KEY", "lists and rotates a running cluster's gossip keys",
    examples: ["ignareo keys list", "ignareo keys install new.key --gossip-key-file gossip.key"],
    details: """
      list: shows the fingerprints of the keys that each member holds.
      install: every member can decrypt with KEY. use: every member encrypts with it. remove: every member deletes it.
      To rotate the cluster's key, install the new one, use it, then remove the old one.
      Each change is written to every member's key file first, so it survives a restart. If it fails on some members, \
      repeat it. use and remove are refused if they would exclude a member, even one listed as dead: it may only be \
      partitioned, and cannot rejoin without the cluster's keys. Let it rejoin first, or put the keys into its file \
      and pass --force.

      KEY is a file, or - for standard input; use and remove also accept a fingerprint. (A literal key is accepted too \
      and is immediately wiped from this process's command line, but it stays in your shell history.)
      A change is authorized by --gossip-key-file with one of the cluster's current keys.
      With --secure and the CA directory, its gossip.key authorizes the change and is updated too.
      --coordinator accepts the HTTP address of any member.
      """,
    flags: ClusterClient.flags + [
      Flag("gossip-key-file", .value("FILE"), "a current key of the cluster; required for changes", env: .read),
      Flag(
        "force", .boolean, "proceed even if members are dead or do not report keys; they may be excluded", env: .read),
    ],
    run: runKeys)
}

private func runKeys(_ flags: ScannedFlags) throws -> ExitCode {
  let plan = try KeysPlan(flags)
  let directory = flags.text(.secure)
  let isSecured = flags.has(.secure) || flags.has(.ca)
  return try ClusterClient.run(flags) { client in
    let before = try await client.fetchJSON("/keys")
    guard case .change(let change, let userKeys, let file) = plan.action else {
      client.print(before, as: KeysCommand.table(before))
      return KeysCommand.exitCode(before)
    }
    let body = try KeysCommand.body(change, isForced: plan.isForced, userKeys, file, before)
    var request = client.request("/keys", method: "POST")
    request.headers.add("Content-Type", "application/json")
    request.body = .bytes(body)
    let after = try await client.fetchJSON(request)
    client.print(after, as: KeysCommand.table(after))
    if let remark = KeysCommand.remark(change, before, after) { Terminal.say("ignareo keys: \(remark)") }
    // Also update the key files in the CA directory.
    if isSecured, after["ok"]?.bool == true {
      var known = userKeys.keys
      if case .install(let key) = change { known.append(key) }
      Terminal.say("ignareo keys: \(IssuedKeys.update(in: directory, givenKeys: known, after))")
    }
    return KeysCommand.exitCode(after)
  }
}

enum KeysCommand {
  /// Builds the body of `POST /keys`: the key change, encrypted with a key that both the user and the cluster have.
  ///
  /// `userKeys` contains the user's keys, which were read from `file`. `response` comes from `GET /keys`; it lists the
  /// cluster's keys and includes a single-use challenge that prevents replay.
  static func body(
    _ change: KeyChange, isForced: Bool, _ userKeys: Keyring, _ file: String, _ response: JSONValue
  ) throws(Failure) -> [UInt8] {
    let clusterFingerprints = Set((response["keys"]?.elements ?? []).compactMap { $0["fingerprint"]?.string })
    guard let key = userKeys.keys.first(where: { clusterFingerprints.contains($0.fingerprint.text) }) else {
      throw Failure(
        "no key in \(file) is one that the cluster has (`ignareo keys list` shows those): is it the right file?")
    }
    guard
      let keyRequest = response["challenge"]?.string.flatMap({
        SealedKeyRequest(change, isForced: isForced, challenge: $0)
      })
    else { throw Failure("the member does not accept key changes; was it started with a gossip key?") }
    return keyRequest.sealed(with: key)
  }

  /// Formats a `/keys` response (`{"ok":…,"keys":[…],"members":[…]}`) as a table of keys and a table of cluster
  /// members.
  static func table(_ response: JSONValue) -> String {
    var keys = Table([.left("KEY"), .right("MEMBERS"), .right("PRIMARY ON")])
    response["keys"]?.forEachElement { key in
      func count(_ name: String) -> String { key[name]?.int.map(Quantity.count) ?? "-" }
      keys.add([key["fingerprint"]?.string ?? "-", count("members"), count("primary_on")])
    }
    var members = Table([.left("MEMBER"), .left("STATE"), .left("OUTCOME"), .left("PRIMARY"), .left("ALSO HOLDS")])
    response["members"]?.forEachElement { member in
      func text(_ key: String) -> String { member[key]?.string ?? "-" }
      // A member's first key is its primary key, which it encrypts with.
      let others = (member["keys"]?.elements ?? []).dropFirst().compactMap(\.string).joined(separator: " ")
      let outcome = text("outcome") == "not_asked" ? "not asked" : text("outcome")
      let detail = member["detail"]?.string.map { ": \($0)" } ?? ""
      members.add([text("name"), text("state"), outcome + detail, text("primary"), others.isEmpty ? "-" : others])
    }
    return keys.text() + "\n" + members.text()
  }

  /// Returns a note to print after the tables if some members did not apply the change, or if there was no key to
  /// remove.
  static func remark(_ change: KeyChange, _ before: JSONValue, _ after: JSONValue) -> String? {
    let failed = (after["members"]?.elements ?? []).filter { $0["outcome"]?.string == "failed" }
      .compactMap { $0["name"]?.string }
    if !failed.isEmpty {
      let names =
        failed.prefix(10).joined(separator: ", ") + (failed.count > 10 ? " and \(failed.count - 10) more" : "")
      return Table.printable("\(names) did not apply the change; fix the cause and repeat the command (idempotent)")
    }
    guard case .remove(let fingerprint) = change else { return nil }
    let isHeld = (before["keys"]?.elements ?? []).contains { $0["fingerprint"]?.string == fingerprint.text }
    return isHeld ? nil : "no member held the key \(fingerprint): there was nothing to remove"
  }

  static func exitCode(_ response: JSONValue) -> ExitCode { response["ok"]?.bool == true ? .success : .failed }
}
