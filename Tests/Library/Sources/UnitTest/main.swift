// Runs two task types without a node, and prints what they yield.
import Ignareo

let count = TaskDefinition<Int, String>("count", repeatable: true, summary: "counts down")
let hang = TaskDefinition<Void, Void>("hang", repeatable: true, summary: "never ends", timeout: .milliseconds(10))

var tasks = TaskTypes.builtIn
tasks.register(count) { [count] number, context in
  try context.add(count, number - 1)
  return "at \(number)"
}
tasks.register(hang) { _, context in try await context.sleep(.seconds(3600)) }

let result = try await tasks.test(count, 3)
print(result.value, result.added.map { "\($0.type) \($0.arguments.text)" })
do { _ = try await tasks.test(hang) } catch let failure as TaskFailure { print(failure.code.rawValue) }
