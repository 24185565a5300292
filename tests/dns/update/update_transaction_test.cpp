#include "dns/update/update_transaction.hpp"

#include "tests/support/dns_updates.hpp"

#include <gtest/gtest.h>

#include <algorithm>

namespace dns {
namespace {

using Source = ZoneRecord::Source;
using Kind = UpdateTarget::Kind;
using support::address;

class UpdateTransactionTest : public testing::Test {
protected:
    UpdateEntry entry(const UpdateTarget& target,
                      std::uint16_t type,
                      std::uint16_t klass,
                      const std::string& rdata = {}) {
        state_[target];
        return {target, support::record("x", type, klass, rdata)};
    }
    void given(const UpdateTarget& target,
               std::uint16_t type,
               const std::string& rdata,
               Source with = Source::own,
               const std::string& path = {}) {
        ZoneRecord made;
        made.type = type;
        made.ttl = 30;
        made.rdata = rdata;
        made.source = with;
        made.path = path;
        state_[target].push_back(made);
    }
    Rcode check(const std::vector<UpdateEntry>& entries) {
        return UpdateTransaction(zone_, state_, 1000).check(entries);
    }
    Rcode apply(const std::vector<UpdateEntry>& entries) {
        return UpdateTransaction(zone_, state_, 1000).apply(entries, key(), policy_);
    }
    [[nodiscard]] const TsigKey& key() const {
        return *keys_.find(std::string_view("\4dhcp\0", 6),
                           std::string_view("\13hmac-sha256\0", 13));
    }
    std::vector<std::string> rdata(const UpdateTarget& target, std::uint16_t type) {
        std::vector<std::string> found;
        for (const auto& record : state_[target]) {
            if (record.type == type) found.push_back(record.rdata);
        }
        std::sort(found.begin(), found.end());
        return found;
    }
    using Rdata = std::vector<std::string>;

