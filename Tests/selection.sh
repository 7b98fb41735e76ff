# Sourced by Tests/run. It says which tests a plain 'Tests/run' leaves to 'Tests/run --all'.

# A plain run does not build these targets, which take long to compile or need the optimiser. It still reaches the
# encounters through the tests of commands, import and FHIR.
deferred_targets=(EncountersTests RestoreTests SimulatorTests SyntheticTests)

# The entries below are regular expressions for the names that 'swift test list' prints. --all fails if one matches no test.

# The scenarios with real processes that a plain run includes.
kept_scenarios=(
  'Tour/tour'                # the README's tour, which loses a supplier during a call
  'Chaos/killsAndPauses'     # nodes are killed and paused
  'PowerLosses/synced'       # all nodes lose power
  'Damage/changedByteIsRead' # a bit flips on a disk
)

# These scenarios start a client inside a network namespace. Swift's shared worker threads can inherit that namespace from
# the client's thread, and then cannot reach a cluster on loopback. So these scenarios get a process of their own.
machine_scenarios='SevenMachines|Placement/machines'

# These tests need no cluster, but they loop over many seeds or inputs. A plain run has all the others.
slow_tests=(
  'BadRowTests\.OddRowSeedTests/'
  'CLITests\.FamilyTests/families'
  'CLITests\.ImportTests/(brokenOff|changedMeanwhile|replacingBrokenOff|queues)\('
  'CLITests\.InflictedLossTests/compare'
  'CLITests\.(Operation)?ParityTests/'
  'CLITests\.(NothingDropped|FailedRead)Tests/'
  'ClientCoreTests\.PropertyTests/exactlyOnce'
  'EncountersTests\..*/indexes\('
  'EncountersTests\.ContractTests/'
  'EncountersTests\.SeedTests/seeds'
  '(HTTP|Topology|Wire)Tests\..*/fuzz\('
  'ImportTests\.SourceTests/twoSuppliers\(way'
  'NetworkTests\.InputBufferTests/order'
  'RaftTests\.(Random|Restart)WalkTests/'
  'RestoreTests\.RepositoryTests/(damage|interrupted)\('
  'SimulatorTests\.DeterminismTests/repeats\('
  'SimulatorTests\.DiskTests/smoke'
  'SimulatorTests\.(FailoverTime|Overload|Smoke)Tests/'
  'StorageTests\.LogDamageTests/frames'
  'StorageTests\.StatePowerLossTests/'
  'SyntheticTests\.PublishedCodeTests/delay'
  'SyntheticTests\.VolumeTests/(shares|numbers)\('
)

# The tests to which the long parts give fresh seeds, each with the least number of seeds that it gets.
seeded_systems=(
  'SmokeTests/smoke 20'
  'SmokeTests/members 4'
  'SmokeTests/watches 4'
  'SmokeTests/encounters 2'
  'DiskTests/smoke 2'
  'FailoverTimeTests/ 10'
  'SimulatorTests\.OverloadTests/ 2'
  'RandomWalkTests/walks 20'
  'RestartWalkTests/walks 20'
  'CostlyTransactionTests/seeded 50'
  'TransferSeedTests/appliesOnce 20'
  'ProviderTokenTests/mutations 2000'
  'EncountersTests\.SeedTests/seeds 20'
  'NightShiftTests/shifts 1'
  'ArchiveDamageSeedTests/seeds 5'
  'OddRowSeedTests/oddRows 1'
  'FamilyTests/families 3'
  'CLITests\.ParityTests/parity 20'
  'OperationParityTests/walks 10'
  'NothingDroppedTests/statements 5'
  'FailedReadTests/queries 1'
  'ThreeInterfaceTests/reservedRows 1'
)
seeded_contract=('ContractTests/failedReads 5' 'ContractTests/properties 50')
seeded_storage=('CompletedAnswerTests/seeded 10' 'SealedDamageTests/(entries|pages) 1' 'TableScanTests/concurrent 50')
seeded_restores=('MishandledStorageTests/mishandled 30' 'RestoreSequenceTests/sequences 10')
seeded_tests=("${seeded_systems[@]}" "${seeded_contract[@]}" "${seeded_storage[@]}" "${seeded_restores[@]}")
