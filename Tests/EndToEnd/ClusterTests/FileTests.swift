import Foundation
import JSON
import Testing

@Suite("Input file formats") struct FileTests {
  @Test("`submit` runs URL lists, spreadsheets and single tasks, and a dry run submits nothing")
  func submitted() async throws {
    try await Cluster.run(nodes: 1) { cluster in
      let sheet = cluster.directory.appending(path: "rows.csv").path
      try Data("Name;Betrag\r\nZo\u{eb};12,5\r\n;\r\n".unicodeScalars.map { UInt8($0.value) }).write(
        to: URL(filePath: sheet))
      let template = #"{"task":"echo","args":{"name":"{{Name}}","amount":"{{Betrag|number}}"}}"#

      let dry = try await cluster.command(["submit", sheet, "--template", template, "--dry-run"])
      #expect(dry.status == 0 && dry.program.errors.contains("would send 1 task,"), "\(dry.program.errors)")
      #expect(dry.program.outputLines == [#"{"task":"echo","args":{"name":"Zoë","amount":12.5}}"#])
      let typo = try await cluster.command(["submit", sheet, "--template", template.replacing("{{Name", with: "{{Nam")])
      #expect(typo.status == 2 && typo.program.errors.contains("did you mean {{Name}}?"), "\(typo.program.errors)")
      #expect(try await cluster.commandJSON("batches")["batches"]?.elements?.isEmpty == true)

      let ran = try await cluster.command(["submit", sheet, "--template", template, "--output", "-"])
      #expect(ran.status == 0, "\(ran.program.errors)")
      #expect(try JSONValue.parse(ran.program.output)["value"] == .parse(#"{"name":"Zoë","amount":12.5}"#))
      #expect(ran.program.errors.contains("in Windows-1252 of 2 columns separated by semicolons: Name, Betrag"))

      let site = "\(cluster.url)/healthz"
      let list = try await cluster.command(
        ["submit", "-"], input: "\u{feff}# ours\r\n\(site)\r\n\(site.dropFirst(7))\r\n")
      #expect(list.status == 0 && list.program.output.contains("2 tasks done"), "\(list.program.errors)")
      let one = try await cluster.command(["submit", "--task", "http", "--arg", "url=\(site)"])
      #expect(one.status == 0 && one.program.output.contains("1 task done"), "\(one.program.errors)")

      let pool = try await cluster.command(["pool", "people", "add", sheet, "--json"])
      #expect(pool.status == 0, "\(pool.program.errors)")
      #expect(try JSONValue.parse(pool.program.output)["items"]?.int == 1)
    }
  }
}
