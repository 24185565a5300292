#!/usr/bin/python3
"""The kinds of input that Roster once misread, what was found beside the first example of each, and the result of its tests.

usage: tests/bench/input_bench.py [BUILD] [--only WORD]      (default: build/release)

It runs the tests with ctest, so BUILD needs the target all_tests. Some of them are skipped without root.
"""

import argparse
import pathlib
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
# A test is a suite or a case of GoogleTest, or a script of tests/system.
KINDS = (
    ("selectors", 'a push by zone reached absent hosts; `"On": []` meant all', ("SelectorGrammar", "HostChoice")),
    ("HCL and JSON files", "`deny` lost to a later rule; a lone CR hid the rest", ("HclText", "Policy", "ConsulServices")),
    ("jobs that start daemons", "daemons also died after a repair", ("system.job_units_test",)),
    ("links among pushed files", "cron and logrotate did not follow them either", ("system.file_readers_test",)),
    ("a session's size in ZooKeeper", "progress znodes count too", ("system.foreign_ensemble_test",)),
    ("changes of members", "a new leader undid demotions", ("Simulation.the_next_leader_finishes_every_change_of_members",)),
    ("ignored parts of requests", "`replace=false` meant true; `?dc=other` wrote here; a repeated field took the last",
     ("Inputs", "CatalogWrites")),
    ("names in DNS", "aliases looped through tags; two SRV records overwrote each other", ("LoopingAliases", "system.dns_update_test")),
    ("names in another case", "event filters and prepared queries knew one spelling", ("UserEvent", "PreparedQuery", "system.sinks_test")),
    ("times and durations", "three more readers; a plus in a query string", ("Moments", "Duration")),
    ("users on hosts without a server", "`elect`, `barrier` and `queue` failed too", ("system.core_rights_test",)),
    ("systemd and disks", "`ExecStartPost=`; ext4 says `rw` after an error", ("system.units_test",)),
    ("nginx and nscd", "the page's drains looked foreign", ("system.page_tls_test", "system.nss_roster_test")),
    ("control characters", "checks and keys could not be removed", ("system.text_test",)),
    ("gaps in the journal", "locks and ended sessions left no entry", ("system.journal_test",)),
    ("names that a host resolved before", "private answers outside the search domains, `.local`, single labels, slow servers, macvlan, a kubelet's pods",
     ("system.host_resolvers_test", "system.resolver_service_test")),
    ("the order at boot; Cilium", "an agent that follows a part had no names either; a hook that is taken away", ("system.virtual_setup_test",)),
    ("secrets in messages and metadata", "keys in place of paths, URLs, flags, the arguments of failed commands",
     ("SecretText", "SecretValues", "system.environment_test")),
    ("servers at a new address", "the fetch of a snapshot; a server that has no vote yet", ("PeerLinksTest", "system.named_servers_test")),
    ("instances that cannot work", "a mistyped check, a misspelt `targetPort`, a slice without a port",
     ("ContainerDeclaration", "system.container_engine_test", "system.kubernetes_test")),
    ("spellings of one name", "status, numbers, the gate, rights, sessions, elections, external nodes", ("system.spellings_test",)),
    ("quotes and CRs", "lists, comments, the node's name, tokens, Consul's variables", ("Unquoted", "system.environment_test")),
    ("odd labels", "labels of Kubernetes' Services; Traefik's default route", ("system.containers_test",)),
    ("`validate`", "token files, `[consul]`, missing programs and users, links without a target", ("system.configuration_test",)),
    ("commands that did something else, and wrong causes", 'lists that swallowed a word, `--cas ""`, `drain ""`, a 404 that meant "empty"',
     ("system.command_line_test", "system.rights_test", "system.openapi_test")),
    ("the examples", "`three_agents` needed a checkout; dead links of libnss-roster", ("system.examples_test", "system.compose_test")),
    ("first files, rolling jobs, removal, revoked names", "sinks without `pid_file`; `--on host1,host2`; the hook of another `data_dir`",
     ("system.sinks_test", "system.jobs_test", "system.package_test", "AdmissionsTest")),
)


def run_test(build: pathlib.Path, test: str) -> tuple[bool, str]:
    """Returns whether no case has failed and at least one has been found, and the counts of the cases."""
    log = build / "Testing/Temporary/LastTest.log"
    log.unlink(missing_ok=True)
    subprocess.run(["ctest", "--test-dir", build, "--quiet", "--tests-regex", "^" + test.replace(".", r"\.") + r"(\.|$)"], check=False)
    summary = subprocess.run([ROOT / "tests/summary", log], stdout=subprocess.PIPE, text=True, check=False)
    return summary.returncode == 0, summary.stdout.splitlines()[-1]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", nargs="?", type=pathlib.Path, default=ROOT / "build/release")
    parser.add_argument("--only", metavar="WORD", default="", help="only the kinds with this word")
    options = parser.parse_args()
    if not (options.build / "CTestTestfile.cmake").exists():
        parser.error(f"{options.build} is not a build folder with tests")
    kinds = [kind for kind in KINDS if options.only in kind[0]]
    if not kinds:
        parser.error(f"no kind has the word {options.only}")
    print("| kind | found beside the example | test | result |\n|---|---|---|---|")
    is_good = True
    for kind, found, tests in kinds:
        results = [run_test(options.build, test) for test in tests]
        is_good = is_good and all(has_passed for has_passed, _ in results)
        names = "; ".join(f"`{test}`" for test in tests)
        print(f"| {kind} | {found} | {names} | {'; '.join(counts for _, counts in results)} |", flush=True)
    return 0 if is_good else 1


if __name__ == "__main__":
    raise SystemExit(main())
