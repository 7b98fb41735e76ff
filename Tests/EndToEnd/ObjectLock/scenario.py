"""Sets up backups by cluster/S3.md, interrupts and attacks them, and restores by the same page."""

import datetime
import json
import os
import re
import secrets
import signal
import time
from pathlib import Path

import archive
from harness import blocks, eventually, shell
from lab import ENDPOINT, NODES, REGION, WORK, Callers, Machines, Storage, is_refused, s3_client_of

# Only one node writes backups, because a second could mask a loss in this bucket.
WRITER = "wales-2"
BUCKET = f"quartet-{WRITER}"
# The allowed backup lag in seconds: the 10 s interval, plus writing the files on a busy machine, plus S3's rounding.
LAG_MAX = 14
RANSOM = b"pay us"


def follow(block):
    """Runs a code block of S3.md with the test's settings."""
    settings = f"node={WRITER} region={REGION} s3={ENDPOINT} iam={ENDPOINT} bucket={BUCKET}\n"
    functions = blocks("S3", "Define the functions")[0] + blocks("S3", "Download the backups")[0]
    return shell(settings + functions + block)


def utc(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


def wait_until(seconds):
    """Sleeps until a time. S3.md selects object versions by timestamp, so some steps must be spaced out."""
    eventually(f"it is {utc(seconds)}", lambda: time.time() >= seconds)


def row_files():
    """Returns the versions that the writer has made."""
    return [one for one in storage.versions(BUCKET) if one["Key"].endswith(".rows") and one["Size"] != len(RANSOM)]


def series():
    return {tuple(version["Key"].split("/")[2:4]) for version in row_files() if version["IsLatest"]}


def arrivals(calls):
    """Returns when each call reached the bucket, if it has, by the server's clock and the revisions in files' names."""
    files = [(one["Key"].split("/")[2], int(re.search(r"-(\d+)\.rows$", one["Key"])[1]), one) for one in row_files()]
    times = {
        call: [one["LastModified"].timestamp() for keyspace, end, one in files
               if keyspace == call.keyspace and end >= call.revision]
        for call in calls}
    return {call: min(found) for call, found in times.items() if found}


def await_backup():
    calls = callers.next_calls()
    eventually("new calls reach the bucket", lambda: len(arrivals(calls)) == len(calls))


def set_up():
    machines.prepare()
    names = ["england", "scotland", "wales", "northern-ireland", "demographics"]
    keys = {name: secrets.token_hex(32) for name in names}
    Path("index-keys.json").write_text(json.dumps(keys | {"data": [secrets.token_hex(32)]}))
    os.chmod("index-keys.json", 0o600)
    os.environ["QUARTET_INDEX_KEYS"] = os.path.abspath("index-keys.json")
    shell(f"""for node in {" ".join(NODES)}; do ssh $node systemctl start quartet; done
        mkdir .quartet
        quartet cluster init --topology nodes.topology --tls-certificate pki/health/on-call/person.pem \\
          --write .quartet/cluster.json --backup-suppliers 0
        quartet generate --encounters 100 | quartet fhir import -""")
    for heading in ["Create the bucket", "Create the users", "Mount the bucket"]:
        follow(blocks("S3", heading)[0])
    machines.make_writer(WRITER)
    assert row_files(), "a finished backup is not in the bucket"
    # The test needs a file over 100 KiB, which rclone would upload in parts by default.
    assert max(one["Size"] for one in row_files()) > 100 << 10
    callers.start()


def calls_reach_the_bucket_in_time():
    callers.next_calls()
    eventually("calls span 30 s", lambda: callers.calls[-1].acknowledged - callers.calls[0].acknowledged > 30)
    calls = list(callers.calls)
    await_backup()
    lag = max(arrived - call.acknowledged for call, arrived in arrivals(calls).items())
    print(f"  the slowest of {len(calls)} calls took {lag:.1f} s")
    assert lag <= LAG_MAX


def outage(begin, end):
    """The writer's node must start and serve during the outage, and continue the same series after it."""
    shell("quartet backup create")
    before, warnings = series(), backup_warnings()
    begin()
    callers.next_calls()
    assert shell("quartet backup create --timeout 3s", check=False).returncode != 0, "the outage has no effect"
    stopped = time.monotonic()
    shell(f"ssh {WRITER} systemctl restart quartet")
    eventually("the writer's node serves", lambda: shell("quartet cluster verify", check=False).returncode == 0)
    print(f"  the node restarted in {time.monotonic() - stopped:.0f} s")
    assert shell("quartet backup create --timeout 3s", check=False).returncode != 0, "the outage has no effect"
    end()
    await_backup()
    assert series() == before, f"the writer began new series: {series() - before}"
    eventually("status has no new warning", lambda: backup_warnings() <= warnings)


def backup_warnings():
    status = json.loads(shell("quartet cluster status --json", check=False).stdout)
    return {warning for warning in status["warnings"] if "backup" in warning}


def mount(verb):
    return lambda: shell(f"ssh {WRITER} systemctl {verb} quartet-backup-mount")


def the_mount_is_killed():
    outage(mount("kill"), mount("start"))


def the_mount_hangs():
    outage(mount("freeze"), mount("thaw"))


def the_server_hangs():
    outage(lambda: storage.process.send_signal(signal.SIGSTOP), lambda: storage.process.send_signal(signal.SIGCONT))


def the_server_is_down():
    outage(storage.stop, storage.start)


def a_read_only_mount_shows_the_plan():
    assert WRITER in follow(blocks("S3", "Download the backups")[1]).stdout


def verify_and_prune():
    oldest = series()
    # Pruning keeps the series that it has verified and the one before.
    shell("quartet backup create --base; quartet backup create --base")
    everything = series()
    wait_until(time.time() + 12)
    weekly = blocks("S3", "Verify and prune")[0]
    follow(weekly)
    assert series() == everything, "pruning removed a series of the last 35 days"
    follow(weekly.replace("--keep 35d", "--keep 1s"))
    assert series() == everything - oldest, f"pruning left {series()} of {everything}"


def overwrite(thief, keys):
    for key in keys:
        thief.put_object(Bucket=BUCKET, Key=key, Body=RANSOM)


def the_lock_holds(thief, operator):
    victim = row_files()[-1]
    version = {"Key": victim["Key"], "VersionId": victim["VersionId"]}
    retention = storage.administrator.get_object_retention(Bucket=BUCKET, **version)["Retention"]
    assert retention["RetainUntilDate"] - victim["LastModified"] > datetime.timedelta(days=35 + 30)

    # The administrator has every permission, so only the lock can refuse these.
    soon = victim["LastModified"] + datetime.timedelta(hours=1)
    for user in [thief, operator, storage.administrator]:
        assert is_refused(user.delete_object, BUCKET, **version, BypassGovernanceRetention=True)
        shorter = {"Mode": retention["Mode"], "RetainUntilDate": soon}
        assert is_refused(user.put_object_retention, BUCKET, **version, Retention=shorter, BypassGovernanceRetention=True)
    weak = {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}}
    expiry = {"Rules": [{"Status": "Enabled", "Filter": {"Prefix": ""}, "Expiration": {"Days": 1}}]}
    for user in [thief, operator]:
        assert is_refused(user.put_object_lock_configuration, BUCKET, ObjectLockConfiguration=weak)
        assert is_refused(user.put_bucket_versioning, BUCKET, VersioningConfiguration={"Status": "Suspended"})
        assert is_refused(user.put_bucket_lifecycle_configuration, BUCKET, LifecycleConfiguration=expiry)
        assert is_refused(user.delete_bucket, BUCKET)
    assert is_refused(thief.delete_object, BUCKET, Key=victim["Key"])
    assert is_refused(operator.put_object, BUCKET, Key=victim["Key"], Body=b"")


