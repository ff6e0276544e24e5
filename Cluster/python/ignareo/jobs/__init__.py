"""`fetch` and `crawl`. The program runs the job; these modules start it and read its events.

They import nothing of the `Cluster` client.
"""
