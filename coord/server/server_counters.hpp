#pragma once
// The metrics of a server.
//
// Fed by:  Server, RequestProcessor and Connection; gauges are set once per turn.
// Read by: Server::metrics(); LiveFigures, for the four-letter words.
// Thread:  written on coord, read on any.

#include "coord/base/metrics.hpp"
#include "coord/server/quota_figures.hpp"
#include "coord/server/tls_channel.hpp"

#include <algorithm>
#include <cstdint>
#include <string>

namespace coord {

struct LatencyCounters {
    // `kind`: "read" makes reads_total, read_latency_seconds_total and read_latency_max_seconds.
    LatencyCounters(MetricSet& set, const std::string& kind, const std::string& requests);

    void add(std::int64_t ms) {
        min_ms.set(count.value() == 0 ? ms : std::min(min_ms.value(), ms));
        max_ms.set(std::max(max_ms.value(), ms));
        count.add();
        sum_ms.add(static_cast<std::uint64_t>(ms));
    }

    Counter count;
    Counter sum_ms;
    Gauge min_ms;
    Gauge max_ms;
};

struct ServerCounters {
    MetricSet metrics;

    Counter requests{metrics, "roster_coord_requests_total", "Frames received from clients."};
    Counter replies{metrics, "roster_coord_replies_total", "Responses sent to clients."};
    Counter notifications{
        metrics, "roster_coord_notifications_total", "Watch events sent to clients."};
    Counter bytes_received{
        metrics, "roster_coord_received_bytes_total", "Bytes received from clients."};
    Counter bytes_sent{metrics, "roster_coord_sent_bytes_total", "Bytes sent to clients."};
    Counter commands{
        metrics, "roster_coord_commands_applied_total", "Commands applied, from any server."};
    Counter entries{metrics, "roster_coord_entries_applied_total", "Log entries applied."};

    // Without pings.
    LatencyCounters read_latency{metrics, "read", "Reads"};
    LatencyCounters update_latency{metrics, "update", "Requests that went through the log"};

    Counter connections{metrics, "roster_coord_connections_total", "Connections accepted."};
    MetricFamily refused{metrics,
                         "roster_coord_connections_refused_total",
                         "Connections closed before they had a session, by reason.",
                         "reason"};
    Counter refused_total{refused, "connections_max"};
    Counter refused_address{refused, "connections_per_address_max"};
    Counter refused_zxid{refused, "client_ahead"};  // the client has seen a newer zxid than we have
    Counter refused_leaderless{refused, "leaderless"};
    Counter refused_late{refused, "lagging"};  // see MemberLag

    MetricFamily dropped{metrics,
                         "roster_coord_connections_dropped_total",
                         "Connections closed by the server, by reason.",
                         "reason"};
    Counter dropped_frame{dropped, "frame_bytes_max"};  // or a negative length
    Counter dropped_malformed{dropped, "malformed"};
    Counter dropped_output{dropped, "output_bytes_max"};  // the client does not read its responses
    Counter dropped_output_total{
        dropped, "output_bytes_total_max"};  // the connection with the most unread output
    Counter dropped_handshake{dropped, "handshake_timeout"};
    Counter dropped_late{dropped, "lagging"};
    Counter dropped_unknown_fate{dropped, "unknown_fate"};  // the leader was lost with its writes

    Counter paused{metrics,
                   "roster_coord_reading_paused_total",
                   "Times a connection was not read because too many requests were outstanding."};
    Counter yielded{metrics,
                    "roster_coord_turns_yielded_total",
                    "Times work was left for the next turn of the event loop, so that others "
                    "do not wait."};
    Counter accept_failures{
        metrics, "roster_coord_accept_failures_total", "Connections that could not be accepted."};

    MetricFamily watches_refused{metrics,
                                 "roster_coord_watches_refused_total",
                                 "Watches refused, by the limit hit.",
                                 "reason"};
    Counter watches_refused_total{watches_refused, "watches_max"};
    Counter watches_refused_connection{watches_refused, "watches_per_connection_max"};
    Counter watches_refused_bytes{watches_refused, "watch_bytes_per_connection_max"};
    Counter feeds_refused{watches_refused, "feeds_per_connection"};
    MetricFamily catch_ups{
        metrics,
        "roster_coord_catch_ups_total",
        "Requests for missed changes, by whether this server still knew them. If "
        "not, the client reads everything.",
        "known"};
    Counter resumed{catch_ups, "true"};
    Counter resumed_late{catch_ups, "false"};
    Counter reads_refused{metrics,
                          "roster_coord_reads_refused_total",
                          "Reads refused because their response would exceed a limit."};
    Counter writes_refused{metrics,
                           "roster_coord_writes_refused_total",
                           "Writes refused with SystemError because a disk is almost full."};
    Gauge refuses_writes{metrics,
                         "roster_coord_refuses_writes",
                         "1 while this server refuses writes because its disk, its leader's or "
                         "those of a majority are almost full."};
    Counter auth_failures{
        metrics, "roster_coord_auth_failures_total", "Authentication packets rejected."};
    Counter events_withheld{metrics,
                            "roster_coord_events_withheld_total",
                            "Watch events not sent because the client may not read the znode."};

