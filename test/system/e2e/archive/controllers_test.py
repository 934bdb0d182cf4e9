"""`revert` writes no Kubernetes object while kube-controller-manager renews its lease."""

import base64
import contextlib
import json
import threading

import pytest

from harness import EtcdCluster, Vizor, request, run_client
from system.e2e.archive import kubernetes_objects
from system.e2e.archive.archive_case import delete

LEASE = "/leases/kube-system/kube-controller-manager"
LEASE_VALUE = kubernetes_objects.encode("Lease", "kube-system", "kube-controller-manager")
REFUSAL = "kube-controller-manager is renewing its lease"


@pytest.fixture(name="member")
def started_member():
    with EtcdCluster(1) as cluster:
        yield cluster.start().members[0]


def lose(member, key, value=kubernetes_objects.deployment("shop", "web", 1)):
    """Writes and deletes a key. Returns the revision at which it existed."""
    revision = member.put(key.encode(), value)
    delete(member, key.encode())
    return revision


@contextlib.contextmanager
def controller_manager(member, prefix="/registry", value=LEASE_VALUE):
    stopped = threading.Event()

    def renew():
        while not stopped.wait(0.5):
            member.put((prefix + LEASE).encode(), value)

    member.put((prefix + LEASE).encode(), value)
    thread = threading.Thread(target=renew)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()


def revert(member, key, revision, *flags):
    run = run_client("-endpoints", member.client_address, "revert", "-exact", key, "-to", str(revision), *flags)
    return run.returncode, (run.stdout + run.stderr).decode()


@pytest.mark.parametrize("prefix, lease", [("/registry", LEASE_VALUE), ("/tenant/a", b"k8s:enc:aescbc:v1:key:x")],
                         ids=["usual", "encrypted-under-another-prefix"])
def test_only_force_writes_an_object_while_the_lease_is_renewed(member, prefix, lease):
    key = prefix + "/deployments/shop/web"
    revision = lose(member, key)
    with controller_manager(member, prefix, lease):
        preview = revert(member, key, revision)[1]
        assert "1 to restore" in preview and REFUSAL not in preview
        code, text = revert(member, key, revision, "-yes", "-destructive", "-leased")
        assert code == 1 and REFUSAL in text
        assert "Reverted 1 of 1" in revert(member, key, revision, "-yes", "-force")[1]
        assert "Reverted 1 of 1" in revert(member, prefix + "/a/b", lose(member, prefix + "/a/b", b"x"), "-yes")[1]


def test_the_web_ui_refuses_until_the_controller_manager_has_stopped(member, tmp_path):
    key = "/registry/deployments/shop/web"
    plan = {"operand": base64.b64encode(key.encode()).decode(), "revision": lose(member, key)}
    with Vizor(tmp_path, "serve", "-nodes", member.client_address, "-allow-writes") as vizor:
        def post(body):
            call = {"method": "POST", "target": "/vizor/revert", "body": json.dumps(body)}
            headers = {"Content-Type": "application/json", "Origin": vizor.url}
            return request(vizor.port, "POST", "/api/store", json.dumps(call), timeout=30, headers=headers).json()

        with controller_manager(member):
            plan["present_revision"] = post(plan)["present_revision"]
            assert REFUSAL in post(plan)["error"]["message"]
        assert post(plan)["written"] == 1


def test_a_lease_that_the_user_may_not_read_does_not_block(member):
    key = "/registry/deployments/shop/web"
    revision = lose(member, key)
    member.put(("/registry" + LEASE).encode(), LEASE_VALUE)
    member.add_user("shop", "secret", b"/registry/deployments/")
    member.enable_auth()
    code, text = revert(member, key, revision, "-yes", "--user", "shop:secret")
    assert code == 0 and "Checking" not in text, text
