# Sourced by cluster/rehearse: the simulated services ("desks") of suppliers A and C, and a journal of their responses.
#
# The file 'journal' has a line for each attempt at an operation:
#   REQUEST OPERATION NATION SENT ENDED OUTCOME [RESOURCE VERSION]
# The times are in milliseconds. The outcome is 'done', 'unanswered', or the code of a refusal.

declare -A call_services=([england]=X26 [scotland]=SD001 [wales]=7A1AU [northern-ireland]=ZT001)
declare -A ambulance_services=([england]=RX7 [scotland]=SA999 [wales]=RT4 [northern-ireland]=ZT999)
declare -A priorities=([england]=C2 [scotland]=red [wales]=red [northern-ireland]=C2)

# The number of calls in progress at once. A call with a refused operation is put aside, and does not count.
desk_count=5
# Calls are admitted in batches, one for each step of the rehearsal, so that a slow machine does not get more of them.
batch_size=6

open_desks() {
  touch journal desks-are-open
  mkdir put-aside
  admit_calls
  in_background take_calls
  desks=$!
}

# Lets the services take one more batch of calls, if they have begun to work. Each batch is a line of the file 'batches'.
admit_calls() { [ ! -e desks-are-open ] || echo >> batches; }

count_done() { awk -v operation="$1" '$2 == operation && $6 == "done" { count++ } END { print count + 0 }' journal; }

has_done() { (($(count_done "$1") >= $2)); }

# Waits until the services have completed an operation for four more calls. They take calls in the nations in turn.
await_calls() {
  local wanted=$(($(count_done "$1") + 4))
  admit_calls
  await "the services $1 more calls" has_done "$1" "$wanted"
}

# Stops taking new calls, and waits for those in progress. Operations that still fail at the hang limit are abandoned.
close_desks() {
  rm desks-are-open
  local deadline=$((SECONDS + hang_limit))
  while is_running "$desks"; do
    ((SECONDS < deadline)) || touch desks-give-up
    sleep 0.2
  done
}

take_calls() {
  local call=0
  while [ -e desks-are-open ] && is_running $$; do
    if ((call < $(wc -l < batches) * batch_size && $(jobs -pr | wc -l) - $(ls put-aside | wc -l) < desk_count)); then
      call=$((call + 1))
      work_on_call "$call" "${nations[call % 4]}" &
    fi
    sleep 1
  done
  wait
}

work_on_call() {
  local call=$1 nation=$2 step=0
  local calls=pki/a/calls dispatch=pki/a/dispatch prescribing=pki/c/prescribing

  perform open $calls encounter open --service "$nation/${call_services[$nation]}"
  local encounter=$resource
  perform request $calls encounter dispatch "$encounter" \
    --service "$nation/${ambulance_services[$nation]}" --priority "${priorities[$nation]}" --to 'by the bandstand'
  local task=$resource
  perform claim $dispatch dispatch claim "$task" --for 10m
  # The claim number (--lease) is 1, because nobody else has claimed the task.
  perform send $dispatch encounter allocate "$task" --unit "A$call" --lease 1
  perform prescribe $prescribing encounter prescribe "$encounter" \
    --medicine 322236009 --display Paracetamol --dosage 'two tablets' --pharmacy FH123 --organisation X26
  perform arrive $dispatch encounter allocate "$task" --unit "A$call" --status on-scene
  perform clear $dispatch encounter allocate "$task" --unit "A$call" --status clear
  perform close $calls encounter close "$encounter" --outcome 19712007 --tell W97003
}

# For each operation, the type of the resource that gets one new version.
declare -A resource_types=(
  [open]=Encounter [request]=Task [claim]=Task [send]=Task [prescribe]=MedicationRequest [arrive]=Task [clear]=Task
  [close]=Encounter
)

# Retries an operation with the same request id until it succeeds, and sets 'resource' to the resource that it wrote.
perform() {
  local operation=$1 service=$2
  shift 2
  step=$((step + 1))
  local request sent answer status
  printf -v request '%024x%08x' "$call" "$step"
  local written="\"reference\": \"(${resource_types[$operation]}/[^\"]+)\",[[:space:]]+\"version\": ([0-9]+)"
  local refused='"error": ?"([^"]+)"'

  until [ -e desks-give-up ] || ! is_running $$; do
    sent=$(milliseconds)
    status=0
    answer=$(quartet "$@" --request-id "$request" --tls-certificate "$service/service.pem" --json 2>&1) || status=$?
    if [[ $answer =~ $written ]]; then
      resource=${BASH_REMATCH[1]}
      record done "$resource" "${BASH_REMATCH[2]}"
      rm -f "put-aside/$call"
      sleep 0.7
      return
    fi
    echo "$request $operation: $answer" >> desks.log
    # Exit codes 3, 4 and 69 count as unanswered, not as refusals. See 'quartet help exit-codes'.
    if ((status != 3 && status != 4 && status != 69)) && [[ $answer =~ $refused ]]; then
      record "${BASH_REMATCH[1]}"
      touch "put-aside/$call"
      sleep 5
    else
      record unanswered
      sleep 0.2
    fi
  done
  exit
}

record() { echo "$request $operation $nation $sent $(milliseconds) $*" >> journal; }

# Prints how much work the services have completed since this function last ran.
print_desks() {
  [ -e journal ] || return 0
  local first=$((${journal_lines_told:-0} + 1))
  journal_lines_told=$(wc -l < journal)
  awk -v first="$first" -v last="$journal_lines_told" -v held="$(ls put-aside | wc -l)" '
    NR > last { exit }
    NR >= first && $6 == "done" { done[$2]++ }
    END {
      printf "      Services meanwhile: calls %d, ambulances %d, prescriptions %d", done["open"], done["send"], done["prescribe"]
      if (held > 0) printf "; calls put aside after a refusal %d", held
      print ""
    }' journal
}
