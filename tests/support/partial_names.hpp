#pragma once
// The DNS server of an agent that follows "web" and the node "host1". The service "db" exists, too.

#include "agent/discovery/following/coverage.hpp"
#include "dns/names/gaps.hpp"
#include "tests/support/dns_face.hpp"

#include <memory>
#include <vector>

namespace support {

class PartialNames : public dns::ForwardSource {
public:
    PartialNames() {
        auto step = publication(1);
        step.directory = std::make_shared<const agent::catalog::NameList>(
            agent::catalog::NameList({"db", "web"}));
        step.nodes = {{.after = host1}};
        step.services = {{.after = make_service("web", {{.node = host1}})}};
        face.compiler.apply(step);
        coverage.add_new(step);
    }

    void borrow_db() { face.publish({make_service("db", {{host1, "10.0.0.7"}})}); }
    // Returns the query as a listener would hand it over; nothing if it was answered.
    std::optional<dns::ForwardedQuery> hold(Message message) {
        const dns::ReadSection section;
        dns::Exchange exchange;
        exchange.query_bytes = message.bytes.size();
        message.bytes.resize(1232);
        exchange.buffer = message.bytes;
        exchange.client = face.client;
        face.responder.respond({&exchange, 1}, face.udp, face.random);
        if (!exchange.reply.has_gap) return std::nullopt;
        dns::ForwardedQuery query;
        dns::Responder::hand_over(exchange, query);
        query.source = this;
        return query;
    }

    bool reply(const dns::ForwardedQuery& /*query*/, dns::Octets message) override {
        replies.emplace_back(message);
        return true;
    }
    [[nodiscard]] const dns::Transport& transport() const override { return face.udp; }

    const std::shared_ptr<const agent::catalog::NodeView> host1 = make_node("host1", "10.0.0.1");
    agent::following::Coverage coverage;
    dns::Gaps gaps{coverage};
    DnsFace face{{.gaps = &gaps, .has_virtual_names = true}};
    std::vector<DnsReply> replies;
};

}  // namespace support
