# shellcheck shell=bash
# Builds test targets for Tests/run, in the checkout `root`.
: "${root:?}" "${work:?}"

# For what only computes: on huge pages, this allocator saves the compiler about a tenth of its CPU time.
with_mimalloc() {
  if is_there libmimalloc-dev; then LD_PRELOAD=libmimalloc.so MIMALLOC_LARGE_OS_PAGES=1 "$@"; else "$@"; fi
}

# plan_build [MODE DIRECTORY OPTION...]: locks the checkout for builds, and sets `built` to the directory of their
# products. Package.swift describes the modes.
plan_build() {
  if (($# == 0)); then set -- whole .build-tests -debug-info-format none; fi
  if [[ -z ${build_lock:-} ]]; then exec {build_lock}< Package.swift; fi
  flock --nonblock "$build_lock" || give_up "another Tests/run is building in this checkout: wait for it, or stop it"
  build_mode=$1 build_options=(--scratch-path "${@:2}") build_temporary=$root/$2/tmp built=$root/$2/debug
  mkdir -p "$build_temporary"
  cp -p Tests/Support/Standins/XCTMain.swift Tests
}

# build_tests NAME TARGET...: builds these targets. Their tests and the programs beside them are kept as NAME, because
# the next build links them again while they run.
build_tests() {
  # SwiftPM compiles the manifest and plans the build again whenever the environment changes. The index would take a
  # third of the time.
  TMPDIR=$build_temporary IGNAREO_TEST_BUILD=$build_mode IGNAREO_TARGETS="${*:2}" \
    with_mimalloc swift build --build-tests --disable-index-store "${build_options[@]}" || return
  mkdir "$work/$1"
  find "$built/" -maxdepth 1 -type f -executable -exec cp --target-directory="$work/$1" {} +
}

# run_tests NAME OPTION...
run_tests() { "$work/$1/IgnareoPackageTests.xctest" --testing-library swift-testing "${@:2}"; }

# Removes what exists only during a build: see Tests/Support/Standins/XCTMain.swift.
end_build() {
  # Without the lock, the files are those of another run.
  if [[ -z ${build_lock:-} ]] || ! flock --nonblock "$build_lock"; then return 0; fi
  rm -rf "$root/Tests/XCTMain.swift" "${build_temporary:-}"
  flock --unlock "$build_lock"
}
