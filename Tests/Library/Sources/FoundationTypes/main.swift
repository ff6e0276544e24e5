// A node whose task receives, sends and returns a URL, a Decimal and Data.
import Foundation
import Ignareo

struct Invoice: Codable, Sendable {
  let url: URL
  let total: Decimal
  let scan: Data
}

let file = TaskDefinition<Invoice, Invoice>("file", repeatable: true, summary: "files an invoice")
var tasks = TaskTypes.builtIn
tasks.register(file) { invoice, context in
  try await context.session().post(invoice.url.absoluteString, json: invoice).checked().json(as: Invoice.self)
}
try await Node.main(tasks)
