/// Creates and holds the endpoints of the coordinator's HTTP API. Each endpoint gets only the dependencies that it
/// uses.
///
/// Guarded by: the loop's thread.
struct Endpoints {
  let batches: BatchEndpoints
  let submissions: SubmissionEndpoint
  let additions: AdditionEndpoint
  let changes: ChangeEndpoint
  let cancellations: CancellationEndpoint
  let code: CodeEndpoint
  let results: ResultEndpoints
  let reports: ReportEndpoints
  let pools: PoolEndpoints
  let queues: QueueEndpoints
  let schedules: ScheduleEndpoints
  let hosts: HostListing
  let backups: BackupEndpoint
  let problems: ProblemWatch
  let dashboard: DashboardFeed

  /// - Parameters:
  ///   - memory: the coordinator's memory budget in bytes, which limits the request bodies that it buffers.
  ///   - directory: the journal's data directory, for backups. Nil for a journal in memory.
  init(of service: CoordinatorService, memory: Int, directory: JournalDirectory?) {
    let dispatcher = service.dispatcher
    let registry = service.registry
    let journal = service.journal
    // `ResultKeeper` writes results to the journal. `Fencing` lets only one coordinator use the nodes at a time.
    let keeper = service.keeper
    let fencing = service.fencing
    let renderer = service.renderer
    let loop = service.loop
    let log = service.log
    let memoryBudget = RequestMemoryBudget(memory: memory)
    let quota = AdditionQuota(journal: journal, retention: registry.retentionPolicy)
    let admission = TaskAddition.Admission(
      registry: registry, memoryBudget: memoryBudget, quota: quota, secrets: service.secrets)
    let taskRenderer = TaskRenderer(dispatcher: dispatcher, keeper: keeper, leases: service.leases, loop: loop)
    let changer = BatchChanger(
      controller: service.controller, secrets: service.secrets, fencing: fencing, journal: journal, log: log)

    batches = BatchEndpoints(
      registry: registry, journal: journal, controller: service.controller, renderer: renderer,
      taskRenderer: taskRenderer, log: log)
    results = ResultEndpoints(
      dispatcher: dispatcher, registry: registry, keeper: keeper, fencing: fencing, renderer: renderer)
    submissions = SubmissionEndpoint(
      registry: registry, journal: journal, creator: service.creator, pools: service.pools, secrets: service.secrets,
      fencing: fencing, renderer: renderer, results: results, log: log)
    additions = AdditionEndpoint(
      registry: registry, journal: journal, renderer: renderer, admission: admission, log: log)
    changes = ChangeEndpoint(dispatcher: dispatcher, leases: service.leases, renderer: renderer, changer: changer)
    cancellations = CancellationEndpoint(
      dispatcher: dispatcher, keeper: keeper, renderer: renderer, taskRenderer: taskRenderer, log: log)
    code = CodeEndpoint(dispatcher: dispatcher, journal: journal, memoryBudget: memoryBudget)
    reports = ReportEndpoints(
      dispatcher: dispatcher, nodes: service.nodes, results: results, renderer: renderer, taskRenderer: taskRenderer,
      loop: loop)
    pools = PoolEndpoints(
      service.pools, registry: registry, journal: journal, memoryBudget: memoryBudget, quota: quota, log: log)
    queues = QueueEndpoints(
      queues: service.queues, registry: registry, journal: journal, dispatcher: dispatcher, keeper: keeper,
      fencing: fencing,
      changer: changer, admission: admission, log: log)
    let editor = ScheduleEditor(
      schedules: service.schedules, starter: service.starter, registry: registry, controller: service.controller,
      secrets: service.secrets, fencing: fencing)
    let health = ScheduleHealth(
      schedules: service.schedules, starter: service.starter, registry: registry, secrets: service.secrets,
      fencing: fencing)
    schedules = ScheduleEndpoints(
      schedules: service.schedules, editor: editor, starter: service.starter, health: health, registry: registry,
      log: log)
    hosts = HostListing(dispatcher: dispatcher, keeper: keeper, names: service.keyNames, loop: loop)
    backups = BackupEndpoint(directory: directory, registry: registry, journal: journal, pools: service.pools, log: log)
    problems = ProblemWatch(
      queues: QueueProblems(queues: service.queues, registry: registry, quota: quota), schedules: health,
      tasks: TaskProblems(dispatcher: dispatcher, registry: registry, keeper: keeper, secrets: service.secrets),
      limits: LimitNotices(dispatcher: dispatcher, registry: registry, keeper: keeper, keyNames: service.keyNames),
      dispatcher: dispatcher, registry: registry, nodes: service.nodes, log: log)
    dashboard = DashboardFeed(
      DashboardFrame(dispatcher: dispatcher, registry: registry, keeper: keeper, fencing: fencing), problems, on: loop)
  }
}
