/// Creates and holds the endpoints of the coordinator's HTTP API. Each endpoint gets only the dependencies that it
/// uses.
///
/// Guarded by: the loop's thread.
struct Endpoints {
  let batches: BatchEndpoints
  let submissions: SubmissionEndpoint
  let retries: RetryEndpoints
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
    let retention = service.retention
    let keys = service.keys
    let journal = service.journal
    // `ResultKeeper` writes results to the journal. `Fencing` lets only one coordinator use the nodes at a time.
    let keeper = service.keeper
    let fencing = service.fencing
    let renderer = service.renderer
    let loop = service.loop
    let log = service.log
    let memoryBudget = RequestMemoryBudget(memory: memory)
    let quota = AdditionQuota(journal: journal, retention: retention)
    let admission = TaskAddition.Admission(
      batchQuota: service.batchQuota, memoryBudget: memoryBudget, quota: quota, secrets: service.secrets)
    let taskRenderer = TaskRenderer(dispatcher: dispatcher, keeper: keeper, leases: service.leases, loop: loop)
    let changer = BatchChanger(
      controller: service.controller, secrets: service.secrets, fencing: fencing, journal: journal, log: log)
    let chooser = RetryChooser(retries: service.retries, queues: service.queues, fencing: fencing)

    batches = BatchEndpoints(
      registry: registry, retention: retention, queues: service.queues, journal: journal,
      controller: service.controller, renderer: renderer, taskRenderer: taskRenderer, log: log)
    results = ResultEndpoints(
      dispatcher: dispatcher, retention: retention, uptime: service.uptime, keeper: keeper, fencing: fencing,
      renderer: renderer)
    submissions = SubmissionEndpoint(
      registry: registry, keys: keys, retries: service.retries, chooser: chooser, batchQuota: service.batchQuota,
      queues: service.queues, journal: journal, creator: service.creator, pools: service.pools,
      secrets: service.secrets, fencing: fencing, renderer: renderer, results: results, log: log)
    retries = RetryEndpoints(registry: registry, retries: service.retries, chooser: chooser)
    additions = AdditionEndpoint(keys: keys, journal: journal, renderer: renderer, admission: admission, log: log)
    changes = ChangeEndpoint(dispatcher: dispatcher, leases: service.leases, renderer: renderer, changer: changer)
    cancellations = CancellationEndpoint(
      dispatcher: dispatcher, keeper: keeper, renderer: renderer, taskRenderer: taskRenderer, log: log)
    code = CodeEndpoint(dispatcher: dispatcher, journal: journal, memoryBudget: memoryBudget)
    reports = ReportEndpoints(
      dispatcher: dispatcher, nodes: service.nodes, results: results, renderer: renderer, taskRenderer: taskRenderer,
      loop: loop)
    pools = PoolEndpoints(
      service.pools, retention: retention, keys: keys, journal: journal, memoryBudget: memoryBudget, quota: quota,
      log: log)
    queues = QueueEndpoints(
      queues: service.queues, registry: registry, keys: keys, batchQuota: service.batchQuota, uptime: service.uptime,
      journal: journal, dispatcher: dispatcher, keeper: keeper, fencing: fencing, changer: changer,
      admission: admission, log: log)
    let editor = ScheduleEditor(
      schedules: service.schedules, starter: service.starter, batchQuota: service.batchQuota,
      controller: service.controller, secrets: service.secrets, fencing: fencing)
    let health = ScheduleHealth(
      schedules: service.schedules, starter: service.starter, registry: registry, runs: service.runs,
      secrets: service.secrets, fencing: fencing)
    let scheduleRenderer = ScheduleRenderer(
      editor: editor, starter: service.starter, health: health, registry: registry, runs: service.runs)
    schedules = ScheduleEndpoints(
      schedules: service.schedules, editor: editor, starter: service.starter, renderer: scheduleRenderer,
      journal: journal, log: log)
    hosts = HostListing(dispatcher: dispatcher, keeper: keeper, names: service.keyNames, loop: loop)
    backups = BackupEndpoint(
      directory: directory, registry: registry, queues: service.queues, journal: journal, pools: service.pools, log: log
    )
    problems = ProblemWatch(
      queues: QueueProblems(queues: service.queues, retention: retention, quota: quota, keys: keys.additions),
      schedules: health,
      tasks: TaskProblems(
        dispatcher: dispatcher, registry: registry, queues: service.queues, keeper: keeper, secrets: service.secrets),
      limits: LimitNotices(dispatcher: dispatcher, registry: registry, keeper: keeper, keyNames: service.keyNames),
      dispatcher: dispatcher, retention: retention, journal: journal, nodes: service.nodes, log: log)
    let frame = DashboardFrame(
      dispatcher: dispatcher, registry: registry, retention: retention, queues: service.queues, journal: journal,
      keeper: keeper, fencing: fencing)
    dashboard = DashboardFeed(frame, problems, on: loop)
  }
}
