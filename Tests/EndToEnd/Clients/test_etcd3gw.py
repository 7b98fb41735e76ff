"""The client etcd3gw works unchanged while the leader is killed."""

import itertools
import threading
import time

import etcd3gw
from cluster import ClusterTest
from harness import HANG_LIMIT, eventually

# The lifetime of the leases that must outlast the test, in seconds.
TTL = 3600


class Etcd3gw(ClusterTest):
    def put_briefly(self, client, key, value):
        """Puts a key with a lease of two seconds. Returns when it asked for the lease, or None if that expired first."""
        asked = time.monotonic()
        lease = client.lease(ttl=2)
        try:
            client.put(key, value, lease=lease)
        except etcd3gw.exceptions.Etcd3Exception as error:
            if "lease not found" not in error.detail_text:
                raise
            return None
        return asked

    def test_watch_lease_and_lock(self):
        leader = eventually("Wales has its preferred leader", lambda: self.leader("wales") == "wales-1" and "wales-1")
        host, port = self.nodes["england-1"]["http"].split(":")
        client = etcd3gw.client(host=host, port=int(port), api_path="/keyspaces/wales/v3/", timeout=HANG_LIMIT)
        self.addCleanup(client.session.close)
        events, cancel = client.watch_prefix("w/")
        self.addCleanup(cancel)
        lease = client.lease(ttl=TTL)
        client.put("w/leased", "x", lease=lease)
        lock = client.lock("primary", ttl=TTL)
        self.assertTrue(lock.acquire())
        for number in range(200):
            if number == 100:
                self.quartet("dev", "kill", leader)
            client.put(f"w/{number % 7}", str(number))

        self.assertEqual(lease.refresh(), TTL)
        self.assertEqual(lease.keys(), [b"w/leased"])
        rival = client.lock("primary", ttl=TTL)
        self.assertTrue(lock.is_acquired())
        self.assertFalse(rival.acquire())
        self.assertTrue(lock.release())
        self.assertTrue(rival.acquire())
        lease.revoke()
        granted = eventually("a key has a brief lease", lambda: self.put_briefly(client, "w/brief", "y"))

        wanted = [(b"w/leased", b"x")] + [(b"w/%d" % (number % 7), b"%d" % number) for number in range(200)]
        wanted += [(b"w/leased", "DELETE"), (b"w/brief", b"y"), (b"w/brief", "DELETE")]
        # The client's watch has no timeout, so a missing event would block the test for ever.
        limit = threading.Timer(HANG_LIMIT, cancel)
        limit.start()
        self.addCleanup(limit.cancel)
        seen = list(itertools.islice(events, len(wanted)))
        self.assertEqual([(event["kv"]["key"], event.get("type") or event["kv"]["value"]) for event in seen], wanted)
        self.assertGreaterEqual(time.monotonic() - granted, 2)
