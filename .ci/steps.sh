# shellcheck shell=bash
# Shared by .ci/run and .ci/full: runs named steps, and reports each one's result and duration.

# Warnings are errors, and so is a test that is skipped for a missing tool.
export IGNAREO_STRICT=1
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export TMPDIR=$work
results=()

# step NAME COMMAND...
step() {
  local start=$SECONDS result=passed
  printf '\n==== %s\n' "$1"
  # The subshell keeps an `exit` in the command from ending the run.
  ("${@:2}") || result=FAILED
  results+=("$1: $result in $((SECONDS - start)) s")
}

all_passed() { [[ ${results[*]} != *FAILED* ]]; }

report() { printf '%s\n' '' "${results[@]}" "total: $SECONDS s"; }
