"""Sets up the archive by cluster/ARCHIVE.md and cluster/S3.md, runs its job, and erases a patient from its buckets."""

import json
import struct
from pathlib import Path

from harness import blocks, eventually, shell
from lab import ENDPOINT, NODES, REGION, WORK, is_refused, s3_client_of

HOST = "archive-1.example.org"
JOB = f"ssh {HOST} systemctl run quartet-archive"
BUCKET = "quartet-archive-a"


def follow(block, copy="a", check=True):
    settings = blocks("S3", "Buckets for the archive")[0].replace("copy=a", f"copy={copy}")
    settings += f"region={REGION} s3={ENDPOINT} iam={ENDPOINT}\n"
    return shell(settings + blocks("S3", "Define the functions")[0] + block, check)


def files(storage, copy="a"):
    """Returns the name of every version, hidden or not."""
    versions = storage.versions(f"quartet-archive-{copy}")
    return sorted(one["Key"] for one in versions if one["Key"].endswith(".archive"))


def set_up(storage, machines):
    machines.boot(HOST, "quartet-archive")
    shell(f"""ssh {HOST} install -d -m 700 -o quartet-archive -g quartet-archive /etc/quartet-archive
        quartet cert authority care --root pki
        quartet grant health/person/on-call administrator""")
    for copy in "ab":
        follow(blocks("S3", "Buckets for the archive")[1], copy)
    *preparation, first_run = blocks("ARCHIVE", "Set it up")
    shell("".join(preparation) + f"if {JOB}; then echo the timer began an archive; exit 1; fi\n" + first_run)
    assert len(files(storage)) == 1


def add_old_calls():
    shell("""quartet generate --encounters 100 --seed 7 |
        jq -c 'select(.resourceType == "Patient"), (select(.resourceType == "Encounter") | .status = "finished")' |
        quartet fhir import -""")
    (WORK / "offset").write_bytes(struct.pack("q", 36 * 86400))
    for node in NODES:
        shell(f"ssh {node} systemctl stop quartet")
    for node in NODES:
        shell(f"ssh {node} LD_PRELOAD={WORK}/clock.so CLOCK_OFFSET={WORK}/offset systemctl start quartet")
    eventually("the cluster works", lambda: shell("quartet cluster status", check=False).returncode == 0)
    for nation in ["england", "scotland", "wales", "northern-ireland"]:
        shell(f"quartet kv put tick 1 --keyspace {nation}; quartet kv compact newest --keyspace {nation}")


def no_user_destroys_a_version(storage, writer):
    victim = storage.versions(BUCKET)[0]
    assert is_refused(writer.delete_object, BUCKET, Key=victim["Key"])
    for user in [writer, s3_client_of(Path("archive-a-eraser.conf"))]:
        assert is_refused(user.delete_object, BUCKET, Key=victim["Key"], VersionId=victim["VersionId"])
        assert is_refused(user.put_bucket_versioning, BUCKET, VersioningConfiguration={"Status": "Suspended"})


def erase(storage, writer):
    mount, destroy, finish = blocks("S3", "Erase from the archive's buckets")
    export = shell("quartet fhir export --type Encounter", check=False)
    assert export.returncode == 75, f"the export must say that archived calls are incomplete: {export.stderr}"
    calls = map(json.loads, export.stdout.splitlines())
    patients = [call["subject"]["reference"] for call in calls if "SUBSETTED" in str(call) and "subject" in call]
    plan, command = blocks("ERASURE", "Erase")[0].splitlines()
    follow("mount -t tmpfs none /mnt\n" + mount)
    patient = next(one for one in patients if shell(plan.replace("ID", one), check=False).returncode == 0)
    command = command.replace("ID", patient) + " --yes"
    assert shell(f'ssh {HOST} "cd $PWD && {command}"', check=False).returncode != 0, "the job's mounts can erase"
    # Remount, so that any files that the failed attempt added become visible.
    follow(finish + mount)
    shell(command)
    everything = files(storage)
    replaced = {one["Key"] for one in storage.versions(BUCKET, "DeleteMarkers")} & set(everything)
    assert replaced and replaced < set(everything)

    # An original file must not be destroyed while its replacement is overwritten or hidden by a delete marker.
    name = min(replaced).split(".")[0]
    victim = {"Bucket": BUCKET, "Key": max(key for key in everything if key.startswith(name))}
    for change in [lambda: writer.put_object(**victim, Body=b"x"), lambda: storage.administrator.delete_object(**victim)]:
        version = change()["VersionId"]
        follow(destroy, check=False)
        follow(f"s3api delete-object --key {victim['Key']} --version-id {version}")
        assert min(replaced) in files(storage)

    for copy in "ab":
        eventually("the mount shows the repair", lambda: follow(destroy, copy, check=False).returncode == 0)
        assert files(storage, copy) == sorted(set(everything) - replaced)
    shell(blocks("ARCHIVE", "Verify and repair")[0])
    follow(finish)


def run(storage, machines):
    set_up(storage, machines)
    add_old_calls()
    print(" ", shell(JOB).stdout.strip())
    assert files(storage) == files(storage, "b") == sorted(set(files(storage))), "a file is missing or was written twice"
    writer = s3_client_of(WORK / HOST / "etc/quartet/archive-a.conf")
    no_user_destroys_a_version(storage, writer)
    erase(storage, writer)
    shell(JOB)
