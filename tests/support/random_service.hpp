#pragma once
// A service whose instances come, go and change at random, as the catalog would publish it.

#include "tests/support/catalog_step.hpp"
#include "tests/support/seed.hpp"

#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

namespace support {

class RandomService {
public:
    // Of a hundred instances, about `failing` fail.
    RandomService(unsigned instances_max, unsigned failing)
        : instances_max_(instances_max), failing_(failing) {}

    [[nodiscard]] const std::shared_ptr<const agent::catalog::ServiceView>& view() const {
        return view_;
    }

    // Adds, removes or replaces one instance.
    agent::catalog::Publication change() {
        auto instance = draw_instance();
        const auto& before = agent::catalog::instances_of(view_.get());
        std::vector<const agent::catalog::InstanceView*> gone;
        for (const auto& one : before)
            if (one.record.id() == instance.record.id()) gone.push_back(&one);
        std::vector<agent::catalog::InstanceView> come;
        if (draw(5) != 0) come.push_back(std::move(instance));
        auto step = publication(++index_);
        const auto after = std::make_shared<const agent::catalog::ServiceView>(
            agent::catalog::ServiceView{"web", step.index, before.changed(gone, std::move(come))});
        step.services = {{std::exchange(view_, after), after}};
        return step;
    }

private:
    unsigned draw(unsigned count) { return static_cast<unsigned>(random_() % count); }

    agent::catalog::InstanceView draw_instance() {
        const auto number = draw(instances_max_);
        const auto host = std::to_string(1 + number % 4);
        agent::InstanceRecord record;
        record.node = "host" + host;
        record.service.name = "web";
        record.service.id = "web-" + std::to_string(number);
        record.service.port = static_cast<std::uint16_t>(8000 + draw(3));
        record.service.weights.passing = static_cast<std::uint16_t>(1 + draw(2));
        if (draw(6) == 0) record.service.meta["dns-none-healthy"] = "all";
        if (draw(6) == 0) record.service.meta["dns-priority"] = "2";
        if (draw(20) == 0) record.drain = agent::Drain();
        auto& check = record.checks.emplace_back();
        check.status.health = draw(100) < failing_ ? agent::Health::critical
                              : draw(10) == 0      ? agent::Health::warning
                                                   : agent::Health::passing;
        check.status.output = std::string(draw(3), 'x');
        agent::catalog::InstanceView instance{agent::PackedRecord(record)};
        instance.attach(make_node(record.node, "10.0.0." + host));
        if (draw(20) == 0) instance.set_hold(agent::catalog::Hold::many);
        return instance;
    }

    unsigned instances_max_;
    unsigned failing_;
    std::minstd_rand random_{seed()};
    std::uint64_t index_ = 0;
    std::shared_ptr<const agent::catalog::ServiceView> view_;
};

}  // namespace support
