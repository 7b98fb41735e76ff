# shellcheck shell=bash disable=SC2034,SC2154
# Sourced by 'Tests/run --long', whose variables it shares. It has the commands of Tests/long-parts.sh.

# The commit of the last release, which the upgrade tests start from.
last_release=9c3b34c

# Builds the last release's program, and sets 'release_folder' to the directory of its sources.
build_release() {
  release_folder=.build/released-$last_release
  mkdir -p "$release_folder"
  [ -e "$release_folder/Package.swift" ] || git archive "$last_release" | tar -x -C "$release_folder"
  swift_build --package-path "$release_folder" --product quartet
  export QUARTET_RELEASED=$PWD/$release_folder/.build/debug/quartet
}

# The tests come from the test build, and the programs that they start come from the package's.
build_for_clusters() {
  build_stage build build_tests
  build_stage 'build of the package' build_package quartet-bench quartet-drill quartet-prescriber
  export QUARTET_BINARY=$quartet
}

run_clusters() {
  build_for_clusters
  stage tests run_selected "$@"
}

run_upgrades() {
  build_for_clusters
  build_stage 'build of the last release' build_release
  stage tests run_selected FromRelease
}

# Gives the seeded tests that the arguments name, as 'PATTERN MINIMUM', equal parts of the time that is left.
draw_seeds() {
  local entry status=0 left=$#
  for entry in "$@"; do
    draw_for_test "${entry% *}" "${entry##* }" $(((share_minutes * 60 + build_seconds - SECONDS) / left--)) || status=1
  done
  return $status
}

# Runs a test with batches of fresh seeds: the minimum, and then as many as fit into the given seconds.
draw_for_test() {
  local name=$1 minimum=$2 seconds=$3 batch=$2 begun=$SECONDS first=$SRANDOM count=0 seeds spent passed
  while [ "$batch" -ge "$minimum" ]; do
    seeds=$((first + count))..$((first + count + batch - 1))
    passed=$(count_results passed)
    QUARTET_SEEDS=$seeds run_tests --filter "$name" || {
      echo "To repeat it: QUARTET_SEEDS=$seeds Tests/run --filter '$name'" | tee -a "$records/failures"
      return 1
    }
    [ "$(count_results passed)" != "$passed" ] || { echo "$name did not run" | tee -a "$records/failures"; return 1; }
    count=$((count + batch)) spent=$((SECONDS - begun)) fresh_seeds=$((fresh_seeds + batch))
    batch=$(((seconds - spent) * count / (spent + 1)))
    # A few seeds say little about the speed of the others.
    [ $batch -le $((4 * count)) ] || batch=$((4 * count))
  done
  echo "$name: $count fresh seeds from $first in $spent s"
}

run_seeds() {
  # One test checks the validation of NHS numbers against a Python package.
  python3 -c 'import ensurepip' 2>/dev/null || install_prerequisites python3-venv
  run_matching 'SmokeTests|DiskTests|OracleTests'
  stage 'fresh seeds' draw_seeds "${seeded_systems[@]}"
}

run_damage() {
  run_matching '^StorageTests\.'
  stage 'fresh seeds' draw_seeds "${seeded_storage[@]}" "${seeded_restores[@]}"
}

# Builds a product from a copy of the sources with a patch of Tests/Mistakes applied, and sets 'bin' to its directory.
build_with_mistakes() {
  local copy=.build/planted-$1
  install_prerequisites "${test_tools[@]}"
  mkdir -p "$copy"
  find "$copy" -mindepth 1 -maxdepth 1 ! -name .build -exec rm -rf {} +
  git ls-files -z --cached --others --exclude-standard | tar --null --ignore-failed-read -T - -cf - | tar -xf - -C "$copy"
  patch -d "$copy" -p1 --silent < "Tests/Mistakes/$1.patch"
  swift_build --package-path "$copy" --product "$2" "${build_options[@]}"
  bin=$(swift_build --package-path "$copy" "${build_options[@]}" --show-bin-path)
}

# seeds.txt lists the seed that finds each mistake. If a change to the simulator invalidates one, the first 200 are tried.
run_mistakes() {
  local list=.build/planted-mistakes/Tests/Mistakes/seeds.txt
  QUARTET_BUILD='test' build_stage build build_with_mistakes mistakes quartet-drill
  stage mistakes "$bin/quartet-drill" simulate --find-defects $list
  cmp -s $list Tests/Mistakes/seeds.txt ||
    echo "Some mistakes are found by other seeds now. To keep them: cp $list Tests/Mistakes/seeds.txt"
}

