# Sourced by cluster/rehearse: its directory, its processes and its timeline.

nations=(england scotland wales northern-ireland)
failed_checks=0
servers=()
# The limit of every wait, in seconds. It only detects hangs, so it is far longer than a slow machine needs.
hang_limit=180

quartet() { "$quartet" "$@"; }

give_up() {
  echo "cluster/rehearse: $1" >&2
  exit 70
}

# Repeats a command until it succeeds. The first argument says what the rehearsal is waiting for.
await() {
  local deadline=$((SECONDS + hang_limit))
  until "${@:2}"; do
    ((SECONDS < deadline)) || give_up "waited in vain until $1; --keep keeps the logs of the nodes"
    sleep 0.2
  done
}

# Changes to a new temporary directory, and points all quartet commands at the cluster in it.
open_stage() {
  local free_megabytes
  free_megabytes=$(df -Pm "$temporary" | awk 'NR == 2 { print $4 }') || give_up "set TMPDIR to a directory that exists"
  ((free_megabytes >= 2000)) || give_up "$temporary has less than 2 GB free; set TMPDIR to another directory"
  work=$(mktemp -d "$temporary/quartet-rehearsal.XXXXXX") || give_up "set TMPDIR to a directory that you may write"
  trap close_stage EXIT
  trap 'exit 130' INT TERM HUP PIPE
  cd "$work"
  unset QUARTET_TLS_CERTIFICATE QUARTET_TLS_KEY QUARTET_TLS_ROOT
  export QUARTET_CLUSTER=$work/nodes/cluster.json
  export QUARTET_INDEX_KEYS=$work/index-keys.json
  export LC_ALL=C
  began=$(milliseconds)
}

close_stage() {
  # A second Ctrl-C must not leave the nodes running.
  trap '' INT TERM HUP PIPE
  trap - ERR
  set +e
  local group
  for group in $(jobs -pr | tac); do end_group "$group"; done
  cd /
  if [ -n "$keep" ]; then
    echo "The files are kept in $work" >&2
  else
    rm -rf "$work"
  fi
}

# Starts a command in a process group of its own, so that it can be ended with all its children.
in_background() {
  set -m
  "$@" < /dev/null &
  set +m
}

end_group() {
  { kill -TERM -- "-$1" && wait "$1"; } 2> /dev/null || true
}

is_running() { kill -0 "$1" 2> /dev/null; }

random_key() { od -An -v -tx1 -N32 /dev/urandom | tr -d ' \n'; }

make_index_keys() {
  local name members=()
  for name in "${nations[@]}" demographics; do
    members+=("\"$name\": \"$(random_key)\"")
  done
  members+=("\"data\": [\"$(random_key)\"]")
  (IFS=,; umask 077; echo "{${members[*]}}" > index-keys.json)
}

# Starts the cluster and waits until it is ready. With --encounters, 'quartet dev' prints its summary only after it has
# loaded them all.
start_cluster() {
  show quartet dev "$@"
  # Run the binary, not the wrapper function, so that 'wait' lasts until it has stopped its nodes.
  in_background "$quartet" dev "$@" > dev.page 2> dev.log
  until [ -s dev.page ]; do
    is_running $! || give_up "the cluster did not start: $(tail -n 5 dev.log)"
    sleep 0.2
  done
}

# start_server ADDRESS OPTION...: starts a FHIR server, which logs to ADDRESS.log.
start_server() {
  local words=(serve --tls-certificate pki/a/fhir/service.pem --listen "$@")
  show quartet "${words[@]}"
  in_background "$quartet" "${words[@]}" > "$1.log" 2>&1
  servers+=($!)
  await "the FHIR server is ready" curl --silent --fail --output /dev/null "http://$1/readyz"
}

stop_servers() {
  local server
  for server in "${servers[@]}"; do end_group "$server"; done
}

# may_read URL TOKEN
may_read() { curl --silent --fail --output /dev/null --oauth2-bearer "$2" "http://$1"; }

milliseconds() { echo $((${EPOCHREALTIME//[!0-9]/} / 1000)); }

# Formats a timestamp in milliseconds as minutes and seconds since the rehearsal began.
clock() {
  local seconds=$((($1 - began) / 1000))
  printf '%d:%02d' $((seconds / 60)) $((seconds % 60))
}

# Prints the timestamped heading of the rehearsal's next step.
act() {
  print_desks
  admit_calls
  printf '\n%s  %s\n' "$(clock "$(milliseconds)")" "$1"
}

say() { echo "      $*"; }

show() { say "\$ $*"; }

# Prints a command, runs it, and prints the first $lines lines of its output. Exit codes 0 and $accept are successes. If
# the cluster is not ready, the command is retried, as an administrator would do.
run() {
  local attempt deadline=$((SECONDS + hang_limit))
  show "$@"
  for ((attempt = 1; ; attempt++)); do
    status=0
    "$@" < /dev/null > output 2>&1 || status=$?
    { echo "\$ $*"; cat output; } >> commands.log
    if ((status == 0 || status == ${accept:-0})); then
      print_start_of "${lines:-8}" < output
      return
    fi
    # Retry only failures that may be temporary. See 'quartet help exit-codes'.
    [[ $status =~ ^(2|3|4|69|75)$ ]] && ((SECONDS < deadline)) || break
    if ((attempt == 1)); then
      print_start_of 10 < output
      say "  … again, until it works"
    fi
    sleep 2
  done
  print_start_of 10 < output
  give_up "'$*' ended with $status at attempt $attempt; --keep keeps the logs of the nodes"
}

print_start_of() {
  awk -v most="$1" '
    NF > 0 && ++count <= most { print "        " $0 }
    END { if (most > 0 && count > most) print "        … " count " lines in all" }'
}

quietly() { lines=0 run "$@"; }

# Shows the status without its tables.
show_status() {
  quietly quartet cluster status
  sed '/^NODE /,$d' output | print_start_of 15
}

all_nodes_work() { [[ $(quartet cluster status 2>&1) == *'nodes are up. Writes work.'* ]]; }

# Runs a check whose exit code 1 means corrupt data. It counts that failure and continues, so that results are printed.
check() {
  accept=1 run "$@"
  failed_checks=$((failed_checks + status))
}
