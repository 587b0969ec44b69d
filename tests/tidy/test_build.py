"""A user's build needs little, and CTest neither loses a test nor hides a failure."""

import json
import re
import shutil
import subprocess
from collections import Counter

import pytest
from project import ROOT, lacks, output_of

pytestmark = pytest.mark.ci
PRINT_MARKS = """
def pytest_itemcollected(item):
    print("marks", item.nodeid.partition("::")[0], *(name for name in ("ci", "full") if item.get_closest_marker(name)))
"""


def test_missing_libraries_stop_only_a_build_that_demands_them(tmp_path):
    configure = ["cmake", "-S", ROOT, "-B", tmp_path, *(f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in ("GTest", "benchmark"))]
    printed = output_of(*configure)
    assert "The tests are not built" in printed and "The benchmarks are not built" in printed
    demanded = subprocess.run([*configure, "-DQUORUMLOCK_TESTS=ON"], text=True, capture_output=True, check=False)
    assert demanded.returncode != 0 and "GoogleTest" in demanded.stderr and "-DQUORUMLOCK_TESTS=OFF" in demanded.stderr


def test_ccache_notices_each_change_of_a_precompiled_header(tmp_path, monkeypatch):
    if not shutil.which("ccache"):
        lacks("ccache")
    for name, value in {"CCACHE_DIR": tmp_path / "cache", "CCACHE_BASEDIR": tmp_path}.items():
        monkeypatch.setenv(name, str(value))
    (tmp_path / "CMakeLists.txt").write_text(f"""
        cmake_minimum_required(VERSION 4.4)
        project(trial CXX)
        include("{ROOT}/cmake/target_options.cmake")
        # Otherwise ccache ignores files that are as new as these.
        list(TRANSFORM CMAKE_CXX_COMPILER_LAUNCHER APPEND ,include_file_ctime,include_file_mtime REGEX SLOPPINESS)
        add_executable(trial main.cpp)
        target_precompile_headers(trial PRIVATE header.h)""")
    for comment, in_header, in_source in [("old", 0, 0), ("longer", 0, 1), ("longer", 2, 1)]:
        (tmp_path / "header.h").write_text(f"#pragma once\n// {comment}\nconstexpr int kCode = {in_header};\n")
        (tmp_path / "main.cpp").write_text(f'#include "header.h"\nint main() {{ return kCode + {in_source}; }}\n')
        output_of("cmake", "-B", "build", "-G", "Ninja", cwd=tmp_path)
        output_of("cmake", "--build", "build", "--clean-first", cwd=tmp_path)
        assert subprocess.run([tmp_path / "build/bin/trial"], check=False).returncode == in_header + in_source


def test_each_script_test_has_one_entry_at_its_level(tmp_path, monkeypatch):
    (tmp_path / "CTestTestfile.cmake").write_text(f'set(root "{ROOT}")\ninclude("{ROOT}/tests/scripts.cmake")\n')
    entries = Counter()
    for entry in json.loads(output_of("ctest", "--show-only=json-v1", "-L", "scripts", cwd=tmp_path))["tests"]:
        level = entry["name"].rpartition(".")[2]
        entries[entry["command"][-1], level if level in ("ci", "full") else ""] += 1
    (tmp_path / "print_marks.py").write_text(PRINT_MARKS)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    collected = output_of(ROOT / "tools/pytest", "--collect-only", "-qqs", "-p", "print_marks", cwd=ROOT)
    tests = [line.split()[1:] for line in collected.splitlines() if line.startswith("marks ")]
    assert len(tests) > 300
    assert {file for file, *marks in tests if entries[f"tests/{file}", marks[-1] if marks else ""] != 1} == set()


def test_each_entry_runs_at_one_level_and_the_slow_ones_run_weekly(tmp_path):
    shutil.copy(ROOT / "CMakePresets.json", tmp_path)
    (tmp_path / "build/release").mkdir(parents=True)
    programs = {"sim.seeds": "sim;everyday", "sim.lua54": "sim", "model.case": "model", "fuzz.reader": "fuzz", "dapr.case": "dapr"}
    (tmp_path / "build/release/CTestTestfile.cmake").write_text(f'set(root "{ROOT}")\ninclude("{ROOT}/tests/scripts.cmake")\n' + "".join(
        f'entry({name} "{labels}" true)\n' for name, labels in programs.items()))

    def entries(preset):
        return re.findall(r"Test +#\d+: (\S+)", output_of("ctest", "--preset", preset, "-N", cwd=tmp_path))

    assert sorted(entries("everyday") + entries("ci") + entries("full")) == sorted(entries("release"))
    slow = {"sim.lua54", "dapr.case", *(name for name in entries("full") if name.startswith("upgrade."))}
    assert slow <= set(entries("weekly")) < set(entries("full"))


@pytest.mark.parametrize(("declared", "presets"), [
    ("[]", ["ci", "full"]),
    ("pytest.mark.everyday", ["everyday", "full"]),
    ("[pytest.mark.ci,\n              pytest.mark.weekly]", ["full", "full", "weekly"]),
    ("[pytest.mark.ci, pytest.mark.full_weekly]", ["ci", "full", "weekly"])])
