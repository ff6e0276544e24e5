"""`Queue`: tasks that outlive the process which adds them, and results that any process can read."""
