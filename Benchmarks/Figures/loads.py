"""The loads under which Quartet is compared with each peer."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Load:
    name: str
    label: str
    options: str


def usual(workload: str, label: str) -> Load:
    return Load(workload, label, f"--workload {workload} --clients 64 --connections 2")


def scanning(workload: str, label: str) -> Load:
    return Load(workload, f"{label}, 16 clients", f"--workload {workload} --clients 16 --connections 2")


def variants(workload: str, label: str, clients: int) -> list[Load]:
    """The number of keys keeps the large values within each store's cache."""
    options = f"--workload {workload} --clients {clients}"
    large = f"--workload {workload} --clients 16 --connections 2"
    suffix = ", 16 clients"
    return [
        Load(f"{workload}-http", f"{label} over HTTP{suffix if clients == 16 else ''}", f"{options} --protocol http"),
        Load(f"{workload}-4kb", f"{label}, values of 4 KB{suffix}", f"{large} --value-size 4000"),
        Load(f"{workload}-100kb", f"{label}, values of 100 KB{suffix}", f"{large} --value-size 100000 --keys 500"),
    ]


def by_clients(workload: str, label: str) -> list[Load]:
    options = f"--workload {workload}"
    return [
        usual(workload, label),
        Load(f"{workload}-single", f"{label}, one client", f"{options} --clients 1 --connections 1"),
        Load(f"{workload}-apart", f"{label}, 64 connections", f"{options} --clients 64 --connections 64"),
    ]


LOADS: list[Load] = [
    *by_clients("put", "puts"),
    *variants("put", "puts", 64),
    *by_clients("get", "gets"),
    *variants("get", "gets", 64),
    usual("get-stale", "stale gets"),
    scanning("range", "ranges of 100 keys"),
    *variants("range", "ranges of 100 keys", 16),
    usual("transaction", "transactions"),
    usual("cas", "compare-and-swap"),
    usual("mixed-50", "50 % gets, 50 % puts"),
    usual("mixed-95", "95 % gets, 5 % puts"),
    usual("ycsb-a", "50 % puts of hot keys (YCSB A)"),
    usual("ycsb-b", "5 % puts of hot keys (YCSB B)"),
    usual("ycsb-c", "gets of hot keys (YCSB C)"),
    usual("ycsb-d", "gets of the newest keys (YCSB D)"),
    scanning("ycsb-e", "ranges and inserts (YCSB E)"),
    usual("ycsb-f", "reading and then rewriting hot keys (YCSB F)"),
]
# Each peer has the words that select it in 'quartet-bench versus'.
PEERS: dict[str, str] = {"etcd": "etcd --tls", "postgres": "postgres"}