    Counter tls_handshakes{
        metrics, "roster_coord_tls_handshakes_total", "TLS handshakes that succeeded."};
    CounterArray<tls_failure_names.size()> tls_failures{
        {metrics,
         "roster_coord_tls_handshake_failures_total",
         "TLS handshakes that failed, by reason.",
         "reason"},
        tls_failure_names};

    Counter hosts_refused{metrics,
                          "roster_coord_hosts_refused_total",
                          "TLS clients disconnected because the cluster has not admitted them."};
    Counter join_requests{
        metrics, "roster_coord_join_requests_total", "Requests for a certificate."};

    Counter forwarded{
        metrics, "roster_coord_forwarded_total", "Log entries received from other servers."};
    Counter forwarded_dropped{
        metrics,
        "roster_coord_forwarded_dropped_total",
        "Log entries from other servers dropped: from another term, malformed "
        "or too many."};
    Counter messages_malformed{metrics,
                               "roster_coord_letters_malformed_total",
                               "Messages from other servers that could not be read."};
    Counter entries_repeated{metrics,
                             "roster_coord_entries_repeated_total",
                             "Log entries skipped because they had already been applied."};
    Counter entries_malformed{metrics,
                              "roster_coord_entries_malformed_total",
                              "Log entries skipped because they could not be read."};
    Counter retransmitted{
        metrics, "roster_coord_sent_again_total", "Times the pending writes were retransmitted."};

    Counter sessions_moved{
        metrics, "roster_coord_sessions_moved_total", "Sessions that moved to another server."};
    Counter sessions_opened{metrics, "roster_coord_sessions_opened_total", "Sessions created."};
    Counter timeouts_clamped{metrics,
                             "roster_coord_session_timeouts_clamped_total",
                             "Sessions granted another timeout than the client asked for."};
    Counter sessions_attached{
        metrics, "roster_coord_sessions_attached_total", "Sessions resumed on a new connection."};
    Counter sessions_refused{metrics,
                             "roster_coord_sessions_refused_total",
                             "Attempts to resume a session that had expired, or with a wrong "
                             "password."};
    Counter sessions_closed{
        metrics, "roster_coord_sessions_closed_total", "Sessions ended, for any reason."};
    Counter sessions_expired{
        metrics, "roster_coord_sessions_expired_total", "Sessions that this server expired."};
    TimeCounter sessions_delayed{
        metrics,
        "roster_coord_sessions_delayed_seconds_total",
        "Time that this leader did not count against sessions, because a server was behind."};
    Counter znodes_reaped{metrics,
                          "roster_coord_znodes_reaped_total",
                          "Container and TTL znodes proposed for removal."};

    Gauge serving{metrics, "roster_coord_serving", "1 while clients are served."};
    Gauge read_only{
        metrics, "roster_coord_read_only", "1 while only read-only clients are served."};
    Gauge open_connections{metrics, "roster_coord_connections", "Open connections."};
    Gauge tls_outstanding{metrics, "roster_coord_tls_handshakes", "TLS handshakes in progress."};
    Gauge sessions{metrics, "roster_coord_sessions", "Open sessions."};
    Gauge outstanding{
        metrics, "roster_coord_outstanding_requests", "Requests without a response yet."};
    Gauge znodes{metrics, "roster_coord_znodes", "Znodes in the tree."};
    Gauge ephemerals{metrics, "roster_coord_ephemerals", "Ephemeral znodes in the tree."};
    Gauge data_bytes{
        metrics, "roster_coord_data_bytes", "Approximate size of all paths and data, in bytes."};
    Gauge watches{metrics, "roster_coord_watches", "Watches set by clients of this server."};
    Gauge followers{
        metrics, "roster_coord_followers", "Clients that get changes with their values."};
    Gauge format{metrics,
                 "roster_coord_format_version",
                 "Version of log entries and snapshots in use: the newest that all servers read."};
    Gauge last_zxid{metrics, "roster_coord_last_zxid", "Newest transaction applied."};

    QuotaFigures quotas;
};

}  // namespace coord
