import Ignareo

struct Page: Codable, Sendable {
  let url: String
}

/// The node and the client share this definition, so the compiler checks the arguments and the values of both.
let length = TaskDefinition<Page, Int>("length", repeatable: true, summary: "the length of a page's text")
