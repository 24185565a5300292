// glibc's contract with an NSS module, on real links in a folder of the test's own.

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <atomic>
#include <cerrno>
#include <climits>
#include <cstdio>
#include <ctime>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <netdb.h>
#include <nss.h>
#include <string>
#include <string_view>
#include <sys/stat.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>
#include <vector>

extern "C" {
NSS_DECLARE_MODULE_FUNCTIONS(roster)
}

namespace {

namespace fs = std::filesystem;

constexpr long now = 5000;
std::string folder;  // Stands for "/" in the paths of the module.
std::atomic<long> nanoseconds;

}  // namespace

// The linker makes the module call these.
extern "C" {
ssize_t __real_readlink(const char*, char*, std::size_t);
ssize_t __wrap_readlink(const char* path, char* to, std::size_t size) {
    std::array<char, PATH_MAX> whole{};  // not on the heap: see is_found()
    static_cast<void>(std::snprintf(whole.data(), whole.size(), "%s%s", folder.c_str(), path));
    return __real_readlink(whole.data(), to, size);
}
int __real_clock_gettime(clockid_t, timespec*);
int __wrap_clock_gettime(clockid_t clock, timespec* time) {
    if (clock != CLOCK_BOOTTIME) return __real_clock_gettime(clock, time);
    *time = {now, nanoseconds.fetch_add(977) % 1'000'000'000};
    return 0;
}
}

namespace {

const std::string web = "web.service.roster.internal";

struct Reply {
    nss_status status{};
    int error = -1, h_error = -1;
    std::string name;
    std::vector<std::string> addresses;

    bool operator==(const Reply&) const = default;
};
const Reply not_found{NSS_STATUS_NOTFOUND, ENOENT, HOST_NOT_FOUND, "", {}};
const Reply unavailable{NSS_STATUS_UNAVAIL, ENOENT, NO_RECOVERY, "", {}};
const Reply too_small{NSS_STATUS_TRYAGAIN, ERANGE, NETDB_INTERNAL, "", {}};

void PrintTo(const Reply& reply, std::ostream* out) {
    *out << "status " << reply.status << " errno " << reply.error << " h_errno " << reply.h_error
         << " " << reply.name;
    for (const auto& address : reply.addresses) *out << " " << address;
}

std::string text_of(int family, const void* octets) {
    std::array<char, INET6_ADDRSTRLEN> text{};
    return inet_ntop(family, octets, text.data(), text.size());
}

// The caller's buffer: exactly `size` octets, `skip` octets after a place that suits any type.
class Buffer {
public:
    explicit Buffer(std::size_t size = 1024, std::size_t skip = 0)
        : octets_(skip + size, '#'), skip_(skip) {}
    char* begin() { return octets_.data() + skip_; }
    std::size_t size() const { return octets_.size() - skip_; }
    void expect_inside(const void* pointer, std::size_t octets) {
        const auto* first = static_cast<const char*>(pointer);
        EXPECT_TRUE(first >= begin() && first + octets <= begin() + size());
    }
    void expect_inside(const char* text) { expect_inside(text, std::string_view(text).size() + 1); }

private:
    std::vector<char> octets_;
    std::size_t skip_;
};

// getaddrinfo() for both families.
Reply look_up_both(const std::string& name, Buffer buffer = Buffer()) {
    Reply reply;
    gaih_addrtuple* first = nullptr;
    std::int32_t ttl = -1;
    reply.status = _nss_roster_gethostbyname4_r(
        name.c_str(), &first, buffer.begin(), buffer.size(), &reply.error, &reply.h_error, &ttl);
    if (reply.status != NSS_STATUS_SUCCESS) return reply;
    EXPECT_EQ(ttl, 0);
    for (const auto* one = first; one != nullptr; one = one->next) {
        buffer.expect_inside(one, sizeof *one);
        buffer.expect_inside(one->name);
        reply.name = one->name;
        reply.addresses.push_back(text_of(one->family, &one->addr));
    }
    return reply;
}

// The same without the heap. A forked child may inherit a lock of ASan's allocator that is held.
bool is_found(const std::string& name) {
    std::array<char, 1024> buffer{};
    gaih_addrtuple* first = nullptr;
    int error = 0;
    int h_error = 0;
    std::int32_t ttl = 0;
    return _nss_roster_gethostbyname4_r(
               name.c_str(), &first, buffer.data(), buffer.size(), &error, &h_error, &ttl) ==
           NSS_STATUS_SUCCESS;
}

Reply read_host(nss_status status, int error, int h_error, const hostent& host, Buffer& buffer) {
    Reply reply{status, error, h_error, "", {}};
    if (status != NSS_STATUS_SUCCESS) return reply;
    buffer.expect_inside(host.h_name);
    reply.name = host.h_name;
    buffer.expect_inside(host.h_aliases, sizeof(char*));
    EXPECT_EQ(host.h_aliases[0], nullptr);
    char** address = host.h_addr_list;
    for (; *address != nullptr; ++address) {
        buffer.expect_inside(*address, static_cast<std::size_t>(host.h_length));
        reply.addresses.push_back(text_of(host.h_addrtype, *address));
    }
    buffer.expect_inside(host.h_addr_list, sizeof(char*) * (1 + reply.addresses.size()));
    return reply;
}

// getaddrinfo() for one family.
Reply look_up_one(const std::string& name, int family, Buffer buffer = Buffer()) {
    hostent host{};
    int error = -1, h_error = -1;
    const auto status = _nss_roster_gethostbyname2_r(
        name.c_str(), family, &host, buffer.begin(), buffer.size(), &error, &h_error);
    return read_host(status, error, h_error, host, buffer);
}
Reply look_up_ipv4(const std::string& name, Buffer buffer = Buffer()) {
    return look_up_one(name, AF_INET, std::move(buffer));
}

std::size_t open_descriptors() {
    const fs::directory_iterator all("/proc/self/fd");
    return static_cast<std::size_t>(std::distance(begin(all), end(all)));
}

class NssRoster : public testing::Test {
protected:
    NssRoster() {
        folder = directory_.path().string();
        fs::create_directories(names());
        fs::create_directory(folder + "/etc");
    }
    static std::string names() { return folder + "/run/roster/names/"; }
    // As the agent does it.
    static void link(const std::string& name, const std::string& target) {
        const auto fresh = names() + ".new";
        ASSERT_EQ(::symlink(target.c_str(), fresh.c_str()), 0);
        ASSERT_EQ(::rename(fresh.c_str(), (names() + name).c_str()), 0);
    }
    static void good(const std::string& name, const std::string& addresses) {
        link(name, std::to_string(now + 600) + " " + addresses);
    }

private:
    coord::TemporaryDirectory directory_;
};

TEST_F(NssRoster, answers_each_of_glibcs_functions) {
    good(web, "10.0.0.1");
    const Reply found{NSS_STATUS_SUCCESS, -1, NETDB_SUCCESS, web, {"10.0.0.1"}};

    EXPECT_EQ(look_up_both(web), found);
    EXPECT_EQ(look_up_ipv4(web), found);

    Buffer buffer;
    hostent host{};
    int error = -1, h_error = -1;
    const auto by_name = _nss_roster_gethostbyname_r(
        web.c_str(), &host, buffer.begin(), buffer.size(), &error, &h_error);
    EXPECT_EQ(read_host(by_name, error, h_error, host, buffer), found);

    std::int32_t ttl = -1;
    char* canonical = nullptr;
    const auto with_name = _nss_roster_gethostbyname3_r(web.c_str(),
                                                        AF_INET,
                                                        &host,
                                                        buffer.begin(),
                                                        buffer.size(),
                                                        &error,
                                                        &h_error,
                                                        &ttl,
                                                        &canonical);
    EXPECT_EQ(read_host(with_name, error, h_error, host, buffer).addresses,
              (std::vector<std::string>{"10.0.0.1", "10.0.0.1"}))
        << "nscd would keep a single address";
    EXPECT_EQ(ttl, 0);
    EXPECT_EQ(canonical, web);
}

TEST_F(NssRoster, takes_names_as_people_type_them) {
    good(web, "10.0.0.1");
    good("v1.my_web-2.service.roster.internal", "10.0.0.2");
    const auto longest = std::string(253 - 24, 'a') + ".service.roster.internal";
    good(longest, "10.0.0.3");

    EXPECT_EQ(look_up_both("WEB.Service.Roster.INTERNAL.").name, web);
    EXPECT_EQ(look_up_both("v1.my_web-2.service.roster.internal").addresses.at(0), "10.0.0.2");
    EXPECT_EQ(look_up_both(longest).addresses.at(0), "10.0.0.3");
    EXPECT_EQ(look_up_both(longest + ".").addresses.at(0), "10.0.0.3");
}

TEST_F(NssRoster, leaves_all_other_names_to_dns) {
    for (const std::string name : {"",
                                   ".",
                                   "web",
                                   "localhost",
                                   "example.com",
                                   "roster.internal",
                                   "service.roster.internal",
                                   ".service.roster.internal",
                                   "host1.node.roster.internal",
                                   "webservice.roster.internal",
                                   "web.service.roster.internal.example.com",
                                   "web.service.roster.internal..",
                                   "web..service.roster.internal",
                                   "web.service.xroster.internal",
                                   "../web.service.roster.internal",
                                   "a/web.service.roster.internal",
                                   "we b.service.roster.internal",
                                   "w\xc3\xa4"
                                   "b.service.roster.internal",
                                   "10.0.0.1",
                                   "fd00::1"}) {
        EXPECT_EQ(look_up_both(name), unavailable) << name;
        EXPECT_EQ(look_up_ipv4(name), unavailable) << name;
    }
    EXPECT_EQ(look_up_both(std::string(254 - 24, 'a') + ".service.roster.internal"), unavailable);
    EXPECT_EQ(look_up_both(std::string(100'000, 'a') + ".service.roster.internal"), unavailable);
    EXPECT_EQ(look_up_one(web, AF_UNIX), unavailable);
}

TEST_F(NssRoster, says_not_found_where_there_is_no_link_or_another_family) {
    good("v4.service.roster.internal", "10.0.0.1");
    good("v6.service.roster.internal", "fd00::1");

    EXPECT_EQ(look_up_both(web), not_found);
    EXPECT_EQ(look_up_ipv4(web), not_found);
    EXPECT_EQ(look_up_ipv4("v6.service.roster.internal"), not_found);
    EXPECT_EQ(look_up_one("v4.service.roster.internal", AF_INET6), not_found);
    fs::remove_all(folder + "/run/roster");
    EXPECT_EQ(look_up_both("v4.service.roster.internal"), not_found);
}

TEST_F(NssRoster, believes_a_link_until_its_deadline) {
    for (const long good_until : {now + 1, now + 600, now + 3600}) {
        link(web, std::to_string(good_until) + " 10.0.0.1");
        EXPECT_EQ(look_up_both(web).status, NSS_STATUS_SUCCESS) << good_until;
    }
    for (const long wrong : {0L, now - 1, now, now + 3601, -1L, 99'999'999'999'999'999L}) {
        link(web, std::to_string(wrong) + " 10.0.0.1");
        EXPECT_EQ(look_up_both(web), unavailable) << wrong;
    }
}

TEST_F(NssRoster, refuses_what_a_broken_agent_writes) {
    const auto until = std::to_string(now + 600);
    const std::vector<std::string> targets = {until,
                                              until + " ",
                                              until + " 10.0.0.1 ",
                                              until + "  10.0.0.1",
                                              until + ",10.0.0.1",
                                              until + " 10.0.0.1\n",
                                              until + " 10.0.0",
                                              until + " 10.0.0.1 web",
                                              until + " 10.0.0.256",
                                              until + " fe80::1%eth0",
                                              until + " 10.0.0.1:80",
                                              "10.0.0.1",
                                              " 10.0.0.1",
                                              "x 10.0.0.1",
                                              "99999999999999999999999999 10.0.0.1",
                                              "/etc/passwd"};
    for (const auto& target : targets) {
        link(web, target);
        EXPECT_EQ(look_up_both(web), unavailable) << target;
    }
}

TEST_F(NssRoster, reads_targets_of_511_octets) {
    auto target = std::to_string(now + 600);
    while (target.size() + 9 <= 511) target += " 10.0.0.1";
    while (target.size() < 511) target.insert(0, "0");

    link(web, target);
    const auto longest = look_up_ipv4(web);
    link(web, "0" + target);

    EXPECT_EQ(longest.addresses, std::vector<std::string>{"10.0.0.1"});
    EXPECT_EQ(look_up_ipv4(web), unavailable);
}

TEST_F(NssRoster, survives_files_pipes_and_directories_in_place_of_links) {
    std::ofstream(names() + "file.service.roster.internal") << now + 600 << " 10.0.0.1";
    ASSERT_EQ(::mkfifo((names() + "pipe.service.roster.internal").c_str(), 0600), 0);
    fs::create_directory(names() + "folder.service.roster.internal");

    for (const std::string name : {"file", "pipe", "folder"}) {
        EXPECT_EQ(look_up_both(name + ".service.roster.internal"), unavailable) << name;
    }
    fs::remove_all(names());
    std::ofstream(folder + "/run/roster/names") << "a file";
    EXPECT_EQ(look_up_both(web), unavailable);
}

TEST_F(NssRoster, asks_for_a_larger_buffer_until_all_fits_aligned_or_not) {
    good("v4.service.roster.internal", "10.0.0.1");
    good("v6.service.roster.internal", "fd00::1");
    good("both.service.roster.internal", "10.0.0.1 fd00::1");

    for (const std::string name : {"v4", "v6", "both"}) {
        const auto full = name + ".service.roster.internal";
        const auto family = name == "v6" ? AF_INET6 : AF_INET;
        for (std::size_t skip = 0; skip < 16; ++skip) {
            bool was_large = false;
            for (std::size_t size = 0; size < 300; ++size) {
                const auto both = look_up_both(full, Buffer(size, skip));
                const auto one = look_up_one(full, family, Buffer(size, skip));
                EXPECT_TRUE(both.name == full || (both == too_small && !was_large)) << size;
                EXPECT_TRUE(one.name == full || one == too_small) << size;
                was_large = both.name == full;
            }
            EXPECT_EQ(look_up_both(full, Buffer(0, skip)), too_small);
            EXPECT_EQ(look_up_both(full, Buffer(300, skip)).name, full);
            EXPECT_EQ(look_up_one(full, family, Buffer(300, skip)).name, full);
        }
    }
}

TEST_F(NssRoster, fills_in_the_first_record_that_nscd_brings) {
    good(web, "10.0.0.1 fd00::1");
    Buffer buffer;
    gaih_addrtuple own{}, *first = &own;
    int error = -1, h_error = -1;

    const auto status = _nss_roster_gethostbyname4_r(
        web.c_str(), &first, buffer.begin(), buffer.size(), &error, &h_error, nullptr);

    ASSERT_EQ(status, NSS_STATUS_SUCCESS);
    EXPECT_EQ(first, &own);
    EXPECT_EQ(own.name, web);
    EXPECT_EQ(text_of(own.family, &own.addr), "fd00::1");
    ASSERT_NE(own.next, nullptr);
    EXPECT_EQ(text_of(own.next->family, &own.next->addr), "10.0.0.1");
}

// Glibc sorts two addresses by their distance, and the weights are lost. So there is one of each
// family, for hosts that reach only one of them.
TEST_F(NssRoster, draws_one_address_of_each_family_by_weight) {
    good(web, "10.0.0.1 10.0.0.1 fd00::1 10.0.0.1 10.0.0.2 fd00::2 10.0.0.3");
    constexpr int lookups = 12'000;

    std::map<std::string, int> counts;
    for (int i = 0; i < lookups; ++i) {
        const auto found = look_up_both(web);
        ASSERT_EQ(found.addresses.size(), 2);
        for (const auto& address : found.addresses) ++counts[address];
    }

    EXPECT_EQ(counts.size(), 5);  // The tolerance is eight standard deviations.
    EXPECT_NEAR(counts["10.0.0.1"], lookups * 3 / 5, 430);
    EXPECT_NEAR(counts["10.0.0.2"], lookups / 5, 350);
    EXPECT_NEAR(counts["10.0.0.3"], lookups / 5, 350);
    EXPECT_NEAR(counts["fd00::1"], lookups / 2, 440);
}

TEST_F(NssRoster, gives_forty_readers_whole_answers_while_links_change) {
    constexpr int changes = 1'000;
    const auto address = [](int number) {  // Each change is a number in an address.
        const in_addr octets{htonl(0x0a000000U + static_cast<unsigned>(number))};
        return text_of(AF_INET, &octets);
    };
    good(web, address(0));
    const auto descriptors = open_descriptors();
    std::atomic<int> written = 0, ready = 0, wrong = 0;

    const auto read = [&] {
        for (++ready; written < changes;) {
            const int before = written;
            const auto found = look_up_both(web).addresses;
            bool is_current = false;  // The newest change is counted after it is made.
            for (int i = before; i <= written + 1; ++i) {
                is_current |= found == std::vector{address(i)};
            }
            if (!is_current) ++wrong;
        }
    };
    std::vector<std::thread> readers;
    for (int i = 0; i < 40; ++i) readers.emplace_back(read);
    while (ready < 40) std::this_thread::yield();
    while (written < changes) {
        good(web, address(written + 1));
        ++written;
    }
    for (auto& reader : readers) reader.join();

    EXPECT_EQ(wrong, 0);
    EXPECT_EQ(open_descriptors(), descriptors);
}

std::atomic<int> lookups;

// ASan does not notice that a cancelled thread leaves this frame.
__attribute__((no_sanitize_address)) void* look_up_until_cancelled(void* /*unused*/) {
    for (;; ::pthread_testcancel()) {
        char buffer[300];
        gaih_addrtuple* first = nullptr;
        int error = 0, h_error = 0;
        _nss_roster_gethostbyname4_r(
            web.c_str(), &first, buffer, sizeof buffer, &error, &h_error, nullptr);
        ++lookups;
    }
}

TEST_F(NssRoster, leaves_nothing_behind_in_cancelled_threads) {
    good(web, "10.0.0.1");
    const auto descriptors = open_descriptors();
    for (int i = 0; i < 200; ++i) {
        const int before = lookups;
        pthread_t thread{};
        ASSERT_EQ(pthread_create(&thread, nullptr, look_up_until_cancelled, nullptr), 0);
        while (lookups == before) std::this_thread::yield();
        ASSERT_EQ(pthread_cancel(thread), 0);
        void* result = nullptr;
        ASSERT_EQ(pthread_join(thread, &result), 0);
        EXPECT_EQ(result, PTHREAD_CANCELED);
    }

    EXPECT_EQ(open_descriptors(), descriptors);
    EXPECT_EQ(look_up_both(web).status, NSS_STATUS_SUCCESS);
}

TEST_F(NssRoster, answers_children_that_are_forked_while_other_threads_look_up) {
    good(web, "10.0.0.1");
    std::atomic<bool> done = false;
    std::vector<std::thread> threads;
    for (int i = 0; i < 4; ++i) {
        threads.emplace_back([&] {
            while (!done) look_up_both(web);
        });
    }

    for (int i = 0; i < 20; ++i) {
        const auto child = ::fork();
        ASSERT_GE(child, 0);
        if (child == 0) _exit(is_found(web) ? 0 : 1);
        int status = -1;
        ASSERT_EQ(::waitpid(child, &status, 0), child);
        EXPECT_EQ(status, 0);
    }

    done = true;
    for (auto& thread : threads) thread.join();
}

// A process reads its domain once, so each of these needs a process of its own.
class NssRosterDomain : public NssRoster {
protected:
    NssRosterDomain() {
        GTEST_FLAG_SET(death_test_style, "threadsafe");
        good("web.service.corp.internal", "10.0.0.1");
        good(web, "10.0.0.2");
    }
    static void domain(const std::string& target) {
        fs::create_symlink(target, folder + "/etc/roster.domain");
    }
    // Ends the process: 0 if the module takes `own` for a service, and `foreign` for none.
    [[noreturn]] static void tell(const std::string& own, const std::string& foreign) {
        const bool holds = look_up_both("missing" + own) == not_found &&
                           look_up_both("web" + own).status == NSS_STATUS_SUCCESS &&
                           look_up_both("web" + foreign) == unavailable;
        _exit(holds ? 0 : 1);
    }
};

TEST_F(NssRosterDomain, is_what_the_link_says) {
    domain("Corp.Internal.");
    EXPECT_EXIT(
        tell(".service.corp.internal", ".service.roster.internal"), testing::ExitedWithCode(0), "");
}

TEST_F(NssRosterDomain, is_the_default_without_the_link) {
    EXPECT_EXIT(
        tell(".service.roster.internal", ".service.corp.internal"), testing::ExitedWithCode(0), "");
}

TEST_F(NssRosterDomain, is_none_if_the_link_is_wrong) {
    domain("/etc/hostname");
    EXPECT_EXIT(_exit(look_up_both(web) == unavailable ? 0 : 1), testing::ExitedWithCode(0), "");
}

TEST_F(NssRosterDomain, stays_what_it_was_while_the_process_runs) {
    const auto change = [] {
        const bool before = look_up_both(web).status == NSS_STATUS_SUCCESS;
        domain("corp.internal");
        _exit(before && look_up_both(web).status == NSS_STATUS_SUCCESS ? 0 : 1);
    };
    EXPECT_EXIT(change(), testing::ExitedWithCode(0), "");
}

}  // namespace
