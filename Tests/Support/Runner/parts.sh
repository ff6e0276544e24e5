# shellcheck shell=bash
# Runs the parts of Tests/run side by side, each with its own log in the directory `work`.
: "${work:?}"

# Each running part is a process group; this maps its name to the leader.
declare -A parts=()

# part NAME COMMAND...: starts it beside the others.
part() {
  : > "$work/$1.log"
  # A group of its own, which can be ended as a whole, and which does not ignore Ctrl-C as a script's jobs do.
  set -m
  (
    TIMEFORMAT="$1: %0R s; CPU time %0U s user, %0S s system"
    set +e
    time "${@:2}"
  ) > "$work/$1.log" 2>&1 < /dev/null &
  set +m
  parts[$1]=$!
}

# show NAME...: follows the log of each of these parts to its end.
show() {
  local name
  for name in "$@"; do
    printf '\n== %s\n' "$name"
    tail --pid="${parts[$name]}" --sleep-interval=0.2 --lines=+1 --follow "$work/$name.log"
    wait "${parts[$name]}" || printf 'FAILED part %s\n' "$name" >> "$work/$name.log"
    unset "parts[$name]"
  done
}

wait_for_one_of() {
  local name
  while sleep 1; do
    for name in "$@"; do kill -0 "${parts[$name]}" 2> /dev/null || return 0; done
  done
}

# at_idle COMMAND...: from here on, the calling part gets only the CPU time that the others leave over.
at_idle() { chrt --idle --pid 0 "$BASHPID" && "$@"; }

# As Ctrl-C does: then Python ends the clusters that it has started.
interrupt_parts() {
  local leader
  for leader in "${parts[@]}"; do kill -INT -- "-$leader" 2> /dev/null || true; done
}

# Repeats what failed and what was skipped, and counts the tests. Fails if a part failed, or no test ran.
summarize_parts() {
  local count
  printf '\n'
  grep -hE '^(✘|FAILED |ERROR |➜ .* skipped)' "$work"/*.log | sort -u || true
  grep -hE 'Test run with [1-9][0-9]* tests?' "$work"/*.log || true
  count=$(sed -nE 's/.*Test run with ([0-9]+) tests?.*/\1/p' "$work"/*.log | awk '{ sum += $1 } END { print sum + 0 }')
  ((count > 0)) || give_up 'no tests were run'
  printf 'Swift tests: %d\n' "$count"
  ! grep -q '^FAILED part ' "$work"/*.log
}
