internal import Loop
internal import Role

/// Carries a request for a drain to a node that may not exist yet, because another thread is still starting it.
final class DrainRequest: Sendable {
  private let state = Lock<(isMade: Bool, lifecycle: RoleLifecycle?)>((false, nil))

  /// Drains the node now, or as soon as `attach` is called.
  func make() {
    state.withLock { state in
      state.isMade = true
      state.lifecycle?.requestDrain()
    }
  }

  func attach(to lifecycle: RoleLifecycle) {
    state.withLock { state in
      state.lifecycle = lifecycle
      if state.isMade { lifecycle.requestDrain() }
    }
  }
}
