import Clockwork
import Fetch
import HTTP
import Testing

@testable import Ignareo

private let owner = "0123456789abcdef0123456789abcdef"

@Suite struct StoreTests {
  @Test(
    "a derived name is decoded and sanitized, and has a hash where other URLs would share it",
    arguments: [
      ("/a/cat.jpg", "cat.jpg"), ("/cat.jpg#top", "cat.jpg"), ("/cat.jpg?w=1", "cat-01234567.jpg"),
      ("/", "index-01234567"), ("/docs/", "docs-01234567"), ("/a%2Fb%20c+d.txt", "a_b c+d.txt"),
      ("/%2E%2E", "index-01234567"), ("/.bashrc", "_bashrc"), ("/-rf", "_rf"), ("/a%00%FF", "a_\u{FFFD}"),
    ])
  func derivedName(path: String, name: String) throws {
    #expect(try SavePath("img/", url: "http://h" + path, owner: owner).candidates.first == "img/" + name)
  }

  @Test("a long name is cut between characters and keeps its extension")
  func longName() throws {
    let path = try SavePath("", url: "http://h/x" + String(repeating: "%C3%A4", count: 200) + ".jpeg", owner: owner)
    #expect(path.names.allSatisfy { $0.utf8.count <= 255 && $0.hasSuffix(".jpeg") && !$0.contains("\u{FFFD}") })
  }

  @Test(
    "paths that could leave the store are invalid", arguments: ["/a", "..", "a/../b", "../\u{301}", "a\0", ".IGNAREO"])
  func invalidPath(path: String) {
    #expect(throws: SavePath.Invalid.self) { try SavePath(path, url: "http://h/", owner: owner) }
  }

  @Test("Last-Modified is used as a validator only if it is earlier than the response's Date")
  func dateValidator() {
    let early = "Mon, 01 Jan 2024 00:00:00 GMT"
    let late = "Mon, 01 Jan 2024 00:00:01 GMT"
    #expect(RemoteVersion(["Last-Modified": early, "Date": late], isPartial: false).validator == early)
    #expect(RemoteVersion(["Last-Modified": late, "Date": late], isPartial: false).validator == nil)
  }

  @Test("the signature equals botocore's for the same request")
  func signature() {
    let credentials = SignatureV4.Credentials(key: "key", secret: "secret", token: "token")
    let headers = SignatureV4(credentials: credentials, region: "eu-west-1").sign(
      "PUT", path: "/a%20b/x%2By", query: "partNumber=1&uploadId=a%2Fb",
      headers: ["host": "bucket.s3.eu-west-1.amazonaws.com", "if-none-match": "*"], payloadHash: "UNSIGNED-PAYLOAD",
      at: Timestamp(milliseconds: 1_369_353_600_000))
    #expect(
      headers.last?.value == "AWS4-HMAC-SHA256 Credential=key/20130524/eu-west-1/s3/aws4_request, "
        + "SignedHeaders=host;if-none-match;x-amz-content-sha256;x-amz-date;x-amz-security-token, "
        + "Signature=09b8dd962a33efca21c3e5f0ef82dc2c8b0c6a63e8babc14799c9e6aa5d4ff5e")
  }
}