# contract.patch holds all mistakes, and CONTRACT_MISTAKE switches one on.
find_contract_mistakes() {
  local mistake found status=0
  while read -r mistake; do
    found=$(CONTRACT_MISTAKE=$mistake QUARTET_SEEDS=1..200 "$bin/quartetPackageTests.xctest" < /dev/null \
      --testing-library swift-testing --filter ContractTests --skip failedReads 2>&1 |
      grep -a -m 1 -o 'seed [0-9]*: [^:]*') || true
    echo "$mistake: ${found:-NOT FOUND}"
    [ -n "$found" ] || status=1
  done < <(grep -o 'isPlanted("[a-z-]*")' Tests/Mistakes/contract.patch | cut -d '"' -f 2 | sort -u)
  return $status
}

run_contract() {
  # The optimiser pays for itself, because a rare mistake needs many shifts.
  export QUARTET_BUILD=full QUARTET_TEST_TARGETS=EncountersTests
  build_stage build build_with_mistakes contract quartetPackageTests
  stage mistakes find_contract_mistakes
  stage 'fresh seeds' draw_seeds "${seeded_contract[@]}"
}

# Real nodes need their share of the processors, even in a part that Tests/long runs at the lowest priority.
at_normal_priority() (
  chrt --other --pid 0 "$BASHPID"
  "$@"
)

# Runs the tests of corruption with another version of SQLite than the system's.
run_on_sqlite() {
  local folder=$PWD/.build/sqlite-$1
  if [ ! -e "$folder/libsqlite3.so.0" ]; then
    command -v micromamba >/dev/null ||
      { echo "Tests/run: put libsqlite3.so.0 of SQLite $1 into $folder, or 'micromamba' on the PATH" >&2; return 69; }
    micromamba create -q -y -p "$folder/package" -c conda-forge "libsqlite=$1"
    # The package's other libraries must not replace the system's.
    cp "$folder/package/lib/libsqlite3.so.0" "$folder"
  fi
  build_stage build build_tests
  # The shell sqlite3 refuses to run with another version of the library than its own.
  mkdir -p "$folder/bin"
  printf '#!/bin/sh\nexec env -u LD_LIBRARY_PATH %s "$@"\n' "$(command -v sqlite3)" > "$folder/bin/sqlite3"
  chmod +x "$folder/bin/sqlite3"
  export LD_LIBRARY_PATH=$folder PATH=$folder/bin:$PATH
  [[ $(ldd "$QUARTET_BINARY") == *"$folder/libsqlite3"* ]] || { echo "Tests/run: SQLite $1 is not loaded" >&2; return 70; }
  stage tests run_selected '^SQLiteTests\.|^StorageTests\.'
  stage 'real clusters' at_normal_priority run_selected ClusterScenarios/Damage/
  stage 'fresh seeds' draw_seeds "${seeded_storage[@]}"
}

# Runs test targets in a debug build with AddressSanitizer.
run_sanitized() {
  export QUARTET_TEST_TARGETS=$*
  unset QUARTET_LONG
  # Swift's runtime never frees its tables, which would count as leaks.
  export ASAN_OPTIONS=detect_leaks=0
  install_prerequisites "${test_tools[@]}"
  build_stage build swift_build --product quartetPackageTests --sanitize address --scratch-path .build/sanitized
  bin=.build/sanitized/debug
  # The sanitizer reserves more address space than the test of reservations allows.
  stage tests run_targets FuzzTests/reservations "$@"
}

run_harness() {
  build_stage 'build of the package' build_package quartet-bench quartet-drill
  stage "$long" "Tests/EndToEnd/$1/run" "$quartet" "${@:2}"
}

run_systemd() {
  build_stage 'build of the last release' build_release
  run_harness Systemd "$release_folder"
}

# Saves the figures of the table of Tests/long.
report_usage() {
  local minutes=$(((SECONDS - build_seconds + 59) / 60))
  mkdir -p .build/long
  echo "$minutes $fresh_seeds" > ".build/long/$1.usage"
  printf '\n%s: %d of its %d minutes without builds, and %d fresh seeds\n' "$1" $minutes "$share_minutes" "$fresh_seeds"
}

run_long() {
  local command=() chosen=$1
  export QUARTET_LONG_FACTOR=${QUARTET_LONG_FACTOR:-1}
  [[ $QUARTET_LONG_FACTOR =~ ^[1-9][0-9]*$ ]] || refuse "QUARTET_LONG_FACTOR must be a whole number above 0"
  # shellcheck disable=SC2317
  part() { [ "$1" != "$chosen" ] || { share_minutes=$(($3 * QUARTET_LONG_FACTOR)) command=("${@:5}"); }; }
  . Tests/long-parts.sh
  [ ${#command[@]} -gt 0 ] || refuse "there is no part '$chosen'"
  export QUARTET_LONG=1
  unset QUARTET_SEEDS
  fresh_seeds=0
  trap 'report_usage "$long"; finish' EXIT
  "${command[@]}"
}
