"""`Cluster.local(processes=0)`: the node schedules the tasks, and the calling process runs them."""
