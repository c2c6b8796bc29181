"""An application for TestSilentMachine, which describes its arguments and its output."""

import itertools
import os
import sys
import threading
import time

from redis.backoff import NoBackoff
from redis.cluster import ClusterNode, RedisCluster
from redis.retry import Retry

_, settings, failing, healthy, *addresses = sys.argv[1:]
options = {}
if settings == "recommended":  # by docs/store/connecting.md
    options = dict(socket_connect_timeout=1, socket_timeout=3, retry=Retry(NoBackoff(), 0),
                   require_full_coverage=False, dynamic_startup_nodes=False)
if settings == "resp3":
    options = dict(protocol=3)
db = RedisCluster(startup_nodes=[ClusterNode(host, int(port)) for host, port in (a.split(":") for a in addresses)], **options)


def incr(key):
    return [db.incr(key)]


def incr_twice(key):
    return db.pipeline().incr(key).incr(key).execute()


def report(key, first, command):
    sent = time.time_ns() // 1_000_000
    try:
        results = command(key)
    except Exception as error:
        results = [f"error: {error!r}"] * (2 if command is incr_twice else 1)
    for number, result in enumerate(results, first):
        os.write(1, f"{key} {number} {sent} {result}\n".encode())  # print would mix the lines of several threads


def start(*args):
    threading.Thread(target=report, args=args).start()


for tick in itertools.count():
    start(failing, tick, incr)
    if tick % 2:
        start(healthy, 2 * tick, incr_twice)
    else:
        start(healthy, 2 * tick, incr)
        start(healthy, 2 * tick + 1, incr)
    time.sleep(0.05)
