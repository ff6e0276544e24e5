# shellcheck shell=bash
# Installs the software that tests need, for Tests/run in the checkout `root`.
: "${root:?}"

# Workers are in Python, `openssl` is a TLS server, and schedules need time zones.
need_basics() {
  local packages=(libcurl4-openssl-dev libssl-dev python3 openssl tzdata)
  need_swift
  # Only root can run the tests that use `ip`, and nobody should need root just for a faster allocator.
  if ((EUID == 0)); then packages+=(iproute2 libmimalloc-dev); fi
  need "${packages[@]}"
}

# nginx answers the HTTP client's tests; real memberlist peers, one built with Go, meet our members; a foreign
# WebSocket client and a reader of metrics are Python; `ip`, `nft` and WireGuard make networks that tests break;
# the journal is tested on real PostgreSQL, also through a connection pooler; Prometheus scrapes a secured cluster.
need_servers() {
  need nginx-light golang-go golang-github-hashicorp-memberlist-dev serf python3 python3-websockets \
    python3-prometheus-client iproute2 nftables wireguard-tools wireguard-go curl postgresql pgbouncer \
    prometheus openssl jq rsync
}

python_tools() { need_python_tools python Cluster/python/tests/requirements.txt; }

# Without Chromium, the other tests still run.
try_browser() (need chromium-headless-shell chromium-driver)

browser_tools() {
  if try_browser; then need_python_tools browser Tests/EndToEnd/Browser/requirements.txt; fi
}

# sudo cannot ask for a password from a part in the background.
install_what_needs_sudo() {
  if ((EUID == 0)); then return; fi
  need_servers
  python3 -c 'import ensurepip' 2> /dev/null || need python3-venv
  try_browser || true
}

# For InteropTests, whose PeerProgram then builds the peer without competing with its own tests.
fill_go_cache() {
  if [[ -n ${IGNAREO_MEMBERLIST_PEER:-} ]]; then return; fi
  GO111MODULE=off GOPATH=/usr/share/gocode GOFLAGS='' GOCACHE=$root/.build/interop/go-cache \
    go build -o /dev/null Tests/EndToEnd/Interop/memberlist-peer/peer.go
}

install_servers() { (need_servers) && fill_go_cache; }

# Continues after a failure, so that the tests that do not need the missing tool still run.
install_libraries() {
  local failed=0
  browser_tools || failed=1
  python_tools || failed=1
  return "$failed"
}
