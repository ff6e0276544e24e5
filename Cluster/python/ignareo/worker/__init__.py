"""A worker's process. It speaks the protocol of Cluster/docs/workers.md."""