def test_a_script_declares_its_level_whatever_its_name(tmp_path, declared, presets):
    shutil.copy(ROOT / "CMakePresets.json", tmp_path)
    (tmp_path / "build/release").mkdir(parents=True)
    (tmp_path / "build/release/CTestTestfile.cmake").write_text(f'set(root "{tmp_path}")\ninclude("{ROOT}/tests/scripts.cmake")\n')
    (tmp_path / "tests/upgrade").mkdir(parents=True)
    for name in ("test_any", "test_other"):
        (tmp_path / f"tests/upgrade/{name}.py").write_text(f"\npytestmark = {declared}\n\n@pytest.mark." + "full\ndef test_slow(): pass\n")
        assert [preset for preset in ("everyday", "ci", "full", "weekly")
                for _ in re.findall(f"upgrade[.]{name}", output_of("ctest", "--preset", preset, "-N", cwd=tmp_path))] == presets


def test_every_outcome_is_counted(tmp_path):
    (tmp_path / "CTestTestfile.cmake").write_text("""
        add_test(passes true)
        add_test(fails false)
        add_test(not_built no-such-program)
        add_test(skips sh -c "exit 77")
        set_tests_properties(skips PROPERTIES SKIP_RETURN_CODE 77)
        add_test(shard echo "[  PASSED  ] 10 tests.")
        add_test(script echo "5 passed, 2 skipped, 9 deselected in 61.00s (0:01:01)")
        add_test(bad_script sh -c "echo 2 failed, 1 passed, 1 error in 0.1s && false")""")
    subprocess.run(["ctest", "--output-junit", "results.xml"], cwd=tmp_path, check=False)
    printed = output_of(ROOT / "tools/results.py", tmp_path / "results.xml")
    assert printed.splitlines() == ["17 5 3", "fails", "not_built", "bad_script"]


def test_a_script_keeps_its_counts_and_reports_its_cpu_time(tmp_path):
    (tmp_path / "busy").write_text("5 passed in 1.00s\nCPU time: 60 s + 5 s\n")
    (tmp_path / "CTestTestfile.cmake").write_text(f"""
        set(root "{tmp_path}")
        include("{ROOT}/tests/scripts.cmake")
        entry(script.quick scripts echo "2 passed in 0.10s")
        entry(script.fails scripts false)
        add_test(script.busy cat busy)""")
    subprocess.run(["ctest", "-R", "^script", "--output-junit", "results.xml"], cwd=tmp_path, check=False)
    results = [ROOT / "tools/results.py", tmp_path / "results.xml"]
    assert "CPU time: 0 s + 0 s" in results[1].read_text().partition("script.busy")[0]
    assert output_of(*results).splitlines() == ["7 1 0", "script.fails"]
    assert output_of(*results, "--cpu") == "CPU time of script.busy: 1 min 5 s\n"


def test_a_skipped_test_says_what_it_needs(tmp_path):
    (tmp_path / "case").write_text("../a_test.cpp:7: Skipped\nthis test needs IPv6\n")
    (tmp_path / "script").write_text("SKIPPED [2] tests/support/project.py:25: this test needs an SDK: install it\n")
    (tmp_path / "CTestTestfile.cmake").write_text("add_test(case cat case)\nadd_test(script cat script)")
    output_of("ctest", "--output-junit", "results.xml", cwd=tmp_path)
    assert output_of(ROOT / "tools/results.py", tmp_path / "results.xml", "--skipped").splitlines() == [
        "skipped in case: this test needs IPv6", "skipped in script: this test needs an SDK: install it"]


def test_a_failed_entry_names_its_failed_cases(tmp_path):
    (tmp_path / "shard").write_text("../lease.h:97: Failure\n[  FAILED  ] Redis/Suite.case/x4, where GetParam() = x4\n[  FAILED  ] 1 test\n")
    (tmp_path / "script").write_text("FAILED tests/test_a.py::test_b[0.7.0] - AssertionError\n")
    (tmp_path / "CTestTestfile.cmake").write_text("""
        add_test(shard sh -c "cat shard && false")
        add_test(script sh -c "cat script && false")""")
    subprocess.run(["ctest", "--output-junit", "results.xml"], cwd=tmp_path, check=False)
    printed = output_of(ROOT / "tools/results.py", tmp_path / "results.xml")
    assert printed.splitlines()[1:] == ["shard  # lease.h:97, Redis/Suite.case/x4", "script  # tests/test_a.py::test_b[0.7.0]"]


def test_a_failed_entry_names_the_failed_cases_of_a_package(tmp_path):
    lines = ["[ERROR] Failures:", "[ERROR]   MutexTest.waits:40 too late", "FAILED A_lock_is_lost", "✖ failing tests:", "✖ a job runs"]
    (tmp_path / "suite").write_text("".join(f"E       {line}\n" for line in lines))
    (tmp_path / "CTestTestfile.cmake").write_text('add_test(suite sh -c "cat suite && false")')
    subprocess.run(["ctest", "--output-junit", "results.xml"], cwd=tmp_path, check=False)
    printed = output_of(ROOT / "tools/results.py", tmp_path / "results.xml")
    assert printed.splitlines()[1:] == ["suite  # MutexTest.waits:40 too late, A_lock_is_lost, a job runs"]
