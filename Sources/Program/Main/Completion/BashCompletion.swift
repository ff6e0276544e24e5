import Flags

/// Generates the completion script for bash 4.4 or later. The script does not need the bash-completion package.
enum BashCompletion {
  static func script(_ commands: [Command]) -> String {
    let cases = commands.map { command in
      let flags = command.flags.map { "--\($0.name)" + ($0.completion.map { "=" + encoded($0) } ?? "") } + ["--help"]
      let operands = command.operandCompletions.map(encoded).joined(separator: " ")
      return "    \(command.name)) flags='\(flags.joined(separator: " "))' places=(\(operands)) ;;\n"
    }.joined()
    return head(commands.map(\.name).joined(separator: " ")) + cases + tail
  }

  /// Encodes a completion as one word for the script, such as `@files`, `@table:batches` or `text,json`. A bare `@`
  /// means that there are no suggestions.
  private static func encoded(_ completion: Completion) -> String {
    switch completion {
    case .nothing: "@"
    case .files: "@files"
    case .directories: "@folders"
    case .words(let words): words.joined(separator: ",")
    case .column(let command): "@table:\(command)"
    }
  }

  /// The start of the script, up to its `case` on the command name. Each case sets `flags`, and sets `places` to the
  /// completions for each operand position.
  private static func head(_ names: String) -> String {
    """
    # Completes the words of ignareo. In ~/.bashrc: source <(ignareo completion bash)
    _ignareo() {
      local word=${COMP_WORDS[COMP_CWORD]} flags='' flag='' offer='' part i place=0
      local -a places=()
      COMPREPLY=()
      if ((COMP_CWORD == 1)); then
        mapfile -t COMPREPLY < <(compgen -W '\(names) --help --version' -- "$word")
        return
      fi
      case ${COMP_WORDS[1]} in

    """
  }

  /// The end of the script. It finds the flag or operand position under the cursor, and offers its completions.
  private static let tail = #"""
        *) return ;;
      esac
      # Bash breaks words at = and : too, so that --flag=value comes as three.
      for ((i = 2; i < COMP_CWORD; i++)); do
        part=${COMP_WORDS[i]}
        if [[ $part == [=:]* ]]; then
          [[ $flag ]] || ((i++))
        elif [[ $flag ]]; then
          flag=''
        elif [[ $part == --* ]]; then
          [[ " $flags" == *" $part="* ]] && flag=$part
        else
          ((place++))
        fi
      done
      # In the midst of a word that was broken there is nothing to offer.
      ((i == COMP_CWORD)) || return
      if [[ $word == [=:]* ]]; then
        [[ $flag ]] || return
        word=''
      fi
      if [[ $flag ]]; then
        offer=" $flags"
        offer=${offer#*" $flag="}
        offer=${offer%% *}
      elif [[ $word == -* ]]; then
        for part in $flags; do offer+=${part%%=*},; done
      else
        offer=${places[place]-}
      fi
      case $offer in
        '' | @) ;;
        @files)
          compopt -o filenames
          mapfile -t COMPREPLY < <(compgen -f -- "$word")
          ;;
        @folders)
          compopt -o filenames
          mapfile -t COMPREPLY < <(compgen -d -- "$word")
          ;;
        @table:*)
          offer=$(timeout 2 "${COMP_WORDS[0]}" "${offer#*:}" 2>/dev/null | \#(Completion.firstColumn))
          mapfile -t COMPREPLY < <(compgen -W "$offer" -- "$word")
          ;;
        *) mapfile -t COMPREPLY < <(compgen -W "${offer//,/ }" -- "$word") ;;
      esac
    }
    complete -F _ignareo ignareo

    """#
}
