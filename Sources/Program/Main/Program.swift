import Flags
import Glibc
import Loop

/// The entry point of `ignareo`. The first argument selects a command; the commands are defined in `Commands/`.
@main enum Program {
  static func main() {
    // This first access opens `/dev/null` on any closed standard stream, so that no socket gets its descriptor.
    _ = ProcessSetup.closedStandardStreams
    ProcessSetup.resetInheritedSignals()
    exit(run(Array(CommandLine.arguments.dropFirst())).rawValue)
  }

  static func run(_ arguments: [String]) -> ExitCode {
    guard let first = arguments.first else {
      Terminal.say(HelpCommand.overview)
      return .usage
    }
    switch first {
    case "--help", "-h": return run("help", Array(arguments.dropFirst()))
    case "--version", "-v", "-V": return run("version", Array(arguments.dropFirst()))
    default: return run(first, Array(arguments.dropFirst()))
    }
  }

  /// Runs the named command. Catches every error, prints it to standard error, and converts it to an exit code.
  private static func run(_ name: String, _ arguments: [String]) -> ExitCode {
    let command: Command
    do throws(UsageError) {
      command = try Command.named(name)
    } catch {
      return reportUsageError("ignareo: \(error)")
    }
    do {
      if arguments.prefix(while: { $0 != "--" }).contains(where: { $0 == "--help" || $0 == "-h" }) {
        Terminal.write(command.page(width: Terminal.outputColumns))
        return .success
      }
      return try command.run(try scan(arguments, for: command))
    } catch let error as UsageError {
      return reportUsageError("ignareo \(name): \(error)")
    } catch {
      Terminal.say("ignareo \(name): \(error)")
      return Failure(wrapping: error).status
    }
  }

  /// Parses the command's arguments, together with the flags in the `--flags-from` file if there is one.
  private static func scan(_ arguments: [String], for command: Command) throws(UsageError) -> ScannedFlags {
    let flags: ScannedFlags
    do { flags = try FlagScanner(command.flags).scan(arguments) } catch {
      throw CurlHints.explaining(error, of: command)
    }
    guard let path = flags.text(.flagsFrom) else { return flags }
    let bytes: [UInt8]
    do { bytes = try File.contents(at: path, limit: FlagDocument.maxBytes) } catch {
      throw flags.error(.flagsFrom, "cannot read '\(Table.printable(path))': \(error.reason)")
    }
    return try FlagDocument(bytes, declared: command.flags).scan(with: arguments)
  }

  private static func reportUsageError(_ line: String) -> ExitCode {
    Terminal.say(line)
    return .usage
  }
}
