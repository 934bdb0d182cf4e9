#!/usr/bin/python3
"""Prints the settings under config/, and then every change to them."""

import os

import etcd3

host, port = os.environ.get("ENDPOINT", "127.0.0.1:11000").rsplit(":", 1)
client = etcd3.client(host, port, timeout=5)


def text(data):
    return data.decode(errors="replace")


def show(key, value):
    print(f"{text(key)} = {text(value)}", flush=True)


settings = client.get_prefix_response("config/")
for kv in settings.kvs:
    show(kv.key, kv.value)

# Starting right after the revision of the read leaves no gap and repeats nothing.
# If the watch fails, the loop raises an exception.
events, _ = client.watch_prefix("config/", start_revision=settings.header.revision + 1)
for event in events:
    if isinstance(event, etcd3.events.DeleteEvent):
        print(f"{text(event.key)} deleted", flush=True)
    else:
        show(event.key, event.value)
