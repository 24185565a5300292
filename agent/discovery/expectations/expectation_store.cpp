// Tested by: tests/system/expect_test.py
#include "agent/discovery/expectations/expectation_store.hpp"

#include "coord/recipe/update_znode.hpp"

#include <chrono>
#include <utility>

namespace agent::expectations {
namespace {

Parsed<StoredExpectation> read_stored(const std::string& service, const coord::CachedZnode& znode) {
    return {StoredExpectation{service,
                              decode_expectation(znode.data).value.value_or(Expectation()),
                              znode.stat.version,
                              static_cast<std::int64_t>(znode.stat.mzxid),
                              znode.stat.mtime},
            {}};
}

}  // namespace

// The mirror has room for what several writers add at the same moment.
ExpectationStore::ExpectationStore(coord::Client& client, bool follows_all)
    : client_(client),
      follows_all_(follows_all),
      mirror_({.read = read_stored, .malformed = skipped_, .entries_max = 2 * records_max}),
      cache_(client, std::string(expectations_root), 1, mirror_.callbacks()) {}

void ExpectationStore::subscribe(
    std::function<void(const std::shared_ptr<const Expectations>&)> subscriber) {
    mirror_.subscribe([subscriber = std::move(subscriber)](const auto& step) {
        if (step->changes.empty()) return;
        subscriber(std::make_shared<const Expectations>(Expectations{step->changes}));
    });
}

void ExpectationStore::start() {
    if (follows_all_) cache_.start();
}

Problems ExpectationStore::problems() const {
    if (records().size() < records_max) return {};
    return {
        {.name = "too_many_expectations",
         .text = "the cluster remembers " + std::to_string(records_max) +
                 " services, which is the limit, so it cannot report further services as missing",
         .severity = Severity::notice,
         .next = "roster expect"}};
}

coord::Task<coord::Result<bool>> ExpectationStore::set(std::string service,
                                                       std::optional<std::uint16_t> number,
                                                       std::string by,
                                                       coord::Note note) {
    bool is_allowed = true;
    coord::ZnodeEdit edit = [&](std::optional<std::string>& content, const coord::Stat&) {
        const auto known = decode_expectation(content.value_or("{}")).value.value_or(Expectation());
        const auto record = with_command(known, number, by);
        is_allowed = record.has_value();
        if (record && (content || number)) content = encode(*record);
    };
    const auto error = co_await coord::update_znode(client_,
                                                    expectation_path(service),
                                                    std::move(edit),
                                                    coord::CreateMode::persistent,
                                                    std::move(note));
    if (error) co_return coord::Result<bool>(boost::system::in_place_error, error);
    co_return coord::Result<bool>(boost::system::in_place_value, is_allowed);
}

coord::Task<Expectation> ExpectationStore::read(std::string service) {
    if (follows_all_ || client_.state() != coord::SessionState::connected) {
        const auto stored = find(service);
        co_return stored ? stored->expectation : Expectation();
    }
    const auto znode = co_await client_.get_data(expectation_path(service));
    co_return decode_expectation(znode ? znode->data : "{}").value.value_or(Expectation());
}

coord::Task<void> ExpectationStore::catch_up() {
    if (!follows_all_) co_return;
    const auto synced = co_await client_.sync(std::string(expectations_root));
    if (!synced) co_return;
    static_cast<void>(co_await cache_.reached(client_.last_zxid(), std::chrono::seconds(1)));
}

}  // namespace agent::expectations
