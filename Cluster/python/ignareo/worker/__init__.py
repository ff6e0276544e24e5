"""A worker's process. It speaks the protocol of Cluster/docs/reference/workers.md."""
