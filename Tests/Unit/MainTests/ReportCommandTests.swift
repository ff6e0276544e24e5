import FakeCoordinators
import Glibc
import HTTP
import Job
import Net
import Testing

@testable import Main

@Suite("ignareo report") struct ReportCommandTests {
  @Test(
    "the report replaces the file, and an unknown batch leaves the file unchanged", arguments: [200, 404])
  func saves(status: Int) throws {
    let path = "/tmp/ignareo-report-\(getpid())-\(status).html"
    defer { unlink(path) }
    do {
      let old = try OutputFile(path)
      old.begin()
      old.write(Array("old".utf8))
      old.flush()
    }
    let failure = try FakeCoordinator.serveCommand { exchange, _ in
      exchange.respond(status: status, headers: ["Content-Type": "text/html"], body: Array("<p>new".utf8))
    } _: { client, _ in
      do throws(Failure) {
        try await ReportCommand.save(try! BatchID("b1"), to: try! OutputFile(path), client)
        return nil as Failure?
      } catch {
        return error
      }
    }
    var bytes = [UInt8](repeating: 0, count: 20)
    let file = try #require(fopen(path, "r"))
    defer { fclose(file) }
    let text = String(decoding: bytes[..<fread(&bytes, 1, bytes.count, file)], as: UTF8.self)
    #expect(text == (status == 200 ? "<p>new" : "old") && (failure == nil) == (status == 200))
  }
}
