#include "agent/discovery/registry/host_drains.hpp"

#include "agent/discovery/registry/recent_drains.hpp"
#include "agent/discovery/registry/retired_host.hpp"

#include <string_view>
#include <utility>

namespace agent::registry {

void HostDrains::put_list(std::string text) {
    list_ = std::move(text);
    is_outdated_ = true;
}

void HostDrains::put_recent(std::string text) {
    is_outdated_ = is_outdated_ || !text.starts_with(recent_);
    recent_ = std::move(text);
}

HostDrains::Step HostDrains::read() {
    Step step;
    if (std::exchange(is_outdated_, false))
        step = read_all();
    else
        step.error =
            apply_recent(std::string_view(recent_).substr(recent_read_), now_, step.changed);
    recent_read_ = recent_.size();
    return step;
}

HostDrains::Step HostDrains::read_all() {
    Step step;
    auto list = list_.empty() ? Parsed<Drained>{Drained(), {}} : decode_drained(list_);
    step.error = std::move(list.error);
    auto all = list.value ? std::move(*list.value) : now_;
    std::vector<std::string> recent;
    auto error = apply_recent(recent_, all, recent);
    if (!error.empty()) all.services.insert(now_.services.begin(), now_.services.end());
    if (step.error.empty()) step.error = std::move(error);
    step.was_revoked = is_revoked(all);
    if (step.was_revoked) all.host.reset();
    step.changed = now_.differences(all);
    if (now_.host != all.host) step.changed.emplace_back();
    now_ = std::move(all);
    return step;
}

}  // namespace agent::registry
