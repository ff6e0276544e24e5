internal import Flags
internal import Gossip
internal import Loop
internal import Messages
internal import Role

/// The entry point of a node process. It starts a `NodeService` and joins the cluster.
package enum NodeRole {
  /// Runs on the calling thread until the node has drained.
  ///
  /// - Parameter started: called once, when the node is ready.
  /// - Returns: the exit status: 0 after a drain, 2 for a usage error, 1 when the node could not start.
  package static func run(
    _ configuration: NodeConfiguration, _ types: TaskTypes, started: @escaping @Sendable (Node) -> Void = { _ in }
  ) -> Int32 {
    run(configuration, types, drainRequest: DrainRequest(), started: started)
  }

  private static func run(
    _ configuration: NodeConfiguration, _ types: TaskTypes, drainRequest: DrainRequest,
    started: @escaping @Sendable (Node) -> Void
  ) -> Int32 {
    RoleLifecycle.run(configuration.cluster, role: .node) { lifecycle in
      drainRequest.attach(to: lifecycle)
      var types = types
      do throws(LoopError) { try types.addTypes(of: configuration) } catch { throw StartError("--python: \(error)") }
      let service = NodeService(
        loops: try loops(configuration.loops, first: lifecycle.loop), capacity: configuration.capacity, types: types,
        connectionsPerHost: configuration.connectionsPerHost, memory: configuration.cluster.memory,
        grace: configuration.cluster.grace, targets: lifecycle.targetGuard, stores: configuration.stores,
        log: lifecycle.log
      )
      service.pool.tags = configuration.tags
      let resources = ResourceMonitor(stores: configuration.stores.directories)
      let http: SocketAddress
      let membership: Membership
      do {
        http = try await lifecycle.listen { address throws(LoopError) in
          try service.listen(address, names: configuration.cluster.hostNames, securedBy: lifecycle.credentials)
        }
        membership = try await lifecycle.join(http: http, tags: configuration.tags)
      } catch {
        guard Task.isCancelled else { throw error }
        // A drain has interrupted the start. A program that embeds the node keeps running, so the port, threads and
        // workers must be released. That takes a task that is not cancelled.
        await lifecycle.loop.spawn { await service.close() }.value
        throw error
      }
      service.isExposedUnauthenticated = lifecycle.isExposedUnauthenticated
      serve(service, membership, resources, lifecycle)
      started(Node(name: membership.name, httpAddress: http.description, lifecycle: lifecycle))
      let policy = NodeDrain.Policy(drainTimeout: configuration.cluster.drainTimeout)
      return RoleLifecycle.Running(
        membership: membership, http: http, drain: { await service.drain(policy) }, close: { await service.close() },
        boundsOwnDrain: true, lostDirectTasks: { service.pool.lostDirectTasks })
    }
  }

  /// Parses the command-line arguments, runs the node, and returns the exit status.
  static func run(
    arguments: [String], _ types: TaskTypes, drainRequest: DrainRequest = DrainRequest(),
    started: @escaping @Sendable (Node) -> Void
  ) -> Int32 {
    do throws(UsageError) {
      let configuration = try NodeConfiguration.parse(arguments, types: types)
      return run(configuration, types, drainRequest: drainRequest, started: started)
    } catch {
      RoleLifecycle.printError(error.text, as: .node)
      return UsageError.exitStatus
    }
  }

  /// Returns the `--help` text of a user's own program that runs a node with custom task types.
  static func help(program: String, _ types: TaskTypes) -> String {
    let page = """
      \(program) [flags]

      Runs a node with the task types \(types.names.joined(separator: ", ")).

      Flags:
      \(AnyFlag.table(NodeConfiguration.declarations))
      Every flag can also be set from the environment: --join from IGNAREO_JOIN.
      Prints one line on standard output when it is ready: {"event":"ready","role":"node","name":…,"http":…}
      SIGTERM or SIGINT: stops accepting tasks, drains, leaves the cluster. A second signal exits immediately.

      """
    return HelpTable.wrappingLongLines(page, to: HelpTable.maxHelpWidth)
  }

  /// Returns `count` event loops: `first`, and newly started loops for the remainder.
  static func loops(_ count: Int, first: EventLoop) throws(StartError) -> [EventLoop] {
    var loops = [first]
    do throws(LoopError) {
      for index in 1..<max(1, count) { loops.append(try EventLoop.start(name: "loop-\(index)")) }
    } catch {
      throw StartError("cannot start loop \(loops.count) of \(count): \(error); lower --loops to use fewer threads")
    }
    return loops
  }

  private static func serve(
    _ service: NodeService, _ membership: Membership, _ resources: ResourceMonitor, _ lifecycle: RoleLifecycle
  ) {
    let status = { service.status(name: membership.name, version: Release.version, resources: resources.latest) }
    service.onSlownessChange = { isSlow in membership.updateMeta { $0.isSlow = isSlow } }
    service.api.shards.watch.hasExited = { await ExitProbe(membership).hasExited($0) }
    service.api.shards.stallGuard = StallGuard(grace: lifecycle.options.grace, pool: service.pool)
    service.taskDrain.hasCoordinator = {
      membership.members.contains { $0.meta.role == .coordinator && $0.isAlive && !$0.meta.isStandby }
    }
    let loadPoller = LoadPoller(
      membership: membership, client: service.client, requestBuilder: lifecycle.credentials.requestBuilder,
      mode: .onDemand)
    let nodes = NodesEndpoint(membership: membership, poller: loadPoller, ownStatus: status)
    let keys = KeysEndpoint(membership: membership)
    service.serve(
      NodeAPI.ProcessHooks(
        status: status,
        metrics: { metrics in
          service.write(into: &metrics)
          resources.write(into: &metrics)
          membership.write(into: &metrics)
        },
        nodes: { nodes.respond(to: $0) }, node: { nodes.respond(to: $0, name: $1) },
        nodeDrain: {
          nodes.drain($0, name: $1, service.client, lifecycle.credentials.requestBuilder) { lifecycle.requestDrain() }
        },
        keys: { keys.respond(to: $0) }, unreadyReason: { membership.nameConflict },
        drain: { lifecycle.requestDrain() }))
  }
}
