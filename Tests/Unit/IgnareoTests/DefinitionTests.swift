import JSON
import Loop
import Net
import Testing

@testable import Ignareo

private struct Sum: Codable, Sendable { let terms: [Int] }

private let sum = TaskDefinition<Sum, Int>("sum", repeatable: true, summary: "adds", timeout: .seconds(5))
private let ping = TaskDefinition<Void, Void>("ping", repeatable: true, summary: "does nothing")
private let charge = TaskDefinition<Int, Void>("charge", repeatable: false, summary: "charges a card")

private func definedTypes() -> TaskTypes {
  var types = TaskTypes.builtIn
  types.register(sum) { sum, _ in sum.terms.reduce(0, +) }
  types.register(ping) { _, _ in }
  return types
}

/// A payment library whose charges the node cannot see.
private final class Payments: Sendable {
  let count = Lock(0)

  /// Charges a card, and then fails as a refused connection does, which by itself has no effect.
  func chargeAndFail() throws {
    count.withLock { $0 += 1 }
    throw TaskFailure(.connect, "the shop refused the connection")
  }

  /// Runs the task with three attempts, and returns the number of charges and the reported `may_have_executed`.
  func run(_ task: String, _ types: TaskTypes) async throws -> (charges: Int, mayHaveExecuted: Bool?) {
    let failure = Lock<TaskFailure?>(nil)
    try await withPool(types: types) { pool async throws in
      let outcome = try await pool.run(#"{"args":5,"attempts":3,\#(task)}"#)
      failure.withLock { $0 = outcome.failure }
    }
    return (count.withLock { exchange(&$0, with: 0) }, failure.withLock { $0?.mayHaveTakenEffect })
  }
}

@Suite("Task definitions", .timeLimit(.minutes(2)))
struct DefinitionTests {
  @Test("a definition registers a type with its properties and schema, and its arguments are validated")
  func registration() async throws {
    let types = definedTypes()
    let type = try #require(types["sum"])
    #expect(type.summary == "adds" && type.timeout == .seconds(5) && type.isRepeatable)
    #expect(type.schema.at(pointer: "/properties/terms/items/type")?.string == "integer")
    try await withPool(types: types) { pool async throws in
      #expect(try await pool.run(#"{"task":"sum","args":{"terms":[1,2]}}"#).value?.int == 3)
      let failure = #expect(throws: TaskFailure.self) { try pool.add(#"{"task":"sum","args":{"terms":["1"]}}"#) }
      #expect(failure?.code == .badArguments && failure?.pointer == "/args/terms/0")
    }
  }

