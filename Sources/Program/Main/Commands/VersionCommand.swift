import Messages

extension Command {
  static let version = Command("version", "", "prints the version and the commit that it was built from") { flags in
    try flags.expectOperands(atMost: 0)
    let commit = BuiltFrom.commit
    Terminal.write("ignareo \(Release.version)\(commit.isEmpty ? "" : " (\(commit))")\n")
    return .success
  }
}
