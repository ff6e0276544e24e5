import Flags

/// Generates the completion script for zsh. Source it after `compinit`, or save it as `_ignareo` in a directory of
/// `fpath`.
enum ZshCompletion {
  static func script(_ commands: [Command]) -> String {
    let names = commands.map { "    \(quoted("\($0.name):\($0.summary)"))\n" }.joined()
    let cases = commands.map { command in
      let flags = command.flags.map { "        \(quoted(specification($0)))" }
      let operands = command.operandCompletions.enumerated().map { index, completion in
        "        \(quoted("\(index + 1):\(command.name):\(action(completion))"))"
      }
      let words = (flags + ["        '--help[show the command'\\''s own page]'"] + operands).joined(separator: " \\\n")
      return "    \(command.name))\n      _arguments \\\n\(words)\n      ;;\n"
    }.joined()
    return """
      #compdef ignareo
      # Completes the words of ignareo. In ~/.zshrc, after compinit: source <(ignareo completion zsh)
      _ignareo_table() {
        local -a found
        found=(${(f)"$(timeout 2 ignareo $1 2>/dev/null | \(Completion.firstColumn))"})
        compadd -a found
      }
      _ignareo() {
        local -a commands
        commands=(
      \(names)  )
        if ((CURRENT == 2)); then
          _describe command commands
          return
        fi
        shift words
        ((CURRENT--))
        case $words[1] in
      \(cases)  esac
      }
      if [[ $funcstack[1] == _ignareo ]]; then _ignareo "$@"; else compdef _ignareo ignareo; fi

      """
  }

  /// Returns the flag's specification for zsh's `_arguments`, such as `--output=[write the results there]:FILE:_files`.
  private static func specification(_ flag: AnyFlag) -> String {
    let summary = escaped(flag.summary, "[]:\\")
    guard let completion = flag.completion else { return "--\(flag.name)[\(summary)]" }
    return "\(flag.isRepeatable ? "*" : "")--\(flag.name)=[\(summary)]:\(flag.name):\(action(completion))"
  }

  private static func action(_ completion: Completion) -> String {
    switch completion {
    case .nothing: " "
    case .files: "_files"
    case .directories: "_files -/"
    case .words(let words): "(\(words.joined(separator: " ")))"
    case .column(let command): "{_ignareo_table \(command)}"
    }
  }

  private static func escaped(_ text: String, _ specialCharacters: String) -> String {
    text.reduce(into: "") { $0 += specialCharacters.contains($1) ? "\\\($1)" : String($1) }
  }

  private static func quoted(_ text: String) -> String {
    "'" + text.reduce(into: "") { $0 += $1 == "'" ? "'\\''" : String($1) } + "'"
  }
}
