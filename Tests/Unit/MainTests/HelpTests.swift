import Clockwork
import Flags
import Testing

@testable import Main

@Suite struct HelpTests {
  private func lines(_ text: String) -> [String] { text.split(separator: "\n").map { String($0) } }

  @Test("the overview starts with examples, then lists every command under a heading")
  func overview() throws {
    let all = lines(HelpCommand.overview)
    #expect(all[1] == "Examples:")
    #expect(all[2].hasPrefix("  ignareo run "))
    #expect(Command.groups.count > 1)
    for group in Command.groups {
      let heading = try #require(all.firstIndex(of: group.heading + ":"))
      let section = all[(heading + 1)...].prefix(while: { $0.hasPrefix("  ") })
      for command in group.commands {
        let isListed = section.contains(where: { $0.hasPrefix("  \(command.name) ") })
        #expect(isListed, "\(command.name)")
      }
    }
  }

  @Test("help fits 100 columns in a pipe and on a wide terminal", arguments: [100, 200, Int.max])
  func fits(_ width: Int) {
    let pages: [String] = [HelpCommand.overview(width: width)] + Command.all.map { $0.page(width: width) }
    for line in lines(pages.joined()) { #expect(TextWidth.of(line) <= 100, "\(line)") }
  }

  @Test("long pages group their flags, the common ones first, and every page lists each flag once")
  func groups() {
    for command in Command.all {
      #expect(command.flagSections.flatMap(\.flags).map(\.name).sorted() == command.flags.map(\.name).sorted())
    }
    for command in [Command.runJob, .crawl, .submit] {
      let sections = command.flagSections
      #expect(sections[0].flags[0].name == "output" && sections[0].flags.count <= 10)
      #expect(sections.first { $0.heading == "On a cluster" }?.flags[0].name == "coordinator")
    }
  }

  @Test("a page names the flags that the scanner does not look up in the environment")
  func environment() throws {
    for command in Command.all {
      var variables: Set<String> = []
      _ = try FlagScanner(command.flags).scan([]) { name in
        variables.insert(name)
        return nil
      }
      let ignoring = command.flags.filter { !variables.contains($0.environmentVariable) }.map { "--" + $0.name }
      let sentence = "These flags ignore the environment: \(ignoring.sorted().joined(separator: ", "))."
      #expect(command.page.replacing("\n", with: " ").contains(sentence) != ignoring.isEmpty, "\(command.name)")
    }
  }

  @Test("a page shows its examples, unwrapped, before its flags")
  func examples() {
    #expect(!Command.runJob.examples.isEmpty)
    #expect(!Command.submit.examples.isEmpty)
    for command in Command.all {
      let page = lines(command.page)
      let aboveFlags = Array(page.prefix(while: { $0 != "Flags:" }))
      #expect(page.contains("Flags:") != command.flags.isEmpty, "\(command.name)")
      for example in command.examples { #expect(aboveFlags.contains("  " + example), "\(command.name)") }
      #expect(!command.details.contains("Example"), "\(command.name)")
    }
  }
}
