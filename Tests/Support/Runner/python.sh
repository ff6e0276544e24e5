# shellcheck shell=bash
# The tests in Python, for Tests/run in the checkout `root`. They need only the program.
: "${root:?}" "${work:?}"

# Sets IGNAREO to the newest build, unless it is set.
use_program() {
  local program newest=
  for program in "$root"/.build{,-filter,-tests}/debug/ignareo; do
    if [[ $program -nt $newest ]]; then newest=$program; fi
  done
  export IGNAREO=${IGNAREO:-$newest}
  [[ -n $IGNAREO ]] || give_up "no program to test: run \`swift build\` first, or set IGNAREO"
}

# The plugins that come with the tests' libraries, such as Faker's, take seconds to load in each process.
run_pytest() { PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 "$root/.build/$1-tools/bin/pytest" -p no:cacheprovider "${@:2}"; }

python_checks() (
  tools=$root/.build/python-tools
  export RUFF_CACHE_DIR=$work/ruff MYPY_CACHE_DIR=$tools/mypy
  cd Cluster/python && "$tools/bin/ruff" check . && "$tools/bin/ruff" format --check . && "$tools/bin/mypy"
)

# The Python package.
python_tests() (
  if [[ -z ${IGNAREO_AFTER_QUICK:-} ]]; then python_checks || return; fi
  cd Cluster/python && run_pytest python
)

# Whole jobs, checked at the receiving server.
jobs_tests() {
  run_pytest python -q -p xdist --numprocesses=logical --maxprocesses=8 --dist=worksteal Tests/EndToEnd/Jobs
}

# Takeovers and a failing database. They wait for leases most of their time.
failover_tests() { run_pytest python -q Tests/EndToEnd/Failover; }

# What each release has stored, from recorded archives.
archives_tests() { Tests/Release/StoredData/run -q; }

# The dashboard as a reader meets it: a cluster, and a browser that looks at it.
browser_tests() {
  if ! is_there chromium-headless-shell; then
    printf 'The tests of the dashboard are left out: there is no chromium-headless-shell here.\n'
    # In CI, tests that did not run must not count as passed.
    [[ -z ${IGNAREO_STRICT:-} ]]
    return
  fi
  run_pytest browser -q Tests/EndToEnd/Browser
}
