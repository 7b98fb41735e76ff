# shellcheck shell=bash
# The parts of 'Tests/run --long', each with its name, queue, share of minutes, description and command. Tests/run,
# Tests/long and the nightly workflow define 'part' and source this file. The shares of each queue add up to 150.

. Tests/selection.sh

# These parts start real processes, and spend much of their time waiting.
part clusters foreground 45 'real clusters: chaos, stale reads, catching up, races' \
  run_clusters ClusterTests --skip "$machine_scenarios|FromRelease|PowerLosses/"
part power foreground 3 'losses of power under real processes, again and again' \
  run_clusters PowerLosses/
part machines foreground 17 'seven machines: every node replaced, every supplier and nation partitioned' \
  run_clusters "$machine_scenarios"
part upgrade foreground 4 'from the last release, node by node and onto machines' \
  run_upgrades
part systemd foreground 22 'the manual on hosts with real systemd and ssh, an upgrade from the last release and a rollback' \
  run_systemd
part year foreground 20 "the manual's set-up, timers and calendar, with the clock stepped through 400 days" \
  run_harness Year
part object-lock foreground 5 'backups on a local S3 server with object lock, after an attack' \
  run_harness ObjectLock
part clients foreground 22 'stock Python clients of etcd and FHIR, Patroni, the board in Chromium, and sign-in with LemonLDAP::NG' \
  run_harness Clients
part rehearsal foreground 8 'cluster/rehearse, also with a lost and a doubled operation planted' \
  run_harness Rehearsal
part monitoring foreground 3 "the dashboard's queries and the alerts of an outage, in a real Prometheus" \
  run_harness Monitoring
part alerts foreground 1 "the alert rules, with Prometheus's promtool" \
  stage alerts Tests/Alerts/run

# These parts only compute, so Tests/long gives them the processor time that the others leave idle.
part seeds background 50 'simulated clusters and services, with every regression seed and then fresh ones' \
  run_seeds
part damage background 20 'every byte of a log corrupted in turn, losses of power on simulated disks, mishandled backups, sequences of restores' \
  run_damage
part sqlite-3.46 background 15 "the tests of corruption on SQLite 3.46, as in Debian 13, which reads overflow pages in parts" \
  run_on_sqlite 3.46.1
part members background 20 'the steps from every configuration of seven nodes to every other' \
  run_matching MembershipTests
part specification background 8 'the models of eras and the rejoin protocol, with larger bounds' \
  stage specification Tests/Specification/run --long
part repository background 3 "the files that a restore's plan opens in 35 days of generated backups" \
  run_matching LargeRepositoryTests
part archive background 4 'the files and memory that a nightly run needs with ten years of generated files' \
  run_matching LargeArchiveTests
part sanitizer background 4 'the buffers, decoders and SQLite bindings under AddressSanitizer, with malformed frames' \
  run_sanitized BaseTests NetworkTests HTTPTests WireTests SQLiteTests
part contract background 20 "the clinical contract's properties find every planted mistake, and hold in fresh shifts" \
  run_contract
part mistakes background 5 'every known mistake, planted in a copy of the sources, is found by the simulator' \
  run_mistakes
part reference background 1 'the DocC catalogues of both libraries build without a broken link' \
  build_stage reference Tests/Reference/run
