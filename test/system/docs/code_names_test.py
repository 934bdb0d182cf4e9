"""Checks that the functions, scenarios and mutants which the pages about the code name still exist."""

import re

import pytest

from harness import REPOSITORY

pytestmark = pytest.mark.without_graftd
SIMULATION = REPOSITORY / "test/simulation"
RAFT_PAGE = (REPOSITORY / "docs/internals/raft.md").read_text("utf-8")
RULES = re.findall(r"^\| .+ \| `(.+)` \| `(.+)` \| `(.+)` \|$", RAFT_PAGE, re.M)


def class_bodies():
    """Returns the declaration of each class of the product by its name, without comments."""
    bodies = {}
    for layer in ("core", "store", "net", "viz", "cmd"):
        for path in (REPOSITORY / layer).rglob("*.hpp"):
            code = re.sub(r"//.*", "", path.read_text("utf-8"))
            for name, body in re.findall(r"^(?:class|struct) (\w+)[^;{]*\{\n(.*?)^\};", code, re.M | re.S):
                bodies[name] = bodies.get(name, "") + body
    return bodies


@pytest.mark.parametrize("page", ["raft.md", "architecture.md"])
def test_each_named_member_is_declared_in_its_class(page):
    text = (REPOSITORY / "docs/internals" / page).read_text("utf-8")
    names = set(re.findall(r"`([A-Z]\w+)::(\w+)[`(]", text)) - {("Delivery", "after_fsync")}
    bodies = class_bodies()
    assert len(names) > 20
    assert [name for name in sorted(names)
            if not re.search(rf"[ &*]{name[1]}( ?[(;{{]| =)", bodies.get(name[0], ""))] == []


def test_each_rule_of_figure_2_has_a_scenario_and_a_mutant():
    scenarios = {path.stem for path in SIMULATION.glob("scenarios/*/*.scenario")}
    mutants = {name for path in SIMULATION.glob("mutants/*.mutants")
               for name in re.findall(r"^== (.+)$", path.read_text("utf-8"), re.M)}
    assert len(RULES) > 20
    assert {scenario for _, scenario, _ in RULES} - scenarios == set()
    assert {mutant for _, _, mutant in RULES} - mutants == set()
    assert set(re.findall(r"`(M25_\w+)`", RAFT_PAGE)) == {name for name in scenarios if name.startswith("M25_limit")}
