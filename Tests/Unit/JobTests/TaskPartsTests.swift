import JSON
import Testing

@testable import Job

@Suite struct TaskPartsTests {
  /// Stored rows hold digests of these parts of a task, so changing an argument's role would make a finished row look
  /// new or changed.
  @Test(arguments: [
    (TaskParts.Role.request, "url query body body_base64 json form files save extract body_file unknown"),
    (.credentials, "auth client_cert"), (.proxy, "proxy"),
    (.remedies, "follow_redirects max_redirects max_body_bytes verify_tls ca http_version ignore_checks ok_if"),
    (
      .other,
      "timeout_s expect_status want follow_redirects max_redirects max_body_bytes verify_tls ca http_version "
        + "ignore_checks ok_if"
    ),
  ])
  func releasedArgumentsKeepTheirRoles(role: TaskParts.Role, names: String) {
    let all = """
      url query auth body body_base64 json form files timeout_s expect_status want follow_redirects max_redirects \
      max_body_bytes proxy verify_tls ca client_cert http_version save extract body_file ignore_checks ok_if unknown
      """
    let task = JSONValue.object { task in
      task.member("task", "http")
      task.object("args") { for name in all.split(separator: " ") { $0.member(String(name), "x") } }
    }
    var parts = TaskParts(JobDescription())
    #expect(parts.object(role, of: TaskOutline(task)).members?.map(\.key.string).joined(separator: " ") == names)
  }
}
