// Tested by: tests/system/split_test.py
#include "agent/discovery/catalog/split_store.hpp"

#include "coord/recipe/update_znode.hpp"

#include <utility>

namespace agent::catalog {

coord::Task<coord::Result<std::optional<Split>>> write_split(coord::Client& client,
                                                             std::string service,
                                                             std::optional<Split> split,
                                                             coord::Note note) {
    std::optional<Split> before;
    coord::ZnodeEdit edit = [&](std::optional<std::string>& content, const coord::Stat& stat) {
        before = decode_split(content.value_or("")).value;
        if (before) before->since_ms = stat.mtime;
        if (!split)
            content.reset();
        else if (!before || !before->divides_like(*split))
            content = encode(*split);
    };
    const auto error = co_await coord::update_znode(client,
                                                    split_path(service),
                                                    std::move(edit),
                                                    coord::CreateMode::persistent,
                                                    std::move(note));
    using Written = coord::Result<std::optional<Split>>;
    if (error) co_return Written(boost::system::in_place_error, error);
    co_return Written(boost::system::in_place_value, std::move(before));
}

}  // namespace agent::catalog