def attack_and_restore():
    thief = s3_client_of(WORK / WRITER / "etc/quartet/rclone.conf")
    operator = s3_client_of(Path(f"{WRITER}-operator.conf"))
    the_lock_holds(thief, operator)

    # The first attack overwrites every full backup. The node keeps writing, so at no point in time are all files
    # intact.
    await_backup()
    bases = [one["Key"] for one in row_files() if one["IsLatest"] and ".0-" in one["Key"]]
    added = bases[0].replace(".rows", "999.rows")
    overwrite(thief, bases + [added])
    first_wave = time.time()
    wait_until(first_wave // 60 * 60 + 60)
    await_backup()

    callers.next_calls()
    assert not callers.failures, callers.failures
    callers.ending.set()
    destroyed = time.time()
    machines.destroy()
    callers.end()
    backed_up = set(arrivals(callers.calls))
    assert backed_up >= {call for call in callers.calls if call.acknowledged < destroyed - LAG_MAX}
    assert max(call.acknowledged for call in backed_up) > first_wave

    wait_until(time.time() + 2)
    keys = [one["Key"] for one in storage.versions(BUCKET) if one["IsLatest"]]
    overwrite(thief, keys + [key.replace(".rows", "9.rows") for key in keys[::5]] + ["repository/ransom.txt"])
    # The writer may not delete, so this attacker has the operator's credentials too.
    for key in keys[::2]:
        operator.delete_object(Bucket=BUCKET, Key=key)
    wait_until(time.time() + 2)
    follow(f"download {utc(time.time())}")
    assert shell(f"quartet restore {BUCKET}/repository --key backup.key --into restored", check=False).returncode != 0

    find, restore = blocks("S3", "Restore after an attack")
    changes = [line.split() for line in follow(find).stdout.splitlines()]
    assert any(kind == "deleted" and at >= utc(destroyed) for at, kind in changes), changes
    overwritten = [datetime.datetime.fromisoformat(at).timestamp() for at, kind in changes if kind == "overwritten"]
    waves = [overwritten[0], next(at for at in overwritten if at > destroyed)]
    report = follow(f"times='{' '.join(utc(wave - 1) for wave in waves)}'\n" + restore).stdout
    assert added in report, report

    machines.prepare()
    shell(blocks("BACKUP", "Bootstrap the new cluster")[0])
    resources = map(json.loads, shell("quartet fhir export --type Encounter").stdout.splitlines())
    restored = {"Encounter/" + one["id"] for one in resources}
    lost = [call for call in backed_up if call.reference not in restored]
    assert not lost, lost
    print(f"  all {len(backed_up)} backed-up calls are restored, of {len(callers.calls)} acknowledged")


def archive_and_erase():
    archive.run(storage, machines)


(WORK / "administrator").mkdir()
os.chdir(WORK / "administrator")
shell("ip link set lo up")
storage, machines, callers = Storage(), Machines(), Callers()
try:
    storage.start()
    for step in [set_up, calls_reach_the_bucket_in_time, the_mount_is_killed, the_mount_hangs, the_server_hangs,
                 the_server_is_down, a_read_only_mount_shows_the_plan, verify_and_prune, attack_and_restore,
                 archive_and_erase]:
        print(utc(time.time()), step.__name__.replace("_", " "))
        step()
except BaseException:
    for log in sorted(WORK.glob("*/*.log")):
        print(f"--- {log.relative_to(WORK)}", *log.read_text().splitlines()[-30:], sep="\n")
    print(shell("quartet cluster status", check=False).stdout)
    raise
print("passed")
