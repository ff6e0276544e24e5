import COpenSSL
import Certificates
import Testing

@testable import TLS

/// A sanitizer or valgrind turns a double free or a use after free on these paths into a failure.
@Suite("Ownership of OpenSSL objects")
struct OwnershipTests {
  @Test(
    "an unusable CA file is an error that names the cause",
    arguments: [("/dev/null", "PEM"), (#filePath, "PEM"), ("/no/such/file", "No such file")])
  func unusableFile(path: String, cause: String) {
    let failure = #expect(throws: TLSFailure.self) { try TLSTrustStore(file: path) }
    #expect(failure?.text.contains(cause) == true && ERR_peek_error() == 0)
  }

  @Test("the host and member names of an issued certificate can be read from its PEM text")
  func names() throws {
    let hosts = ["a.example", "127.0.0.7", "::1"]
    let issued = try CertificateAuthority(named: "ca").issue(to: "node-*", hosts: hosts)
    let names = try TLSIdentity.names(in: issued.certificate)
    #expect(names.hosts == hosts && names.members.patterns == ["node-*"])
  }

  @Test("alternative names that are not strings are skipped")
  func otherNames() throws {
    let issued = TestAuthority().issue(["otherName:1.2.3;UTF8:ann", "RID:1.2.4", "DNS:a.example"])
    #expect(try TLSIdentity.names(in: issued.chain).hosts == ["a.example"])
  }

  @Test("empty, truncated and mismatched PEM texts are errors")
  func badTexts() throws {
    let first = try CertificateAuthority(named: "first")
    let second = try CertificateAuthority(named: "second")
    for text in ["", first.key, first.certificate + second.certificate.dropLast(60)] {
      #expect(throws: TLSFailure.self) { try TLSTrustStore(pem: text) }
      #expect(throws: TLSFailure.self) { try TLSIdentity.names(in: text) }
    }
    for key in ["", second.key, String(first.key.dropLast(60))] {
      #expect(throws: TLSFailure.self) { try TLSIdentity(pem: first.certificate + key) }
      #expect(throws: TLSFailure.self) { try CertificateAuthority(certificate: first.certificate, key: key) }
    }
    #expect(throws: TLSFailure.self) { try first.issue(to: "node", hosts: ["a,b"]) }
    #expect(ERR_peek_error() == 0)
  }
}