  @Test("Void is null, and Void arguments accept anything", arguments: ["", #","args":null"#, #","args":[{"a":1}]"#])
  func void(arguments: String) async throws {
    #expect(definedTypes()["ping"]?.schema.text == "{}")
    #expect(NewTask(ping).json.text == #"{"task":"ping","args":null}"#)
    try await withPool(types: definedTypes()) { pool async throws in
      #expect(try await pool.run(#"{"task":"ping"\#(arguments)}"#).value?.text == "null")
    }
  }

  @Test("a spawned definition returns a typed value, or names what does not match")
  func spawning() async throws {
    try await TaskContext.run(types: definedTypes()) { context async throws in
      #expect(try await context.spawn(sum, Sum(terms: [4, 5])).value == 9)
      try await context.spawn(ping).value
      let unknown = await #expect(throws: TaskFailure.self) { try await context.spawn(charge, 1).value }
      #expect(unknown?.code == .unknownTask)
      let other = TaskDefinition<Sum, String>("sum", repeatable: true, summary: "has another value")
      let mismatch = await #expect(throws: TaskFailure.self) { try await context.spawn(other, Sum(terms: [])).value }
      #expect(mismatch?.message == "the value of 'sum' does not match its definition's String")
    }
  }

  @Test("the timeout applies to a child that is spawned by its definition, but not to one that is spawned by name")
  func timeout() async throws {
    let slow = TaskDefinition<Void, Int>("slow", repeatable: true, summary: "waits", timeout: .milliseconds(1))
    var types = TaskTypes()
    types.register(slow) { _, context in
      try await context.sleep(context.timeLeft < .seconds(1) ? .seconds(3600) : .milliseconds(20))
      return 1
    }
    try await TaskContext.run(types: types) { context async throws in
      let failure = await #expect(throws: TaskFailure.self) { try await context.spawn(slow).value }
      #expect(failure?.code == .timeout)
      #expect(try await context.spawn("slow", 0).value.int == 1)
    }
  }

  @Test("the timeout of a spawned definition excludes the wait for a rate limit")
  func limited() async throws {
    let fetch = TaskDefinition<String, Int>("fetch", repeatable: true, summary: "fetches", timeout: .seconds(1))
    var types = TaskTypes()
    types.register(fetch) { url, context in try await context.session().get(url).status }
    let statuses = try await TaskContext.run(types: types, limit: "2/s") { context in
      let site = try Website(context.runner.loop) { _, exchange in exchange.respond(status: 200) }
      defer { site.close() }
      return try await context.join((1...5).map { _ in context.spawn(fetch, site.url()) })
    }
    #expect(statuses == [200, 200, 200, 200, 200])
  }

  @Test("a definition that is spawned after its attempt does not run")
  func late() async throws {
    var types = TaskTypes()
    types.register(charge) { _, _ in Issue.record("the card was charged") }
    let context = try await TaskContext.run(types: types) { $0 }
    await #expect(throws: CancellationError.self) { try await context.spawn(charge, 1).value }
  }

  @Test("a non-repeatable definition charges once, whatever its failure says")
  func chargesOnce() async throws {
    let payments = Payments()
    var types = TaskTypes()
    types.register(charge) { _, _ in try payments.chargeAndFail() }
    let check = TaskDefinition<Int, Void>("check", repeatable: true, summary: "repeats")
    types.register(check) { _, _ in try payments.chargeAndFail() }
    types.register("checker", repeatable: true, summary: "spawns a check") { (amount: Int, context) -> Int in
      try await context.spawn(check, amount).value
      return 0
    }
    types.register("parent", repeatable: false, summary: "retries a child") { (amount: Int, context) -> Int in
      try await context.retry(Retry(tries: 3, delay: .zero, repeatable: false)) {
        try await context.spawn(charge, amount).value
      }
      return 0
    }
    #expect(try await payments.run(#""task":"charge""#, types) == (1, true))
    #expect(try await payments.run(#""task":"parent""#, types) == (1, true))
    #expect(try await payments.run(#""task":"check","repeatable":false"#, types) == (1, true))
    #expect(try await payments.run(#""task":"check""#, types) == (3, false))
    #expect(try await payments.run(#""task":"checker""#, types) == (3, false))
  }

  @Test("a type that is registered by name follows the rule of definitions", arguments: [false, true])
  func registeredByName(isRepeatable: Bool) async throws {
    let payments = Payments()
    var types = TaskTypes()
    types.register("charge", repeatable: isRepeatable, summary: "charges a card") { (_: Int, _) -> Int in
      try payments.chargeAndFail()
      return 0
    }
    types.register("parent", repeatable: false, summary: "retries a child") { (amount: Int, context) in
      try await context.retry(Retry(tries: 3, delay: .zero, repeatable: false)) {
        try await context.spawn("charge", amount).value
      }
    }
    #expect(try await payments.run(#""task":"charge""#, types) == (isRepeatable ? 3 : 1, !isRepeatable))
    #expect(try await payments.run(#""task":"charge","repeatable":false"#, types) == (1, true))
    #expect(try await payments.run(#""task":"parent""#, types) == (isRepeatable ? 3 : 1, true))
  }

  @Test("a repeatable function can note an effect, also from another task")
  func notedEffect() async throws {
    let payments = Payments()
    var types = TaskTypes()
    types.register("charge", repeatable: true, summary: "charges a card") { (_: Int, context) -> Int in
      await Task.detached { context.noteEffect() }.value
      try payments.chargeAndFail()
      return 0
    }
    #expect(try await payments.run(#""task":"charge""#, types) == (3, true))
  }
}
