# shellcheck shell=bash
# Sourced by Tests/run. It runs the stages of a test run, and reports their times and the result of each test.

# Stages that run side by side append to the files in this directory:
#   stages    seconds and name of each stage
#   results   passed, failed or skipped, then seconds, name, and the reason for a skip
#   others    seconds and name of each test that is not in Swift
records=$(mktemp -d)
touch "$records"/{stages,results,others}
export QUARTET_TEST_TIMES=$records/others
[ -t 1 ] || export NO_COLOR=1
stage_name=
build_seconds=0
# The process of each function that runs in the background.
declare -A background=()

# Runs a command as a stage. If it fails, the script ends, and the times are still printed.
stage() {
  stage_name=$1
  stage_start=$SECONDS
  shift
  printf '\n== %s\n' "$stage_name"
  "$@"
  end_stage ''
}

# Runs a stage whose time does not count against a long part's share.
build_stage() {
  stage "$@"
  build_seconds=$((build_seconds + SECONDS - stage_start))
}

end_stage() {
  time_line $((SECONDS - stage_start)) "$stage_name$1" >> "$records/stages"
  stage_name=
}

time_line() { printf '%4d min %02d s  %s\n' $(($1 / 60)) $(($1 % 60)) "$2"; }

# Starts a function at the lowest priority, so that it gets only the processor time that the other stages leave idle.
start_background() {
  # With job control the command gets a process group, by which 'finish' can end all its processes.
  set -m
  (
    trap '[ -z "$stage_name" ] || end_stage " (did not pass)"' EXIT
    # A nice value would not do, because Swift programs that run as root reset it.
    chrt --idle --pid 0 "$BASHPID"
    "$1"
  ) < /dev/null &> "$records/$1" &
  background[$1]=$!
  set +m
}

await_background() {
  local status=0
  wait "${background[$1]}" || status=$?
  unset "background[$1]"
  cat "$records/$1"
  return $status
}

# Runs Swift tests one at a time, and records their results. The arguments select them, as those of 'swift test' do.
# This calls the test program directly, because 'swift test' locks the build directory against a second run.
run_tests() {
  local events status=0
  events=$(mktemp -p "$records")
  "${bin:?}/quartetPackageTests.xctest" --testing-library swift-testing --no-parallel \
    --event-stream-version 0 --event-stream-output-path "$events" "$@" 2>&1 | tee "$events.log" || status=$?
  jq --raw-output --slurp --from-file Tests/results.jq "$events" >> "$records/results"
  # 69 means that no test was selected. Callers check that for the run as a whole.
  [[ $status != @(0|69) ]] || return 0
  { grep -a '✘' "$events.log" || tail -n 20 "$events.log"; } | cut -c1-600 >> "$records/failures"
  return 1
}

# Runs each test target in a process of its own, as many at a time as there are processors. Within one process, parallel
# tests would queue for its few threads, and the wait would count against their deadlines.
run_targets() {
  export -f run_tests run_target
  printf '%s\n' "${@:2}" | bin=$bin records=$records xargs -P "$(nproc)" -n 1 bash -euo pipefail -c 'run_target "$@"' - "$1"
}

# Prints the output of a target in one piece, so that it does not mix with that of another.
run_target() {
  local status=0
  run_tests --filter "^$2\\." --skip "$1" &> "$records/$2" || status=$?
  flock "$records" cat "$records/$2"
  return $status
}

count_results() { grep -c "^$1" "$records/results" || true; }

print_slowest() {
  printf '\nThe 20 slowest tests. Those with seeds share the processors with the real clusters.\n'
  { grep '^passed' "$records/results" | cut -f 2,3; cat "$records/others"; } | sort -rn |
    awk -F '\t' 'NR <= 20 { printf "%7.1f s  %s\n", $1, $2 }'
}

# People and CI systems see only the end of a long output, so this repeats what did not pass.
finish() {
  local group
  for group in "${background[@]}"; do kill -- "-$group" 2> /dev/null || true; done
  [ -z "$stage_name" ] || end_stage ' (did not pass)'
  [ ! -s "$records/stages" ] || printf '\n%s\n' "$(cat "$records/stages"; time_line $SECONDS 'in all')"
  if [ -s "$records/results" ]; then
    printf '\nSwift tests: %d passed, %d failed, %d skipped\n' \
      "$(count_results passed)" "$(count_results failed)" "$(count_results skipped)"
    awk -F '\t' '$1 == "skipped" { print "  skipped " $3 ": " $4 }' "$records/results"
  fi
  [ ! -s "$records/failures" ] || printf '\nWhat failed:\n%s\n' "$(cat "$records/failures")"
  rm -rf "$records"
}
trap finish EXIT
