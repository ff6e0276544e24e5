/// `ignareo crawl`, which runs a job that follows links.
extension Command {
  static let crawl = Command(
    "crawl", "URL...|FILE|DIR", "crawls sites, with one result for each URL; repeat the command to resume it",
    examples: [
      "ignareo crawl https://docs.example/ --extract 'title=h1::text' -o pages.csv",
      "ignareo crawl https://shop.example/ --follow a.next --each li --extract name=h3 -o items.csv",
      "ignareo crawl https://docs.example/ --markdown --save docs/ -o pages.csv",
      "ignareo crawl https://docs.example/ --check-links --report dead.csv",
      "ignareo crawl public/ --check-links --public-url https://docs.example/ --internal-only",
      "ignareo crawl https://docs.example/guide/ --within /guide/ --save site/ -o saved.csv",
      "ignareo crawl https://docs.example/ --cache cache/ -o changes.csv",
      "ignareo crawl domains.csv --max-pages-per-site 10 --extract 'title=title' -o pages.csv",
    ],
    details: """
      It is `ignareo run`, following links: the same defaults, output files and state, with or without a cluster.
      Each result has id (the URL), value.status, meta.depth and meta.referrer. A redirect is a result of its own.
      URLs share one scope. FILE is a list of URLs or a table, as for `ignareo run`, and each row is a site with its \
      own scope and cookies; meta.site names the row, and --keep-columns adds its cells. \
      A site that is dead, forbidden or moved gets one failed result.
      It obeys robots.txt, Crawl-delay and nofollow, and avoids calendars and other traps; the summary counts the \
      skipped URLs by reason, and --skipped lists them. The scope follows a start URL that redirects to https or www.
      Headers and credentials go only to the origins of the start URLs, and from http to https on their hosts.
      Exit status: 0 every result is ok, 1 one failed or the crawl was stopped, 130 interrupted. A link that gets 404 \
      or 410 is ok, unless you pass --arg 'expect_status=<400'.
      With --check-links, a dead link gives 1, and one that could not be checked only warns. The findings replace the \
      results unless you ask for those, and --report FILE then remembers the crawl as --output would.
      DIR needs --check-links, and is checked as a static host would serve it. A check of DIR or with --public-url \
      runs on this machine, and never resumes.
      \(FailConditions.details)
      """,
    flags: CrawlFlags.flags, groupsFlags: true
  ) { try CrawlFlags.plan($0).perform($0) }
}
