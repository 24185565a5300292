#pragma once
// The TCP links between members. They form the cluster and carry Raft's messages and snapshots.
//
// Fed by:  Server, with the configuration; Node, through PeerTransport; the network.
// Read by: Node, through the listener.
// Thread:  coord. metrics(), waiting() and state() may be called from any thread.
// Holds:   each pair of members has one link. Both dial while there is none. The connection of the
//          member with the smaller id always becomes the link, and the other's only if there is
//          still none after an election timeout. No message is accepted before both sides have
//          proven to be members of the same cluster. Other servers can only exchange Hellos, and
//          are listed if they are waiting to be added.
// Fails:   the constructor throws std::runtime_error with one line that tells the operator what to
//          do. Connections from other clusters or programs are refused, counted, and logged at a
//          limited rate.

#include "coord/base/tls_context.hpp"
#include "coord/base/tls_peer.hpp"
#include "coord/raft/formation.hpp"
#include "coord/raft/peer_transport.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace coord {

struct PeerLinksOptions {
    std::string listen = {};   // "10.0.0.1:2888"; port 0 takes any free port
    std::string address = {};  // this member's address for others; empty: where it listens
    std::optional<TlsOptions> tls = {};  // each side's certificate must name its host
    // The cluster has its own certificate authority: certificates must also be for a server, and
    // name its member id.
    bool names_members = false;
    std::function<bool(const TlsPeer&)> accepts = {};  // further conditions; empty: none
    // Gets each new link. `socket` returns -1 once that is closed. May be empty.
    std::function<void(MemberId peer, std::function<int()> socket)> on_link = {};
    std::filesystem::path snapshots = {};  // the directory of this member's snapshots
    std::chrono::milliseconds election_timeout{300};
    std::chrono::milliseconds connect_timeout{1000};
    std::chrono::milliseconds handshake_timeout{3000};
    std::chrono::milliseconds retry_first{20};
    std::chrono::milliseconds retry_longest{500};
    std::size_t queue_bytes_max = std::size_t{64} << 20U;  // per peer
    std::size_t handshakes_max = 256;                      // accepted connections without a Hello
    std::size_t handshakes_per_address_max = 64;
    std::size_t snapshots_sent_max = 4;
    std::size_t snapshot_bytes_per_second = std::size_t{64} << 20U;
};

class PeerLinks final : public PeerTransport {
public:
    PeerLinks(boost::asio::io_context& io, PeerLinksOptions options);
    ~PeerLinks() override;

    [[nodiscard]] const std::string& address() const;

    // Starts a member of a cluster. It also asks `servers` for the addresses of the other members.
    void join(MemberId self, const ClusterIdentity& identity, std::vector<std::string> servers);
    // Starts a server without a cluster. It founds one together with all `servers`, including
    // itself, or joins a cluster that has added it. `founded` is then called once, from the event
    // loop. It must write the identity to disk before it returns.
    void form(MemberId self,
              std::vector<std::string> servers,
              std::function<void(const ClusterIdentity&)> founded);

    void start(Listener listener) override;
    void stop() override;
    void set_members(const std::vector<Member>& members) override;
    void send(const Message& message) override;
    bool send_app_message(MemberId to, std::string message) override;
    [[nodiscard]] bool is_connected(MemberId peer) const override;
    void fetch_snapshot(MemberId from,
                        const SnapshotMetadata& snapshot,
                        std::filesystem::path into,
                        std::function<void(Result<void>)> done) override;

    // Without TLS, a member proves its identity by its source address. Release 234c154 connects
    // from any of its host's addresses. While such a server may be left in the cluster, this allows
    // any address.
    void trust_sources(bool trusts);
    // Returns true if there is a link to a member that connects from another address.
    [[nodiscard]] bool has_unproven() const;

    // Reloads the certificates now instead of when a change is noticed.
    void reload_tls();

    // Servers that have recently asked to be added. An operator can add them.
    [[nodiscard]] std::vector<Member> waiting() const;
    // Those of them that have never been in a cluster.
    [[nodiscard]] std::vector<Member> newcomers() const;
    // Tells the operator what this server needs to become a member; empty for a member.
    [[nodiscard]] std::string state() const;
    [[nodiscard]] std::vector<Metric> metrics() const override;

private:
    struct Parts;
    std::shared_ptr<Parts> parts_;  // its coroutines may outlive this object by a turn
};

}  // namespace coord
