"""The goals that a long run must reach. A simulator finds no fault in a state that it never has."""

import itertools
import pathlib
import tomllib

from commands import COMMANDS, MANNERS
from plan import FEATURES
from steps import KINDS

LONG_RUN = 1000  # seeds
PROBLEMS = pathlib.Path(__file__).resolve().parents[2] / "agent/status/problems.toml"
# The last ones are rows and columns of the table of times, in which a request has failed.
SITUATIONS = {"a lock was taken", "a drain waited for the core", "coreless by dns", "unreachable by virtual", "frozen by connection", "role by connection"}

# The problems of `roster status` that a long run need not reach, by the reason.
OUT_OF_REACH = {
    "it needs systemd": "unit_refused unit_id_taken unit_without_port port_closed process_ended repair_failed repair_refused systemd_unreachable "
        "unit_port_doubtful unit_without_drain",
    "it needs an xDS client": "xds_client_behind xds_client_refused xds_not_listening",
    "it needs a real kernel that refuses something": "listeners_unknown hook_failing hook_impaired closing_failed sockets_unknown accept_failing "
        "directory_not_watched name_links_failing disk_stuck",
    "it needs wrong files, labels or rights": "sink_empty configuration_refused file_refused declaration_refused directory_not_read container_refused "
        "container_unreadable container_left_out kubernetes_refused kubernetes_left_out kubernetes_merged consul_refused consul_left_out import_refused "
        "address_lost address_loopback policy_invalid tree_forbidden imports_left_out rule_not_shared host_ignores_rule external_unchecked "
        "access_open alerts_command_missing certificate_refused cluster_not_used declaration_ignored dev_open dns_forward_loop dns_name_invalid "
        "file_not_read files_edited grant_ignored list_faulty no_dns_name quota_exceeded sink_incomplete variable_literal variable_unknown "
        "metadata_ignored virtual_needs_ipv4 virtual_ranges_differ znode_skipped "
        "dns_hostname_hidden dns_hostname_not_followed dns_hostname_short dns_hostname_unknown "
        "host_refused secret_distrusted server_not_admitted token_ending too_few_voters",
    "it needs far more data": "virtual_range_full virtual_range_too_small core_memory_full keys_large caller_busy external_behind "
        "dns_incomplete logins_full more_problems too_many_expectations",
    "it needs a bug of the agent": "entry_quarantined quarantine_not_saved",
    "it needs a master that still reports, but cannot do its work": "job_stuck virtual_addresses_missing virtual_addresses_not_written",
    "it needs programs that the simulator does not play": "dns_answer_filtered share_failing restart_failed ensemble_too_old login_keys_failing "
        "logins_ending",
    "a long run may miss it, because fewer than one seed in 200 has it": "certificate_not_renewed site_trust_broken snapshot_failing "
        "virtual_addresses_not_saved",
    "no seed is known to have it": "alerts_failing authority_ending backup_failing backup_overdue certificate_ending disk_nearly_full node_id_shared "
        "registration_lost restart_awaited roles_not_saved services_not_remembered sink_site_unknown standby_late",
}


def list_problems() -> list[str]:
    """Returns the names of all problems and findings."""
    return [name for section in tomllib.loads(PROBLEMS.read_text()).values() for name in section]


def list_goals() -> set[str]:
    excused = " ".join(OUT_OF_REACH.values()).split()
    return ({f"step {kind}" for kind in KINDS} | {f"command {command} {manner}" for command in COMMANDS for manner in MANNERS}
            | {f"problem {name}" for name in list_problems() if name not in excused} | SITUATIONS
            | {f"features {one} and {other}" for one, other in itertools.combinations(sorted(FEATURES), 2)})
