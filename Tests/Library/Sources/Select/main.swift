// Prints the heading and the links of a page behind a login.
import Ignareo

let shop = CommandLine.arguments[1]
let lines = try await TaskContext.run { [shop] context in
  let session = context.session(Session.Options(baseURL: shop))
  try await session.post("/login").checked()
  let page = try await session.get("/account").checked()
  return try page.select("h1") + page.select("a::url(href)")
}
for line in lines { print(line) }
