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
