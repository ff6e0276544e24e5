import Flags
import Gossip
import Net
import Role

/// The parsed arguments of `ignareo keys`, which manages the gossip encryption keys. They are validated before any
/// request is sent.
struct KeysPlan {
  enum Action {
    case list
    /// Installs, activates or removes a key. `currentKeys` contains current cluster keys, which authorize the change,
    /// and `file` is the path that they were read from.
    case change(KeyChange, currentKeys: Keyring, file: String)
  }

  let action: Action
  let isForced: Bool

  init(_ flags: ScannedFlags) throws(UsageError) {
    isForced = flags.has("force")
    let verb = flags.operands.first ?? ""
    switch verb {
    case "list":
      try flags.expectOperands(atMost: 1)
      action = .list
    case "install", "use", "remove":
      try flags.expectOperands(atMost: 2)
      guard flags.operands.count == 2 else {
        throw UsageError(origin: "KEY", reason: "is missing: a file with the key, or - for standard input")
      }
      let change = try KeyOperand.change(verb, flags.operands[1])
      let defaultKeyFile = flags.text(.secure).map { "\($0)/\(CredentialFileName.gossipKey)" }
      guard let file = flags.text("gossip-key-file") ?? defaultKeyFile else {
        throw flags.error("gossip-key-file", "is required: one of the cluster's current keys authorizes the change")
      }
      action = .change(change, currentKeys: try Keyring.reading(file: file), file: file)
    case "": throw UsageError("specify list, install KEY, use KEY or remove KEY")
    default:
      throw UsageError(origin: "'\(Table.printable(verb))'", reason: "must be list, install, use or remove")
    }
  }
}
