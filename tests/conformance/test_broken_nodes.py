"""Shows that the conformance suite bites: a node with a flaw fails the case that guards against it,
and the same case passes for the sound node.
"""

import re
import subprocess

import pytest
from project import BIN

pytestmark = [pytest.mark.ci, pytest.mark.weekly]

# The flaw, and the case that must find it.
FLAWS = [
    ("grants_twice", "ProviderTest.a_held_lock_excludes_others_and_says_contended"),
    ("grants_twice", "NodeTest.one_token_holds_a_resource_until_it_is_released"),
    ("inspects_nothing", "ProviderTest.inspect_reports_who_holds_a_resource"),
    ("releases_for_anybody", "ProviderTest.a_wrong_token_touches_nothing"),
    ("shortens", "NodeTest.an_extension_lengthens_and_never_shortens"),
    ("expires_early", "ProviderTest.nobody_else_gets_a_lock_before_its_validity_ends"),
    ("expires_early", "NodeTest.a_lease_ends_and_not_before_its_ttl"),
    ("cuts_names", "ProviderTest.names_are_any_bytes_from_1_to_4096"),
    ("never_undoes", "ProviderTest.a_dropped_acquire_leaves_nothing"),
    ("never_undoes", "NodeTest.an_undo_reaches_an_acquire_that_was_given_up"),
    ("answers_at_once", "NodeTest.after_close_it_fails_with_a_cause"),
    ("answers_twice", "NodeTest.every_ask_has_one_answer"),
    ("answers_what_was_given_up", "NodeTest.what_was_given_up_gets_no_answer"),
    ("cannot_extend_unsaid", "ProviderTest.extend_lengthens"),
    ("cannot_extend_unsaid", "NodeTest.it_says_who_it_is_and_what_it_can_do"),
    ("can_extend_denied", "ProviderTest.extend_lengthens"),
]


def failed(case, name):
    """Whether the case fails for this node; it must have run."""
    test = f"Broken/{case}/{name}"
    result = subprocess.run([BIN / "broken_nodes", f"--gtest_filter={test}"], capture_output=True, text=True,
                            timeout=110, check=False)
    if f"RUN      ] {test}" not in result.stdout:
        pytest.fail(f"{test} did not run:\n{result.stdout}{result.stderr}")
    reported = re.search(rf"FAILED  \] {re.escape(test)}", result.stdout) is not None
    if reported != (result.returncode != 0):
        pytest.fail(f"{test} ended with {result.returncode}:\n{result.stdout}{result.stderr}")
    return reported


@pytest.mark.parametrize(("flaw", "case"), FLAWS)
def test_the_case_finds_the_flaw(flaw, case):
    assert failed(case, flaw)


@pytest.mark.parametrize("case", sorted({case for _, case in FLAWS}))
def test_the_case_passes_for_a_sound_node(case):
    assert not failed(case, "sound")
