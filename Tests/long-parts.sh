# shellcheck shell=bash
# The parts of 'Tests/run --long', each with its name, description and command. Tests/run, Tests/long and the nightly
# workflow define 'part' and source this file.

. Tests/selection.sh

part mistakes 'every known mistake, planted in a copy of the sources, is found by the simulator' \
  stage mistakes Tests/Mistakes/run
part seeds 'thousands of simulated clusters and services' \
  run_seeds 'SmokeTests|DiskTests|SeedTests|OracleTests|WalkTests|FamilyTests|ParityTests|RepairTests|NightShiftTests|ProviderTokenTests|FailoverTimeTests|SimulatorTests.OverloadTests|CostlyTransactionTests'
part contract 'the clinical contract holds in 1,000 shifts, and its properties find every planted mistake' \
  stage contract Tests/Mistakes/contract
part members 'the steps from every configuration of seven nodes to every other' \
  run_matching MembershipTests
part specification 'the models of eras and the rejoin protocol, with larger bounds' \
  stage specification Tests/Specification/run --long
part damage 'every byte of a log corrupted in turn, many losses of power on simulated disks, mishandled backups, sequences of restores' \
  run_matching '^StorageTests\.|MishandledStorageTests|RestoreSequenceTests'
part sqlite-3.46 "the tests of corruption on SQLite 3.46, as in Debian 13, which reads overflow pages in parts" \
  run_on_sqlite 3.46.1 '^SQLiteTests\.|^StorageTests\.|ClusterScenarios/Damage/'
part sanitizer 'the buffers, decoders and SQLite bindings under AddressSanitizer, with malformed frames' \
  run_sanitized BaseTests NetworkTests HTTPTests WireTests SQLiteTests
part power 'losses of power under real processes, again and again' \
  run_clusters PowerLosses/
part clusters 'real clusters: chaos, stale reads, catching up, races' \
  run_clusters ClusterTests --skip "$machine_scenarios|FromRelease|PowerLosses/"
part machines 'seven machines: every node replaced, every supplier and nation partitioned' \
  run_clusters "$machine_scenarios"
part clients 'stock Python clients of etcd and FHIR, Patroni, the board in Chromium, and sign-in with LemonLDAP::NG' \
  run_harness Clients
part alerts "the alert rules, with Prometheus's promtool" \
  stage alerts Tests/Alerts/run
part monitoring "the dashboard's queries and the alerts of an outage, in a real Prometheus" \
  run_harness Monitoring
part rehearsal 'cluster/rehearse, also with a lost and a doubled operation planted' \
  run_harness Rehearsal
part repository "the files that a restore's plan opens in 35 days of generated backups" \
  run_matching LargeRepositoryTests
part archive 'the files and memory that a nightly run needs with ten years of generated files' \
  run_matching LargeArchiveTests
part year "the manual's set-up, timers and calendar, with the clock stepped through 400 days" \
  run_harness Year
part systemd 'the manual on hosts with real systemd and ssh, an upgrade from the last release and a rollback' \
  run_systemd
part object-lock 'backups on a local S3 server with object lock, after an attack' \
  run_harness ObjectLock
part reference 'the DocC catalogues of both libraries build without a broken link' \
  stage reference Tests/Reference/run
part upgrade 'from the last release, node by node and onto machines' \
  run_upgrades
