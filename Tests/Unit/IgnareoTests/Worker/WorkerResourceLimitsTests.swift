import JSON
import Testing

@testable import Ignareo

@Suite("Resource limits of a worker process", .timeLimit(.minutes(2))) struct WorkerResourceLimitsTests {
  @Test(
    "a process that exceeds its memory limit (children included) or CPU limit is killed, and the error names the flag",
    arguments: [("memory", "--worker-memory"), ("time", "--worker-cpu")])
  func excess(kind: String, flag: String) async throws {
    let greedy = """
      import subprocess
      for task in tasks():
          if task['args'] == 'memory':
              subprocess.run([sys.executable, '-c', 'import time; x = b"x" * (200 << 20); time.sleep(600)'])
          while task['args'] == 'time': pass
          answer(task, value=1)
      """
    let change: (inout WorkerSpecification) -> Void = { worker in
      // On a slow machine, filling the memory takes more CPU time than the other case allows.
      worker.resourceLimits.memoryBytes = 100 << 20
      worker.resourceLimits.cpuTime = .seconds(kind == "time" ? 0.3 : 60)
      worker.resourceLimits.checkInterval = .milliseconds(50)
    }
    try await withWorker(greedy, change: change) { bench async throws in
      let failure = try #require(try await bench.run("\"\(kind)\"").failure)
      #expect(failure.code == .workerCrashed && failure.message.contains(flag), "\(failure.message)")
      #expect(try await bench.run("1").value?.int == 1)
    }
  }

  @Test("a process gets only the allowed environment variables and the configured open file limit")
  func environmentAndFileLimit() async throws {
    let program = """
      import resource
      for task in tasks():
          answer(task, value=[sorted(os.environ), resource.getrlimit(resource.RLIMIT_NOFILE)[0]])
      """
    let change: (inout WorkerSpecification) -> Void = { worker in
      worker.resourceLimits.environment = ["HOME"]
      worker.resourceLimits.openFiles = 64
    }
    try await withWorker(program, change: change) { bench async throws in
      let value = try #require(try await bench.run("1").value)
      let names = Set(value.elements?[0].elements?.compactMap(\.string) ?? [])
      #expect(
        names.isSubset(of: [
          "HOME", "IGNAREO_WORKER", "IGNAREO_WORKER_NUMBER", "IGNAREO_WORKER_CAN_ADD", "IGNAREO_NODE_PROCESS", "PWD",
          "IGNAREO_WORKER_PROTOCOL", "IGNAREO_WORKER_PERMITS", "LC_CTYPE", "SHLVL", "_", "OLDPWD",
        ]), "\(names)")
      #expect(names.contains("IGNAREO_WORKER") && !names.contains("PATH") && value.elements?[1].int == 64)
    }
  }
}
