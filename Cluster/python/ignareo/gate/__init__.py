"""`ignareo.Session`, whose requests pass a host gate: that of the node, or of a local program."""
