// A node whose tasks charge a card through another library, and then find the shop's port closed.
import Foundation
import Ignareo

struct Order: Codable, Sendable {
  let ledger: String
  let shop: String
}

/// Appends a line to the ledger, where the node cannot see it.
func charge(_ order: Order) throws {
  let ledger = try FileHandle(forWritingTo: URL(fileURLWithPath: order.ledger))
  try ledger.seekToEnd()
  try ledger.write(contentsOf: Data("charged\n".utf8))
  try ledger.close()
}

let order = TaskDefinition<Order, Void>("order", repeatable: false, summary: "charges, then orders")
let ping = TaskDefinition<Void, Void>("ping", repeatable: true, summary: "does nothing")
let fanOut = TaskDefinition<Void, Void>("fan-out", repeatable: true, summary: "spawns and adds a ping")

var tasks = TaskTypes.builtIn
tasks.register(order) { order, context in
  try charge(order)
  try await context.session().post(order.shop).checked()
}
tasks.register("order-by-name", repeatable: false, summary: "the same, by name") { (order: Order, context) in
  try charge(order)
  return try await context.session().post(order.shop).status
}
tasks.register(ping) { _, _ in }
tasks.register(fanOut) { _, context in
  try await context.spawn(ping).value
  try context.add(ping)
}
try await Node.main(tasks)
