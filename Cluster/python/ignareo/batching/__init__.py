"""How a `Cluster` sends its tasks in open batches, and settles their futures from the results."""
