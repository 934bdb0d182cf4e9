"""Makes certificates that `graftd cert` would not issue."""

import functools
import os
import shutil
import subprocess

from harness.http_client import tls_context
from harness.programs import fake_time, require_program


def require_client_certificates(cluster):
    """Configures mutual TLS for clients and peers."""
    def issue(name, subject, *extra):
        subprocess.run([require_program("openssl"), "req", "-x509", "-config", os.devnull, "-nodes", "-newkey", "ec",
                        "-pkeyopt", "ec_paramgen_curve:P-256", "-keyout", name + ".key", "-out", name + ".crt",
                        "-subj", subject, *extra], cwd=cluster.directory, check=True, capture_output=True)
    signed = "-CA", "ca.crt", "-CAkey", "ca.key"
    issue("ca", "/CN=ca", "-addext", "basicConstraints=critical,CA:TRUE", "-addext", "keyUsage=keyCertSign")
    issue("member", "/CN=member", "-addext", "subjectAltName=IP:127.0.0.1", *signed)
    issue("tls", "/O=clients", *signed)  # etcd's gateway rejects a certificate with a common name.
    for side in ("--", "--peer-"):
        cluster.flags += [side + flag for flag in ("cert-file=member.crt", "key-file=member.key",
                                                   "trusted-ca-file=ca.crt", "client-cert-auth")]
    cluster.client_tls = tls_context(cluster.directory)


def start_with_certificate_of_no_user(cluster):
    """Starts an EtcdCluster with mutual TLS and the user root:secret, and returns its first member.

    etcdctl and tls.crt in the cluster's directory have the member's certificate, whose name is no user.
    """
    require_client_certificates(cluster)
    path = functools.partial(os.path.join, cluster.directory)
    shutil.copy(path("member.crt"), path("tls.crt"))
    shutil.copy(path("member.key"), path("tls.key"))
    cluster.etcdctl_flags = ["--cacert", path("ca.crt"), "--cert", path("tls.crt"), "--key", path("tls.key")]
    member = cluster.start().members[0]
    member.output("user", "add", "root:secret")
    member.output("auth", "enable")
    return member


def expire_certificate(cluster, name):
    """Replaces the certificate of `name` with one that expired yesterday."""
    require_program("faketime")
    subprocess.run("openssl x509 -x509toreq -in tls.crt -key tls.key -out tls.csr && "
                   f"{fake_time('-2d')} openssl x509 -req -in tls.csr -days 1 -CA ../ca.crt -CAkey ../ca.key "
                   "-out tls.crt", shell=True, cwd=cluster.certs(name), check=True, capture_output=True)


def age_certificate(path, ca, days, days_left):
    """Signs PATH.crt again with CA.key, so that `days_left` of its `days` remain."""
    require_program("faketime")
    clock = fake_time(f"-{days - days_left}d")
    subprocess.run(f"openssl x509 -x509toreq -copy_extensions copy -in '{path}.crt' -key '{path}.key' | "
                   f"{clock} openssl x509 -req -copy_extensions copy -days {days} -CA '{ca}.crt' -CAkey '{ca}.key' "
                   f"-out '{path}.new' && mv '{path}.new' '{path}.crt'", shell=True, check=True, capture_output=True)
