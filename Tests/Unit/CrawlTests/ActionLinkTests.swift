import Crawl
import Testing

@Suite struct ActionLinkTests {
  private func url(_ path: String) throws -> CrawlURL { try #require(CrawlURL("http://h" + path)) }

  @Test(arguments: [
    "/wp-admin/post.php?post=7&action=trash", "/wp-admin/plugins.php?_wpnonce=4bb5", "/admin/logout/",
    "/users/sign_out",
    "/index.php?title=Special:UserLogout", "/ucp.php?mode=logout", "/items/7/delete", "/deletePost.php?id=1",
    "/course/view.php?hide=2&sesskey=a", "/shop/?add-to-cart=7", "/comment.php?action=trashcomment", "/a/%64elete/1",
    "/logout;jsessionid=1", "/index.php?task=articles.unpublish", "/deleteUserAccount.php?id=1",
    "/x?delete_post_id=3", "/delete_all_items", "/7/delete.html", "/admin_user_delete/7",
  ])
  func actions(path: String) throws { #expect(ActionLink.matches(try url(path))) }

  @Test(arguments: [
    "/docs/sql-delete.html", "/blog/how-to-delete-a-file/", "/?s=delete", "/edit.php?post_status=trash",
    "/list?pageToken=abc", "/index.php?title=A&action=history", "/catalog-outlet/", "/delivery", "/voir?annonce=3",
    "/icons/delete.png", "/remove-red-wine-from-a-carpet",
  ])
  func pages(path: String) throws { #expect(!ActionLink.matches(try url(path))) }

  @Test func aTokenThatThePageURLAlsoHasIsNotANonce() throws {
    #expect(!ActionLink.matches(try url("/b?token=k"), on: try url("/a?token=k")))
    #expect(ActionLink.matches(try url("/b?token=k&do=delete"), on: try url("/a?token=k")))
  }

  @Test func theReportedNameOfALinkOmitsCredentials() throws {
    #expect(ActionLink.name(of: try url("/p;sid=1?key=k&action=trash&_wpnonce=4bb5")) == "/p?action=trash&_wpnonce=…")
  }
}
