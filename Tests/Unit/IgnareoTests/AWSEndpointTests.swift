import Testing

@testable import Ignareo

/// The expected URLs are the results of botocore's endpoint rules. Nothing is sent.
@Suite struct AWSEndpointTests {
  private func settings(_ profile: String) throws -> AWSSettings {
    try AWSSettings(
      environment: { $0 == "HOME" ? "/h" : nil },
      read: { $0 == "/h/.aws/config" ? Array("[default]\nregion=eu-west-1\n\(profile)".utf8) : nil })
  }

  @Test(
    "a bucket's URL depends on its name and the profile",
    arguments: [
      ("bkt", "", "https://bkt.s3.eu-west-1.amazonaws.com"),
      ("a.b", "", "https://s3.eu-west-1.amazonaws.com/a.b"),
      ("A_b", "", "https://s3.eu-west-1.amazonaws.com/A_b"),
      ("bkt", "region=cn-north-1", "https://bkt.s3.cn-north-1.amazonaws.com.cn"),
      ("bkt", "region=eusc-de-east-1", "https://bkt.s3.eusc-de-east-1.amazonaws.eu"),
      ("bkt", "use_fips_endpoint=True", "https://bkt.s3-fips.eu-west-1.amazonaws.com"),
      ("bkt", "s3=\n use_dualstack_endpoint=true", "https://bkt.s3.dualstack.eu-west-1.amazonaws.com"),
      ("bkt", "s3=\n use_accelerate_endpoint=true", "https://bkt.s3-accelerate.amazonaws.com"),
      ("bkt", "s3=\n addressing_style=path", "https://s3.eu-west-1.amazonaws.com/bkt"),
      ("bkt", "endpoint_url=http://h.test:9/x/", "http://h.test:9/x/bkt"),
      ("bkt", "s3=\n addressing_style=virtual\nendpoint_url=http://h.test:9/x", "http://bkt.h.test:9/x"),
      ("bkt", "s3=\n addressing_style=virtual\nendpoint_url=http://127.0.0.1:9", "http://127.0.0.1:9/bkt"),
      ("bkt", "endpoint_url=http://h\nignore_configured_endpoint_urls=true", "https://bkt.s3.eu-west-1.amazonaws.com"),
    ])
  func bucket(name: String, profile: String, url: String) throws {
    let settings = try settings(profile)
    #expect(try AWSEndpoint.bucket(name, in: settings.region, settings).url == url)
  }

  @Test(
    "STS is regional, and has its own setting",
    arguments: [
      ("services=x\n[services x]\ns3=\n endpoint_url=http://h.test", "https://sts.eu-west-1.amazonaws.com"),
      ("services=x\n[services x]\nsts=\n endpoint_url=http://h.test", "http://h.test"),
      ("use_fips_endpoint=true\nuse_dualstack_endpoint=true", "https://sts-fips.eu-west-1.api.aws"),
      ("use_fips_endpoint=true\nregion=us-gov-west-1", "https://sts.us-gov-west-1.amazonaws.com"),
    ])
  func sts(profile: String, url: String) throws { #expect(try AWSEndpoint.sts(settings(profile)).url == url) }

  @Test("a misspelled services section does not send files to AWS")
  func missingServices() {
    #expect(throws: StoreSetupError.self) { try settings("services=typo").endpointURL(of: "s3") }
  }
}
