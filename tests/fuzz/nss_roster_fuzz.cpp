// The NSS module, which every process of a host loads: a name as it is typed, and a link's target as
// a broken agent may write it.
//
// Input: which function, the size and the place of the buffer, the length of the name, the name, the target.

#include "tests/fuzz/fuzz_input.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <netdb.h>
#include <nss.h>
#include <string>
#include <string_view>
#include <unistd.h>
#include <vector>

extern "C" {
NSS_DECLARE_MODULE_FUNCTIONS(roster)
}

namespace {
std::string_view nss_target;

bool is_nss_name(std::string_view name) {
    return name.ends_with(".service.roster.internal") || name.ends_with(".virtual.roster.internal");
}
}  // namespace

// The linker makes the module call these. The time is 5,000 seconds after the start of the host.
extern "C" {
ssize_t __wrap_readlink(const char* path, char* to, std::size_t size) {
    const std::string_view name(path);
    if (name == "/etc/roster.domain") {
        errno = ENOENT;
        return -1;
    }
    constexpr std::string_view folder = "/run/roster/names/";
    fuzz::expect(name.starts_with(folder) && is_nss_name(name));
    fuzz::expect(name.find('/', folder.size()) == name.npos && name.size() - folder.size() <= 253);
    const auto read = std::min(size, nss_target.size());
    std::memcpy(to, nss_target.data(), read);
    return static_cast<ssize_t>(read);
}
int __wrap_clock_gettime(clockid_t /*clock*/, timespec* time) {
    *time = {5000, 123456789};
    return 0;
}
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    fuzz::Input input(bytes, size);
    const auto function = input.byte() % 4;
    std::vector<char> buffer(input.byte() * 2U);  // On the heap, where ASan guards its end.
    char* const begin = buffer.data() + std::min<std::size_t>(input.byte() % 16, buffer.size());
    const auto buffer_size = static_cast<std::size_t>(buffer.data() + buffer.size() - begin);
    const std::string name(input.take(input.byte()));
    nss_target = input.rest().substr(0, input.rest().find('\0'));

    int error = 0, h_error = -2;
    gaih_addrtuple* tuple = nullptr;
    hostent host{};
    const auto status = [&] {
        if (function == 0) {
            return _nss_roster_gethostbyname4_r(
                name.c_str(), &tuple, begin, buffer_size, &error, &h_error, nullptr);
        }
        if (function == 1) {
            return _nss_roster_gethostbyname_r(
                name.c_str(), &host, begin, buffer_size, &error, &h_error);
        }
        return _nss_roster_gethostbyname2_r(name.c_str(),
                                            function == 2 ? AF_INET : AF_INET6,
                                            &host,
                                            begin,
                                            buffer_size,
                                            &error,
                                            &h_error);
    }();

    if (status == NSS_STATUS_SUCCESS) {
        const std::string_view canonical(function == 0 ? tuple->name : host.h_name);
        fuzz::expect(h_error == NETDB_SUCCESS && is_nss_name(canonical));
        fuzz::expect(canonical.data() > begin && canonical.end() < begin + buffer_size);
        if (function == 0) {
            fuzz::expect(tuple->next == nullptr || tuple->next->next == nullptr);
        } else {
            fuzz::expect(host.h_addr_list[0] > begin && host.h_addr_list[1] == nullptr);
            fuzz::expect(host.h_addr_list[0] + host.h_length <= begin + buffer_size);
        }
    } else if (status == NSS_STATUS_TRYAGAIN) {
        fuzz::expect(error == ERANGE && h_error == NETDB_INTERNAL);
    } else if (status == NSS_STATUS_NOTFOUND) {
        fuzz::expect(error == ENOENT && h_error == HOST_NOT_FOUND);
    } else {
        fuzz::expect(status == NSS_STATUS_UNAVAIL && error == ENOENT && h_error == NO_RECOVERY);
    }
    return 0;
}
