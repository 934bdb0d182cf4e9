"""Starts real servers on loopback, and has the clients that call them. Every Python suite uses this package.

  Process                    a program in the background, with its log
    Server                   adds ports and a data directory
      Node, in a Cluster     `graftd node`
      Member, in an EtcdCluster or SwapCluster
                             `graftd etcd` or a real etcd
    Vizor, archive.Archive   `graftd vizor` and `graftd archive run`

The clients are request() for HTTP, run_client() for `graftd client`, etcdctl(), and the modules gateway and
grpc_client. The modules wire and peer_frames encode raw frames, for requests that no client would send.
"""

from harness.disks import SmallDisk, file_hashes, fingerprint, slow_disk
from harness.etcd_cluster import EtcdCluster, SwapCluster
from harness.http_client import Connection, Response, http_connection, request, tls_context
from harness.impostor import impostor
from harness.member import ETCD, GRAFTD, Member
from harness.namespaces import in_own_network
from harness.node import EVENTS, Cluster, FileLimitedNode, Node
from harness.ports import Ports
from harness.process import Process
from harness.programs import (REPOSITORY, built_program, chaos, clean_environment, etcdctl, etcdctl_command,
                              etcdctl_credentials, etcdctl_output, fake_time, frozen_clock, graftd, is_sanitized,
                              real_etcd, real_etcdutl, require_program, run_client, run_graftd, simulate, start_graftd,
                              subcommands)
from harness.server import check_no_alarm, http_addresses
from harness.vizor import Vizor
from harness.waiting import DEADLINE_S, wait_until