    Grammar grammar_{"roster.internal", "dc1", {}};
    UpdateZone zone_{grammar_};
    TsigKeyring keys_{{make_key({"dhcp", "hmac-sha256", {"secret"}, 0})}};
    UpdatePolicy policy_{{{"dhcp", {"*.dyn", "web.service"}, std::chrono::seconds(60), false}},
                         keys_};
    ZoneState state_;
    const UpdateTarget host_{Kind::name, "host.dyn", support::name_of("host.dyn.roster.internal")};
    const UpdateTarget web_{Kind::service, "web", support::name_of("web.service.roster.internal")};
    const std::string target_ = "0A000005.addr.roster.internal";  // one of its spellings
};

TEST_F(UpdateTransactionTest, checks_whether_names_and_rrsets_exist) {
    given(host_, rr::a, address(1));
    const UpdateTarget free{Kind::name, "free.dyn", {}};

    EXPECT_EQ(check({entry(host_, rr::any, class_any)}), Rcode::no_error);
    EXPECT_EQ(check({entry(free, rr::any, class_any)}), Rcode::name_error);
    EXPECT_EQ(check({entry(host_, rr::a, class_any)}), Rcode::no_error);
    EXPECT_EQ(check({entry(host_, rr::txt, class_any)}), Rcode::rrset_missing);
    EXPECT_EQ(check({entry(host_, rr::any, class_none)}), Rcode::name_exists);
    EXPECT_EQ(check({entry(free, rr::any, class_none)}), Rcode::no_error);
    EXPECT_EQ(check({entry(host_, rr::a, class_none)}), Rcode::rrset_exists);
    EXPECT_EQ(check({entry(host_, rr::txt, class_none)}), Rcode::no_error);
}

TEST_F(UpdateTransactionTest, checks_whether_an_rrset_is_equal) {
    given(host_, rr::a, address(1));
    given(host_, rr::a, address(2));
    const auto one = entry(host_, rr::a, class_in, address(1));
    const auto two = entry(host_, rr::a, class_in, address(2));
    const auto three = entry(host_, rr::a, class_in, address(3));

    EXPECT_EQ(check({two, one}), Rcode::no_error);
    EXPECT_EQ(check({two, one, one}), Rcode::no_error);
    EXPECT_EQ(check({one}), Rcode::rrset_missing);
    EXPECT_EQ(check({one, two, three}), Rcode::rrset_missing);
    EXPECT_EQ(check({entry(host_, rr::txt, class_in, "\1a")}), Rcode::rrset_missing);
}

TEST_F(UpdateTransactionTest, gives_added_records_the_granted_lease) {
    given(host_, rr::txt, "\1x");
    const std::vector entries{entry(host_, rr::a, class_in, address(1)),
                              entry(web_, rr::a, class_in, address(2))};
    UpdateTransaction transaction(zone_, state_, 1000);

    EXPECT_EQ(transaction.apply(entries, key(), policy_, UpdateLease{std::chrono::seconds(40)}),
              Rcode::no_error);

    EXPECT_EQ(state_[host_].front().expires_ms, 0) << "the lease of an existing record";
    EXPECT_EQ(state_[host_].back().expires_ms, 41'000);
    EXPECT_EQ(state_[web_].back().expires_ms, 41'000);
}

TEST_F(UpdateTransactionTest, grants_the_shortest_lease_of_all_rules) {
    using std::chrono::seconds;
    const UpdatePolicy policy{{{"dhcp", {"*.dyn"}, seconds(600), false},
                               {"dhcp", {"web.service"}, seconds(100), false},
                               {"dhcp", {"*.free"}, seconds(0), false}},
                              keys_};
    const auto dyn = entry(host_, rr::a, class_in, address(1));
    const auto web = entry(web_, rr::a, class_in, address(2));
    const auto free = entry({Kind::name, "a.free", {}}, rr::a, class_in, address(3));
    const UpdateLease hour{seconds(3600)};

    EXPECT_EQ(grant(hour, {free, dyn}, key(), policy).all, seconds(600));
    EXPECT_EQ(grant(hour, {dyn, free, web}, key(), policy).all, seconds(100));
    EXPECT_EQ(grant(hour, {free}, key(), policy).all, seconds(3600));
    EXPECT_EQ(grant({seconds(60)}, {dyn, web}, key(), policy).all, seconds(60));
}

TEST_F(UpdateTransactionTest, adds_records_in_order_and_gives_an_rrset_one_ttl) {
    given(host_, rr::a, address(1));

    EXPECT_EQ(apply({entry(host_, rr::a, class_in, address(2)),
                     entry(host_, rr::a, class_none, address(2)),
                     entry(host_, rr::a, class_in, address(3))}),
              Rcode::no_error);

    EXPECT_EQ(rdata(host_, rr::a), (Rdata{address(1), address(3)}));
    for (const auto& record : state_[host_]) EXPECT_EQ(record.ttl, 60U);
    EXPECT_EQ(state_[host_].back().expires_ms, 61'000);
    EXPECT_EQ(state_[host_].back().key, "dhcp.");
}

// RFC 4703 §5.3: the DHCID record identifies the client that has the name, whatever its address.
TEST_F(UpdateTransactionTest, supports_dhcid_for_dhcp_servers) {
    const std::string mine("\0\1\1mine", 7);
    const std::string other("\0\1\1other", 8);
    EXPECT_EQ(check({entry(host_, rr::any, class_none)}), Rcode::no_error);
    EXPECT_EQ(
        apply({entry(host_, rr::a, class_in, address(1)), entry(host_, rr::dhcid, class_in, mine)}),
        Rcode::no_error);

    EXPECT_EQ(check({entry(host_, rr::any, class_none)}), Rcode::name_exists);
    EXPECT_EQ(check({entry(host_, rr::dhcid, class_in, other)}), Rcode::rrset_missing);
    EXPECT_EQ(check({entry(host_, rr::dhcid, class_in, mine)}), Rcode::no_error);
    EXPECT_EQ(apply({entry(host_, rr::a, class_any), entry(host_, rr::a, class_in, address(2))}),
              Rcode::no_error);
    EXPECT_EQ(rdata(host_, rr::a), Rdata{address(2)});
    EXPECT_EQ(rdata(host_, rr::dhcid), Rdata{mine});
}

TEST_F(UpdateTransactionTest, adds_ptr_records_where_a_rule_allows_it) {
    const UpdatePolicy policy{{{.key = "dhcp", .names = {}, .reverse = {"10.0.0.0/24"}}}, keys_};
    const auto pointer = [](const char* ip) {
        return UpdateTarget{Kind::pointer, std::string(ip) + " reversed", {}, *parse_ip(ip)};
    };
    const auto target = support::name_of("host.dyn.roster.internal");
    const auto change = [&](const UpdateEntry& made) {
        UpdateTransaction transaction(zone_, state_, 1000);
        const auto rcode = transaction.apply({made}, key(), policy);
        EXPECT_EQ(transaction.fault().why.empty(), rcode == Rcode::no_error);
        return rcode;
    };

    EXPECT_EQ(change(entry(pointer("10.0.0.5"), rr::ptr, class_in, target)), Rcode::no_error);
    EXPECT_EQ(change(entry(pointer("10.0.0.5"), rr::dhcid, class_in, "\1")), Rcode::no_error);
    EXPECT_EQ(change(entry(pointer("10.0.0.5"), rr::a, class_in, address(1))), Rcode::refused);
    EXPECT_EQ(change(entry(pointer("10.0.1.5"), rr::ptr, class_in, target)), Rcode::refused);
}

TEST_F(UpdateTransactionTest, renews_records_that_are_added_again) {
    given(host_, rr::cname, support::name_of("Target.dyn"));

    EXPECT_EQ(apply({entry(host_, rr::cname, class_in, support::name_of("target.DYN"))}),
              Rcode::no_error);

    ASSERT_EQ(state_[host_].size(), 1U);
    EXPECT_EQ(state_[host_][0].expires_ms, 61'000);
}

TEST_F(UpdateTransactionTest, ignores_a_cname_besides_other_records_and_vice_versa) {
    const UpdateTarget alias{Kind::name, "alias.dyn", {}};
    given(host_, rr::a, address(1));
    given(alias, rr::cname, support::name_of("a.dyn"));

    EXPECT_EQ(apply({entry(host_, rr::cname, class_in, support::name_of("b.dyn")),
                     entry(alias, rr::a, class_in, address(2))}),
              Rcode::no_error);
    EXPECT_EQ(rdata(host_, rr::cname), Rdata{});
    EXPECT_EQ(rdata(alias, rr::a), Rdata{});

    // A new CNAME replaces the old one.
    EXPECT_EQ(apply({entry(alias, rr::cname, class_in, support::name_of("b.dyn"))}),
              Rcode::no_error);
    EXPECT_EQ(rdata(alias, rr::cname), Rdata{support::name_of("b.dyn")});
}

TEST_F(UpdateTransactionTest, removes_records_rrsets_and_names_even_if_they_do_not_exist) {
    for (const int i : {1, 2, 3}) given(host_, rr::a, address(i));
    given(host_, rr::txt, "\1a");
    given(host_, rr::txt, "\1b");

    EXPECT_EQ(apply({entry(host_, rr::a, class_none, address(2)),
                     entry(host_, rr::a, class_none, address(9)),
                     entry(host_, rr::txt, class_any),
                     entry(host_, rr::srv, class_any)}),
              Rcode::no_error);
    EXPECT_EQ(rdata(host_, rr::a), (Rdata{address(1), address(3)}));
    EXPECT_EQ(rdata(host_, rr::txt), Rdata{});

    EXPECT_EQ(apply({entry(host_, rr::any, class_any)}), Rcode::no_error);
    EXPECT_TRUE(state_[host_].empty());
}

TEST_F(UpdateTransactionTest, adds_and_removes_the_address_implied_by_an_srv_record) {
    EXPECT_EQ(apply({entry(web_, rr::srv, class_in, support::srv(0, 1, 80, target_)),
                     entry(web_, rr::srv, class_in, support::srv(0, 1, 81, target_))}),
              Rcode::no_error);
    EXPECT_EQ(rdata(web_, rr::a), Rdata{address(5)});
    EXPECT_EQ(apply({entry(web_, rr::srv, class_none, support::srv(0, 1, 80, target_))}),
              Rcode::no_error);
    EXPECT_EQ(rdata(web_, rr::a), Rdata{address(5)});
    EXPECT_EQ(apply({entry(web_, rr::srv, class_any)}), Rcode::no_error);
    EXPECT_TRUE(state_[web_].empty());

    // An address that was added explicitly stays without SRV records. Removing it removes them too.
    EXPECT_EQ(apply({entry(web_, rr::a, class_in, address(5)),
                     entry(web_, rr::srv, class_in, support::srv(0, 1, 80, target_)),
                     entry(web_, rr::srv, class_any)}),
              Rcode::no_error);
    EXPECT_EQ(rdata(web_, rr::a), Rdata{address(5)});
    EXPECT_EQ(apply({entry(web_, rr::srv, class_in, support::srv(0, 1, 80, target_)),
                     entry(web_, rr::a, class_none, address(5))}),
              Rcode::no_error);
    EXPECT_TRUE(state_[web_].empty());
}

TEST_F(UpdateTransactionTest, removes_registered_instances_only_if_allowed) {
    given(web_, rr::a, address(1), Source::fixed, "/a");
    given(web_,
          rr::srv,
          support::srv(1, 1, 80, "0a000001.addr.roster.internal"),
          Source::fixed,
          "/a");
    given(web_, rr::a, address(2), Source::registered, "/b");
    given(web_,
          rr::srv,
          support::srv(1, 1, 80, "0a000002.addr.roster.internal"),
          Source::registered,
          "/b");

    EXPECT_EQ(apply({entry(web_, rr::a, class_none, address(1))}), Rcode::refused);
    EXPECT_EQ(apply({entry(web_, rr::a, class_any)}), Rcode::no_error);
    EXPECT_EQ(rdata(web_, rr::a), Rdata{address(1)});
    EXPECT_EQ(rdata(web_, rr::srv).size(), 1U);
}

TEST_F(UpdateTransactionTest, refuses_updates_that_the_key_or_the_name_does_not_allow) {
    const UpdateTarget printer{Kind::name, "printer", {}};
    const UpdateTarget node{Kind::other, "", support::name_of("host1.node.roster.internal")};

    EXPECT_EQ(apply({entry(printer, rr::a, class_in, address(1))}), Rcode::refused);
    EXPECT_EQ(apply({entry(node, rr::a, class_any)}), Rcode::refused);
    EXPECT_EQ(apply({entry(host_, 15, class_in, std::string("\0\1\0", 3))}), Rcode::refused);
    EXPECT_EQ(apply({entry(web_, rr::txt, class_in, "\1a")}), Rcode::refused);
    EXPECT_EQ(apply({entry(web_, rr::srv, class_in, support::srv(0, 1, 0, target_))}),
              Rcode::refused);
    const auto mapped = std::string(10, '\0') + "\xFF\xFF" + address(1);
    EXPECT_EQ(apply({entry(web_, rr::aaaa, class_in, mapped)}), Rcode::refused);
    const std::string mapped_target = "00000000000000000000ffff0a000001.addr.roster.internal";
    EXPECT_EQ(apply({entry(web_, rr::srv, class_in, support::srv(0, 1, 80, mapped_target))}),
              Rcode::refused);
    std::string text;
    for (int i = 0; i < 20; ++i) text += std::string("\xFA") + std::string(250, 'x');
    EXPECT_EQ(apply({entry(host_, rr::txt, class_in, text)}), Rcode::refused);
    EXPECT_EQ(apply({entry(host_, rr::a, class_in, address(1)), entry(printer, rr::a, class_any)}),
              Rcode::refused);
    EXPECT_TRUE(state_[host_].empty());  // All rules are checked before any change.
}

TEST_F(UpdateTransactionTest, refuses_records_that_an_instance_cannot_have) {
    for (const auto& srv : {support::srv(32'768, 1, 80, target_),
                            support::srv(1, 1, 80, "10.0.0.5"),
                            support::srv(1, 1, 80, "a b.example"),
                            std::string("\0\1\0\1\0\1\0", 7)}) {
        EXPECT_EQ(apply({entry(web_, rr::srv, class_in, srv)}), Rcode::refused);
    }
    auto lasting = entry(web_, rr::a, class_in, address(1));
    lasting.record.ttl = 8 * 86'400;
    EXPECT_EQ(apply({lasting}), Rcode::refused);

    lasting.target = host_;
    state_[host_];
    EXPECT_EQ(apply({lasting}), Rcode::no_error);
    EXPECT_EQ(state_[host_].at(0).ttl, 8U * 86'400U);
}

TEST_F(UpdateTransactionTest, priority_0_removes_priority_1_only_if_an_earlier_release_stored_it) {
    given(web_, rr::srv, support::srv(1, 1, 80, "old.example"));
    state_[web_].back().may_have_priority_0 = true;
    given(web_, rr::srv, support::srv(1, 1, 80, "new.example"));

    EXPECT_EQ(apply({entry(web_, rr::srv, class_none, support::srv(0, 1, 80, "old.example")),
                     entry(web_, rr::srv, class_none, support::srv(0, 1, 80, "new.example"))}),
              Rcode::no_error);

    EXPECT_EQ(rdata(web_, rr::srv), Rdata{support::srv(1, 1, 80, "new.example")});
}

TEST_F(UpdateTransactionTest, accepts_a_hundred_records_per_name) {
    for (int i = 0; i < 100; ++i) {
        ASSERT_EQ(apply({entry(host_, rr::a, class_in, address(i))}), Rcode::no_error);
    }
    EXPECT_EQ(apply({entry(host_, rr::a, class_in, address(100))}), Rcode::refused);
}

}  // namespace
}  // namespace dns
