import Flags

/// `ignareo completion`, which prints a shell completion script.
extension Command {
  static let completion = Command(
    "completion", "bash|zsh|fish", "prints a shell script that completes commands, flags and ids",
    examples: [
      "source <(ignareo completion bash)    # in ~/.bashrc",
      "source <(ignareo completion zsh)     # in ~/.zshrc, after compinit",
      "ignareo completion fish > ~/.config/fish/completions/ignareo.fish",
    ],
    details: """
      Batch ids, node names and pool names are fetched from the coordinator in IGNAREO_COORDINATOR.
      """
  ) { flags in
    let name = try flags.operand("SHELL")
    guard let shell = CompletionShell(rawValue: name) else {
      throw UsageError(origin: "SHELL", reason: "'\(Table.printable(name))' is not one of bash, zsh, fish")
    }
    Terminal.write(shell.script)
    return .success
  }
}
