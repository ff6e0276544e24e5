"""`Cluster.map(resume=…)`: a directory that remembers which rows have started, and their results."""
