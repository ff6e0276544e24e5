import Flags
import Gossip
import JSON
import Net
import Role

/// Updates the gossip encryption keys in the CA directory after `ignareo keys` has changed them in the cluster. They
/// must match, because `ignareo certs issue` copies them to new members.
enum IssuedKeys {
  /// - Parameters:
  ///   - directory: the value of `--secure`.
  ///   - givenKeys: the keys that were passed to the command. They are needed because `report` contains only
  ///     fingerprints.
  ///   - report: the response to a key change that all members have applied.
  /// - Returns: a message for the user.
  static func update(in directory: String?, givenKeys: [GossipKey], _ report: JSONValue) -> String {
    guard let directory, let ca = try? CADirectory(finding: directory) else {
      return "if `ignareo certs` manages this cluster, repeat the command with --secure CA-DIR: "
        + "new members get the keys in CA-DIR/\(CredentialFileName.gossipKey)"
    }
    let file = ca.gossipKeyFile
    guard let keyring = keyring(of: report, from: givenKeys + ((try? Keyring.reading(file: file))?.keys ?? [])) else {
      return "\(file) lacks the cluster's primary key: replace it with a member's key file"
    }
    do throws(UsageError) { try ca.write(keyring) } catch { return "\(file) is out of date: \(error.text)" }
    return "updated \(file) and its copies in the members' subdirectories"
  }

  /// Builds the cluster's keyring by matching the fingerprints in `report` to `knownKeys`. Returns nil if `knownKeys`
  /// lacks the primary key, which is the key that most members encrypt with.
  private static func keyring(of report: JSONValue, from knownKeys: [GossipKey]) -> Keyring? {
    func primaryCount(_ row: JSONValue) -> Int { row["primary_on"]?.int ?? 0 }
    let rows = (report["keys"]?.elements ?? []).sorted { primaryCount($0) > primaryCount($1) }
    let keys = rows.map { row in knownKeys.first { $0.fingerprint.text == row["fingerprint"]?.string } }
    // Each row describes one key, and the first row is the primary key. The pattern requires that this row exists and
    // that its key is known. Other unknown keys are omitted.
    guard case .some(.some) = keys.first else { return nil }
    return Keyring(keys: keys.compactMap(\.self))
  }
}
