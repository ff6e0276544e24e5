import Flags
import Glibc
import Testing

@testable import Main

@Suite struct CompletionTests {
  @Test("each completion script contains every command and every flag", arguments: CompletionShell.allCases)
  func coversAllCommands(_ shell: CompletionShell) {
    let script = shell.script
    for command in Command.all {
      #expect(script.contains(command.name))
      for flag in command.flags { #expect(script.contains(shell == .fish ? "-l \(flag.name) " : "--\(flag.name)")) }
    }
  }

  @Test("the completions for each operand are derived from the command's usage line")
  func operandCompletions() {
    #expect(Command.submit.operandCompletions == [.files])
    #expect(Command.add.operandCompletions == [.column(of: "batches"), .files])
    #expect(Command.pool.operandCompletions == [.column(of: "pools"), .words(["add", "close", "drop"]), .files])
    #expect(Command.keys.operandCompletions == [.words(["list", "install", "use", "remove"]), .nothing])
    #expect(Command.simulate.operandCompletions == [.words(["membership", "batch", "failover"])])
    #expect(Command.completion.operandCompletions == [.words(["bash", "zsh", "fish"])])
    #expect(Command.version.operandCompletions.isEmpty)
  }

  /// Returns bash's completions for the last word. A stub of `timeout` prints a table instead of running `ignareo`.
  private static func offers(_ words: [String]) throws -> [String] {
    let quoted = words.map { "'\($0)'" }.joined(separator: " ")
    let script = """
      \(BashCompletion.script(Command.all))
      timeout() { printf 'ID  NAME\\n01-a  x\\n$(touch-me)  y\\n02-b  z\\n'; }
      COMP_WORDS=(\(quoted)) COMP_CWORD=\(words.count - 1)
      _ignareo 2>/dev/null
      printf '%s\\n' "${COMPREPLY[@]}"
      """
    var name = Array("/tmp/ignareo-completion-XXXXXX".utf8CString)
    let file = mkstemp(&name)
    let path = String(decoding: name.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    defer { unlink(path) }
    #expect(write(file, script, script.utf8.count) == script.utf8.count)
    close(file)
    let pipe = try #require(popen("bash --norc \(path)", "r"))
    defer { pclose(pipe) }
    var bytes = [UInt8](repeating: 0, count: 10_000)
    return String(decoding: bytes[..<fread(&bytes, 1, bytes.count, pipe)], as: UTF8.self).split(separator: "\n")
      .map(String.init)
  }

  @Test(
    "bash offers the completions that match the command line",
    arguments: [
      (["su"], ["submit"]), (["submit", "--det"], ["--detach"]), (["up", "--log-format", ""], ["text", "json"]),
      (["up", "--log-format", "="], ["text", "json"]), (["up", "--log-format", "=", "t"], ["text"]),
      (["pool", "p", "c"], ["close"]), (["pool", "--json", "p", "c"], ["close"]),
      (["pool", "--coordinator", "http", ":", "//h", ":", "5", "p", "c"], ["close"]),
      (["node", "--tag", "a", "=", "b"], []), (["help", "versi"], ["version"]), (["nothing", ""], []),
      // A name that the shell would execute as a command is omitted.
      (["batch", ""], ["01-a", "02-b"]), (["batch", "02"], ["02-b"]),
    ])
  func bash(_ words: [String], _ offered: [String]) throws {
    #expect(try Self.offers(["ignareo"] + words) == offered)
  }
}
