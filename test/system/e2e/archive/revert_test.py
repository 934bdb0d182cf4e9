"""Tests `graftd client revert` through etcd's API: its scopes, its credentials, and its care for Kubernetes."""

import base64
import json
import re

from system.e2e.archive import kubernetes_objects
from system.e2e.archive.archive_case import ArchiveCase, compact, delete, issue_certificates, now, values_of
from harness import ETCD
from harness.archive import output, revision_of, run
from harness.gateway import ALL_KEYS


class RevertGraftd(ArchiveCase):
    def write(self, pairs):
        """Writes each key in its own revision, and returns the last one."""
        return [self.source.put(key.encode(), value) for key, value in pairs.items()][-1]

    def revert(self, *arguments, exit_code=0):
        result = run("client", "-endpoints", self.source.client_url, "revert", "-yes", *arguments)
        self.assertEqual(result.returncode, exit_code, result.stdout + result.stderr)
        return result.stdout + result.stderr

    def revisions(self):
        """Returns the revision at which each key was last written."""
        return {base64.b64decode(entry["key"]).decode(): int(entry["mod_revision"]) for entry in self.source.keys()}

    def test_a_revert_covers_one_key_only_deleted_keys_or_a_pattern(self):
        source, _ = self.start_source()
        good = self.write(dict.fromkeys(("u/1", "u/1/mail", "u/2/mail", "u/2/name", "u/3/name"), b"old"))
        delete(source, b"u/1", range_end=b"u/3")
        self.write({"u/3/name": b"new", "u/4/name": b"new"})
        expected = values_of(source)
        for scope, key in ((("-exact", "u/1"), ["u/1"]), (("-glob", "u/*/mail"), ["u/1/mail", "u/2/mail"]),
                           (("-deleted", "u/"), ["u/2/name"])):
            self.revert("-to", good, *scope)
            expected.update(dict.fromkeys(key, "old"))
            self.assertEqual(values_of(source), expected, scope)

    def test_an_operand_that_matches_nothing_is_an_error_and_nothing_is_written(self):
        source, _ = self.start_source()
        good = self.write({"app/key": b"old"})
        before = delete(source, b"app/key")
        for scope, message in ((("app/", "typo/"), '"typo/" matches no key'), (("-exact", "app/"), "matches no key"),
                               (("-glob", "app/k"), "must match a whole key"), (("app/*",), "add -glob"),
                               (("-namespace", "shop"), 'belongs to the namespace "shop"')):
            self.assertIn(message, self.revert("-to", good, *scope, exit_code=1))
        self.assertEqual(revision_of(source), before)
        self.revert("-to", good, "app/*", "-glob")
        self.assertEqual(values_of(source), {"app/key": "old"})

    def test_a_namespace_returns_from_an_archive_with_owners_before_their_dependents(self):
        source, archive = self.start_source()
        archive.start().catch_up()
        encode = kubernetes_objects.encode
        stages = [{"/registry/namespaces/shop": encode("Namespace", "", "shop")},
                  {"/registry/deployments/shop/web": kubernetes_objects.deployment("shop", "web", 5),
                   "/registry/services/specs/shop/front": encode("Service", "shop", "front")},
                  {"/registry/replicasets/shop/web-1": encode("ReplicaSet", "shop", "web-1", owner="web")},
                  {f"/registry/configmaps/shop/{number}": encode("ConfigMap", "shop", str(number), owner="web-1")
                   for number in range(70)}]
        others = {"/registry/pods/shop2/pod": encode("Pod", "shop2", "pod"),
                  "/registry/pods/default/shop": encode("Pod", "default", "shop"),
                  "/registry/namespaces/shop2": encode("Namespace", "", "shop2")}
        for pairs in (*stages, others):
            self.write(pairs)
        archive.catch_up()
        good = now()
        deleted = delete(source, **ALL_KEYS)
        archive.catch_up()
        compact(source, deleted)
        printed = self.revert("-namespace", "shop", "-from", archive.path, "-to", good)
        self.assertIn("stop kube-controller-manager", printed)
        written = self.revisions()
        self.assertEqual(set(written), {key for stage in stages for key in stage})
        for owners, dependents in zip(stages, stages[1:]):
            self.assertLess(max(map(written.get, owners)), min(map(written.get, dependents)))

    def test_each_object_gets_a_revision_and_the_preview_asks_for_a_pause(self):
        source, _ = self.start_source()
        encrypted = b"k8s:enc:aescbc:v1:key:..."
        custom = json.dumps({"apiVersion": "example.com/v1", "kind": "Db", "metadata": {"name": "a"}}).encode()
        caveats = {"/registry/cronjobs/shop/a": "repeat a run", "/registry/services/specs/shop/a": "node ports",
                   "/registry/persistentvolumeclaims/shop/a": "returns as Lost",
                   "/registry/example.com/dbs/shop/a": "needs its CustomResourceDefinition"}
        objects = {**dict.fromkeys(caveats, encrypted), "/registry/example.com/dbs/shop/b": custom,
                   "/registry/configmaps/shop/a": kubernetes_objects.encode("ConfigMap", "shop", "a")}
        plain = {f"plain/{number}": b"text" for number in range(10)}
        good = self.write({**objects, **plain})
        delete(source, **ALL_KEYS)
        self.assertNotIn("kube-controller-manager", self.revert("-to", good, "plain/"))
        self.assertEqual(len(set(self.revisions().values())), 1)
        for key, caveat in caveats.items():
            printed = self.revert("-to", good, "-force", "-exact", key)
            self.assertIn("stop kube-controller-manager on every control-plane node", printed)
            self.assertEqual([text for text in caveats.values() if text in printed], [caveat])
        delete(source, **ALL_KEYS)
        self.revert("-to", good, "-force", "")
        written = self.revisions()
        self.assertEqual(len(set(written.values())), len(objects) + 1, written)

    def test_pods_and_jobs_are_left_to_their_controllers_unless_their_keys_are_named(self):
        source, _ = self.start_source()
        encode = kubernetes_objects.encode
        live = {"/registry/deployments/shop/web": kubernetes_objects.deployment("shop", "web", 5),
                "/registry/services/specs/shop/front": encode("Service", "shop", "front")}
        left = {"/registry/jobs/shop/migrate": encode("Job", "shop", "migrate"),
                "/registry/pods/shop/web-1-a": encode("Pod", "shop", "web-1-a", owner="web-1"),
                "/registry/pods/shop/hidden": b"k8s:enc:aescbc:v1:key:\xff",
                "/registry/replicasets/shop/web-1": encode("ReplicaSet", "shop", "web-1", owner="web"),
                "/registry/endpointslices/shop/front-a": encode("EndpointSlice", "shop", "front-a", owner="front")}
        returning = {"/registry/pods/shop/bare": encode("Pod", "shop", "bare"),
                     "/registry/secrets/shop/key": encode("Secret", "shop", "key", owner="web"),
                     "/registry/persistentvolumeclaims/shop/db": encode("PersistentVolumeClaim", "shop", "db", "web")}
        others = {"/registry/pods/other/hidden": b"k8s:enc:aescbc:v1:key:\xfe"}
        good = self.write(live | left | returning | others)
        backup = source.save()
        for key in left:
            delete(source, key.encode())
        for flags in (("-namespace", "shop", "-to", good), ("/registry/", "-deleted", "-from", backup),
                      ("-glob", "/registry/*/shop/*", "-destructive", "-force", "-to", good)):
            for key in returning:
                delete(source, key.encode())
            printed = self.revert(*flags)
            self.assertEqual(set(self.revisions()), {*live, *returning, *others}, printed)
            self.assertEqual(set(re.findall(r"(?m)^skip +(\S+) \(.+\)$", printed)), set(left))
        listed = output("client", "-endpoints", source.client_url, "revert", "-o", "json", "-to", good,
                        "/registry/replicasets/")
        self.assertEqual(json.loads(listed),
                         {"action": "skip", "key": "/registry/replicasets/shop/web-1", "reason": "its owner is live"})
        self.revert("-to", good, re.search(r"To restore one anyway, revert its key with (\S+)\.", printed)[1], *left)
        self.assertLess(set(left), set(self.revisions()))

    def test_objects_that_were_being_deleted_need_an_earlier_moment_or_force(self):
        source, archive = self.start_source()
        archive.start().catch_up()
        namespace, pod = "/registry/namespaces/shop", "/registry/pods/shop/pod"
        for is_being_deleted in (False, True):
            late = self.write({
                namespace: kubernetes_objects.encode("Namespace", "", "shop", is_being_deleted=is_being_deleted),
                pod: kubernetes_objects.encode("Pod", "shop", "pod", is_being_deleted=is_being_deleted)})
        deleted = delete(source, **ALL_KEYS)
        archive.catch_up()
        compact(source, deleted)
        past = ("-from", archive.path, "-to")
        self.assertIn("already being deleted", self.revert(pod, *past, late))
        printed = self.revert("-namespace", "shop", *past, late, exit_code=1)
        command = re.search(r"choose a moment before it began, which `(.*)` shows", printed)[1]
        self.assertEqual(self.revisions(), {})
        listed = output("client", *command.split(), "-from", archive.path, namespace)
        marked = int(re.search(r"(?m)^(\d+) .* put .*\n(?: .*\n)*? +\+ +deletionTimestamp", listed)[1])
        self.assertIn("an empty value", self.revert("-namespace", "", "/", *past, late, exit_code=2))
        self.revert(pod, *past, late, "-force")
        self.assertEqual(list(self.revisions()), [pod])
        self.assertIn("To keep one, revert its key with -exact",
                      self.revert("-namespace", "shop", *past, marked - 1, exit_code=1))
        self.revert("-exact", pod, *past, marked - 1)
        self.assertIn("Nothing differs", self.revert("-namespace", "shop", *past, marked - 1))

    def test_live_objects_need_their_exact_key_or_the_destructive_flag(self):
        source, _ = self.start_source()
        web, claim = "/registry/deployments/shop/web", "/registry/persistentvolumeclaims/shop/data"
        good = self.write({web: kubernetes_objects.deployment("shop", "web", 5)})
        last = self.write({web: kubernetes_objects.deployment("shop", "web", 0),
                           claim: kubernetes_objects.encode("PersistentVolumeClaim", "shop", "data")})
        self.assertIn("0 to delete, 2 to skip", self.revert("-to", good, "-namespace", "shop", "-force"))
        self.assertEqual(revision_of(source), last)
        self.revert("-to", good, "-exact", web, claim)
        self.assertEqual(self.revisions(), {web: last + 1, claim: last})
        self.assertIn("bypasses their finalizers", self.revert("-to", good, "/registry/", "-destructive"))
        self.assertEqual(list(self.revisions()), [web])

    def test_a_secret_with_a_retired_encryption_key_is_skipped_unless_forced(self):
        source, _ = self.start_source()
        old, current, plain = (f"/registry/secrets/shop/{name}" for name in ("old", "current", "plain"))
        good = self.write({old: b"k8s:enc:aescbc:v1:key1:\xff", current: b"k8s:enc:aescbc:v1:key2:\xff",
                           plain: kubernetes_objects.encode("Secret", "shop", "plain")})
        delete(source, **ALL_KEYS)
        self.write({"/registry/secrets/other/live": b"k8s:enc:aescbc:v1:key2:\xfe"})
        printed = self.revert("-namespace", "shop", "-to", good, exit_code=1)
        self.assertEqual(re.findall(r"(?m)^skip +(\S+)", printed), [plain, old])
        self.assertEqual(set(self.revisions()) & {old, current, plain}, {current})
        self.revert("-namespace", "shop", "-to", good, re.search(r"Use (\S+) only if", printed)[1])
        self.assertLess({old, current, plain}, set(self.revisions()))

    def test_a_revert_logs_in_and_needs_permission_only_for_its_keys(self):
        source, _ = self.start_source()
        good = self.write({"app/key": b"old", "private": b"old"})
        delete(source, **ALL_KEYS)
        source.add_user("ann", "password", b"app/")
        source.enable_auth()
        for login, prefix, message in (((), "app/", "user name is empty"), (("--user=ann:wrong",), "app/", "password"),
                                       (("--user=ann:password",), "private", "permission denied")):
            self.assertIn(message, self.revert(*login, prefix, "-to", good, exit_code=1))
        self.revert("--user=ann:password", "app/", "-to", good)
        self.assertEqual(values_of(source), {"app/key": "old"})

    def test_a_revert_works_over_tls_with_a_client_certificate(self):
        cluster = self.new_cluster(scheme="https")
        flags = issue_certificates(cluster)
        self.source = cluster.run(self.program)
        good = self.write({"app/key": b"old"})
        self.write({"app/key": b"new"})
        self.revert(*flags, "app/", "-to", good)
        self.assertEqual(values_of(self.source), {"app/key": "old"})


class RevertEtcd(RevertGraftd):
    program = ETCD

    def test_a_time_needs_an_archive_because_etcd_records_none(self):
        source, archive = self.start_source()
        archive.start().catch_up()
        self.write({"app/key": b"old"})
        archive.catch_up()
        good = now()
        delete(source, b"app/key")
        archive.catch_up()
        result = run("client", "-endpoints", source.client_url, "-timeout", "1s", "revert", "app/", "-to", good, "-yes")
        self.assertNotEqual(result.returncode, 0)
        self.assertIn("add -from ARCHIVE", result.stderr)
        self.revert("app/", "-to", good, "-from", archive.path)
        self.assertEqual(values_of(source), {"app/key": "old"})
