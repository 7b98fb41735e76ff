"""The client etcd3gw works unchanged while the leader is killed."""

import time

import etcd3gw
from cluster import ClusterTest, eventually


class Etcd3gw(ClusterTest):
    def test_watch_lease_and_lock(self):
        leader = eventually(lambda: self.leader("wales") == "wales-1" and "wales-1")
        host, port = self.nodes["england-1"]["http"].split(":")
        client = etcd3gw.client(host=host, port=int(port), api_path="/keyspaces/wales/v3/", timeout=30)
        self.addCleanup(client.session.close)
        events, cancel = client.watch_prefix("w/")
        self.addCleanup(cancel)
        lease = client.lease(ttl=60)
        client.put("w/leased", "x", lease=lease)
        lock = client.lock("primary", ttl=60)
        self.assertTrue(lock.acquire())
        for number in range(200):
            if number == 100:
                self.quartet("dev", "kill", leader)
            client.put(f"w/{number % 7}", str(number))

        self.assertEqual(lease.refresh(), 60)
        self.assertEqual(lease.keys(), [b"w/leased"])
        rival = client.lock("primary", ttl=60)
        self.assertTrue(lock.is_acquired())
        self.assertFalse(rival.acquire())
        self.assertTrue(lock.release())
        self.assertTrue(rival.acquire())
        lease.revoke()
        granted = time.monotonic()
        client.put("w/brief", "y", lease=client.lease(ttl=2))

        wanted = [(b"w/leased", b"x")] + [(b"w/%d" % (number % 7), b"%d" % number) for number in range(200)]
        wanted += [(b"w/leased", "DELETE"), (b"w/brief", b"y"), (b"w/brief", "DELETE")]
        seen = [next(events) for _ in wanted]
        self.assertEqual([(event["kv"]["key"], event.get("type") or event["kv"]["value"]) for event in seen], wanted)
        self.assertGreaterEqual(time.monotonic() - granted, 2)
