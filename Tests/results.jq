# Turns the event stream of Swift Testing into one line for each test: result, seconds, name, and the reason for a skip.
(map(select(.kind == "test") | .payload | select(.kind == "function") | {key: .id, value: true}) | from_entries) as $tests
| map(select(.kind == "event") | .payload | select($tests[.testID // ""]))
| group_by(.testID)[]
| (map(select(.kind == "testSkipped")) | first) as $skip
| [
    if $skip then "skipped"
    elif any(.kind == "issueRecorded" and (.issue.isKnown | not)) or all(.kind != "testEnded") then "failed"
    else "passed" end,
    (map(.instant.absolute) | (max - min) * 10 | round / 10),
    (.[0].testID | sub("/[^/]*\\.swift:.*"; "")),
    ($skip.messages[0].text // "" | sub("^.*skipped:? ?"; ""))
  ]
| @tsv
