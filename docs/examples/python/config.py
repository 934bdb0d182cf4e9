#!/usr/bin/python3
"""Prints the settings under config/, and then every change to them."""

import os
import sys
import time

import etcd3

endpoints = os.environ.get("ENDPOINT") or os.environ.get("ETCDCTL_ENDPOINTS") or "127.0.0.1:11000"
host, port = endpoints.split(",")[0].removeprefix("http://").rsplit(":", 1)
client = etcd3.client(host, port, timeout=5)
settings = {}


def text(data):
    return data.decode(errors="replace")


def put(key, value):
    if settings.get(key) != value:
        settings[key] = value
        print(f"{text(key)} = {text(value)}", flush=True)


def delete(key):
    del settings[key]
    print(f"{text(key)} deleted", flush=True)


def follow():
    """Reads the settings and applies each change, until the watch fails with an exception."""
    current = client.get_prefix_response("config/")
    for key in settings.keys() - {kv.key for kv in current.kvs}:
        delete(key)
    for kv in current.kvs:
        put(kv.key, kv.value)

    # Starting right after the revision of the read leaves no gap and repeats nothing.
    events, _ = client.watch_prefix("config/", start_revision=current.header.revision + 1)
    for event in events:
        if isinstance(event, etcd3.events.DeleteEvent):
            delete(event.key)
        else:
            put(event.key, event.value)


# A watch can break, or find its history compacted. A new read recovers from both.
while True:
    try:
        follow()
    except etcd3.Etcd3Exception as error:
        print(f"reading again after {error!r}", file=sys.stderr)
        time.sleep(0.5)
