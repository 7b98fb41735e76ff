# Sourced by cluster/rehearse: compares the services' journal of responses with the rows in the cluster at the end.
# Sources/Health/Encounters/REFERENCE.md describes those rows under "Key layout".

# Prints the rows of all nations under the given prefixes.
rows() {
  local nation prefix
  for nation in "${nations[@]}"; do
    for prefix in "$@"; do
      # An empty range prints a hint, which is shown only with a failure.
      quartet kv range "$prefix" --prefix --keyspace "$nation" --timeout ${hang_limit}s 2> hints || give_up "$(cat hints)"
    done
  done
}

# Prints 'RESOURCE VERSION REQUEST' for each stored version of the resource types that the journal records. A version is
# skipped if its body is missing or is not a resource.
stored_versions() {
  awk -F '\t' '
    { split($1, key, "/"); resource = key[2] "/" key[3] }
    key[2] !~ /^(Encounter|Task|MedicationRequest)$/ { next }
    key[1] ~ /^(r|h)$/ && index($2, "\"resourceType\":\"" key[2] "\"") { has_body[resource, key[4]] = 1 }
    key[1] ~ /^(v|hv)$/ && (resource, key[4]) in has_body { print resource, member("version"), member("request") }

    function member(name,    text) {
      text = substr($2, index($2, "\"" name "\":") + length(name) + 3)
      sub(/[,}].*/, "", text)
      gsub(/"/, "", text)
      return text
    }' "$1" | sort
}

note_what_is_stored() { rows r/ h/ v/ hv/ > rows-before; }

# Compares the journal with the stored rows. Each kind of discrepancy gets a file, with one line for each case.
compare() {
  rows r/ h/ v/ hv/ > rows-after
  awk '$6 == "done" { print $7, $8, $1 }' journal | sort > told
  comm -13 <(stored_versions rows-before) <(stored_versions rows-after) > stored
  awk '{ outcome[$1] = $6 } END { for (id in outcome) if (outcome[id] != "done") print id }' journal > never-done

  comm -23 told stored > lost-operations
  # The services never touch patients who existed before the run, so those records must be byte-for-byte unchanged.
  comm -23 <(grep '^r/' rows-before | sort) <(grep '^r/' rows-after | sort) | cut -f 1 > lost-records
  # Exclude abandoned operations, which may have been applied once without a response.
  comm -13 told stored | { grep -vFf never-done || true; } > done-twice
  { grep -F -e "$ransom_note" -e $'\t(encrypted)' rows-after || true; } | cut -f 1 > attackers-rows
}

# counted FILE NOUN: prints the file's line count and the noun, in the singular or plural.
counted() {
  local count
  count=$(wc -l < "$1")
  if ((count == 1)); then echo "1 $2"; else echo "$count $2s"; fi
}

figure() { printf '  %-15s %s\n' "$1" "$2"; }

print_operations() {
  figure operations "$(awk '
    $6 == "done" { all++; done[$2]++ }
    END { printf "%d, for %d calls, %d ambulances and %d prescriptions", all, done["open"], done["send"], done["prescribe"] }
    ' journal)"
}

# Prints the longest time that a service waited for a response, including any unanswered attempts before it.
print_longest_pause() {
  local seconds nation sent
  read -r seconds nation sent < <(awk '
    !($1 in asked) { asked[$1] = $4 }
    $5 - asked[$1] >= longest { longest = $5 - asked[$1]; nation = $3; sent = asked[$1] }
    $6 != "unanswered" { delete asked[$1] }
    END { printf "%.1f %s %s\n", longest / 1000, nation, sent }' journal)
  figure 'longest pause' "$seconds s until a service had an answer, at $(clock "$sent") in $nation"
}

print_refusals() {
  figure 'held up' "$(awk '
    $6 != "done" && $6 != "unanswered" && !($1 in refused) { refused[$1] = $4; held++ }
    $6 != "done" && $6 != "unanswered" && !seen[$6]++ { codes = codes (codes ? ", " : "") $6 }
    $1 in refused && $5 - refused[$1] > longest { longest = $5 - refused[$1] }
    END {
      if (held) printf "%d of the operations, refused as %s for up to %.0f s", held, codes, longest / 1000
      else printf "none of the operations"
    }' journal)"
}

# Sets 'verdict' to the exit code.
print_figures() {
  compare
  act "Every response to a service is compared with the stored data."
  echo
  print_operations
  print_longest_pause
  print_refusals
  figure attack "$overwritten records overwritten, $flooded MiB of flood; $(counted attackers-rows row) of it left"
  figure stolen "$(wc -l < read-details) of $(wc -l < patients-details) names, numbers and addresses, with the service's key file"
  figure 'from disks' "$(wc -l < stolen-details) of them, without that file"
  figure 'forged token' "$(counted forged-reads patient) read"
  figure 'after rotation' "$(wc -l < still-readable) of them in the cluster's rows, with that file"
  figure 'access log' "$(counted logged-patients patient); a holder of the key file can read without a trace"
  figure 'never done' "$(counted never-done operation)"
  figure lost "$(counted lost-operations operation), $(counted lost-records 'earlier record')"
  figure 'done twice' "$(counted done-twice operation)"

  verdict=0
  local harm
  for harm in lost-operations lost-records done-twice never-done attackers-rows stolen-details still-readable forged-reads; do
    [ -s $harm ] || continue
    verdict=1
    printf '\n%s:\n' "${harm//-/ }"
    sed -n '1,10s/^/  /p' $harm
  done
  if ((failed_checks > 0)); then
    verdict=1
    printf '\n%d of the final checks found corrupt or overwritten data.\n' "$failed_checks"
  fi
}
