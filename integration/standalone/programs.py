"""The Python programs of standalone_test.go. The first argument names one."""
import os
import sys
import time


def celery(url):
    from celery import Celery, chord
    from celery.contrib.testing.worker import start_worker

    app = Celery("sums", broker=url, backend=url)

    @app.task(name="add")
    def add(x, y):
        return x + y

    @app.task(name="total")
    def total(numbers):
        return sum(numbers)

    with start_worker(app, perform_ping_check=False):
        assert (add.s(1, 2) | add.s(3))().get(timeout=60) == 6
        assert chord(add.s(i, i) for i in range(20))(total.s()).get(timeout=60) == 380
        assert add.apply_async((2, 2), countdown=0.1, priority=6).get(timeout=60) == 4


def celery_jobs(url):
    from celery import Celery

    app = Celery("jobs", broker=url)
    return app, app.task(name="report")(report)


def report(job):
    os.write(1, b"%d\n" % job)  # a worker redirects sys.stdout to its log


def celery_producer(url):
    """Enqueues jobs until it is killed, and prints the acknowledged ones."""
    from kombu import pools
    from kombu.exceptions import OperationalError

    _, task = celery_jobs(url)
    for job in range(100_000):
        try:
            task.delay(job)
            report(job)
        except (OperationalError, AttributeError):
            # After a failed attempt to reconnect, kombu's pool may keep a closed channel, whose
            # use raises AttributeError.
            pools.reset()
            _, task = celery_jobs(url)
        time.sleep(0.02)


def celery_worker(url):
    """Runs jobs until it is killed, and prints them. Threads end with it, unlike child processes."""
    app, _ = celery_jobs(url)
    app.worker_main(["worker", "--pool", "threads", "--concurrency", "1"])


def django(url):
    from django.conf import settings

    settings.configure(CACHES={"default": {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": url}})
    from django.core.cache import cache

    values = {"a": 1, "b": [2], "c": "three"}
    cache.set_many(values, timeout=600)
    assert cache.get_many(list(values)) == values
    assert cache.incr("a") == 2 and not cache.add("a", 0) and cache.touch("a", 300)
    cache.delete_many(["a", "b"])
    assert cache.get_many(list(values)) == {"c": "three"}
    cache.clear()
    assert cache.get("c") is None


def redis_py(*addresses):
    """Pushes jobs to database 1 until it is killed, and prints the acknowledged ones."""
    import redis

    sentinel = redis.Sentinel([(host, int(port)) for host, port in (a.split(":") for a in addresses)])
    primary = sentinel.master_for("mymaster", db=1)
    for job in range(100_000):
        try:
            primary.pipeline().rpush("jobs", job).incr("pushed").execute()
            print(job, flush=True)
        except redis.ConnectionError:
            pass
        time.sleep(0.002)


globals()[sys.argv[1].replace("-", "_")](*sys.argv[2:])
