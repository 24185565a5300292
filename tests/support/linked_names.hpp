#pragma once
// The DNS server of a LinkedCatalog. Each site has "web", and only west has "far".

#include "tests/support/compiled_names.hpp"
#include "tests/support/linked_catalog.hpp"

#include <algorithm>
#include <string>

namespace support {

class LinkedNames : public CompiledNames {
protected:
    LinkedNames() {
        face.publish({}, {host1});
        linked.set("east", "web", {{.node = host1, .tags = {"v1"}}});
        linked.set("west", "web", {{.node = in_west, .tags = {"v1", "v2"}}});
        linked.set("north", "web", {{in_north}});
        linked.set("west", "far", {{.node = in_west, .tags = {"blue"}}});
        publish();
    }

    void publish() { face.compiler.apply(linked.publish()); }
    void fail_at_home() {
        linked.set(
            "east", "web", {{.node = host1, .tags = {"v1"}, .health = agent::Health::critical}});
        publish();
    }
    Lines addresses(const std::string& name) {
        auto lines = ask(name, dns::rr::a);
        std::ranges::sort(lines);
        return lines;
    }

    const Lines east{"10.0.0.1"};
    const Lines west{"10.1.0.1"};
    const Lines north{"10.2.0.1"};
    const Lines missing{"NXDOMAIN"};
    LinkedCatalog linked;
    // A local node has the same name.
    std::shared_ptr<const agent::catalog::NodeView> in_west = make_node("host1", "10.1.0.1");
    std::shared_ptr<const agent::catalog::NodeView> in_north = make_node("n1", "10.2.0.1");
};

}  // namespace support
