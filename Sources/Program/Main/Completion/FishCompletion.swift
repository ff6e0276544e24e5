import Flags

/// Generates the completion script for the fish shell.
enum FishCompletion {
  static func script(_ commands: [Command]) -> String {
    let lines = commands.flatMap { command in
      let condition = "-n '__ignareo_is \(command.name)'"
      let flags = command.flags.map { flag in
        "complete -c ignareo \(condition) -l \(flag.name)\(value(flag)) -d \(quoted(flag.summary))"
      }
      let operands = command.operandCompletions.compactMap(suggestionOptions).map {
        "complete -c ignareo \(condition) \($0)"
      }
      return ["complete -c ignareo -n __ignareo_is -a \(command.name) -d \(quoted(command.summary))"] + flags + operands
    }
    return """
      # Completes the words of ignareo. Once: ignareo completion fish > ~/.config/fish/completions/ignareo.fish
      function __ignareo_is
          set -l words (commandline -opc)
          test "$words[2]" = "$argv[1]"
      end
      function __ignareo_table
          timeout 2 ignareo $argv[1] 2>/dev/null | \(Completion.firstColumn)
      end
      complete -c ignareo -f
      complete -c ignareo -s h -l help -d 'show the help page'
      complete -c ignareo -n __ignareo_is -s v -l version -d 'show the version'

      """ + lines.map { $0 + "\n" }.joined()
  }

  private static func value(_ flag: AnyFlag) -> String {
    guard let completion = flag.completion else { return "" }
    // Use `-x` unless files are wanted, because with `-r` alone fish also suggests file names.
    return (completion == .files ? " -r" : " -x") + (suggestionOptions(completion).map { " " + $0 } ?? "")
  }

  /// Returns the options of fish's `complete` that produce these suggestions; nil if there are none.
  private static func suggestionOptions(_ completion: Completion) -> String? {
    switch completion {
    case .nothing: nil
    case .files: "-F"
    case .directories: "-a '(__fish_complete_directories)'"
    case .words(let words): "-a \(quoted(words.joined(separator: " ")))"
    case .column(let command): "-a '(__ignareo_table \(command))'"
    }
  }

  private static func quoted(_ text: String) -> String {
    "'" + text.reduce(into: "") { $0 += "'\\".contains($1) ? "\\\($1)" : String($1) } + "'"
  }
}
