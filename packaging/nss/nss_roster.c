// An NSS module: getaddrinfo() in unmodified programs resolves services without a DNS query.
//
// The agent maintains a symbolic link for each name. Its target is not a path but the answer: a
// deadline in seconds of CLOCK_BOOTTIME, then the addresses, repeated by weight.
//
//     /run/roster/names/web.service.roster.internal -> 5309 10.0.0.112 10.0.0.112 10.0.0.113
//
// This code runs in every process that looks up a name, including those of root. So it uses no
// lock, no heap memory and no file descriptor, and every loop ends after at most 253 octets of a
// name or 511 of a target. If a name or a link is not as expected, glibc continues with DNS.

#define _GNU_SOURCE  // gaih_addrtuple, strsep
#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <netdb.h>
#include <nss.h>
#include <stdalign.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#pragma GCC visibility push(default)
NSS_DECLARE_MODULE_FUNCTIONS(roster)
#pragma GCC visibility pop

enum {
    name_octets = 253,
    target_octets = 511,
    deadline_seconds = 3600,  // The agent's deadlines are much earlier. A later one is invalid.
};

#define NAMES "/run/roster/names/"
#define SERVICE ".service."
#define VIRTUAL ".virtual."
static_assert(sizeof SERVICE == sizeof VIRTUAL, "is_service() compares both at one place");

// One address, drawn from all addresses of its family in the link.
struct draw {
    uint32_t from;  // The number of these addresses. 0: there are none.
    unsigned char octets[sizeof(struct in6_addr)];
};

struct answer {
    char path[sizeof NAMES + name_octets + 1];
    const char* name;  // Points into `path`.
    struct draw ipv4, ipv6;
};

// Copies `name` in lower case, without a final dot. Returns its length, or 0 if it is not a valid
// hostname. In particular, a valid one has no '/', which would lead out of the folder.
static size_t copy_name(const char* name, char to[name_octets + 2]) {
    size_t size = 0;
    for (; name[size] != '\0'; ++size) {
        const char c = name[size];
        const bool is_upper = c >= 'A' && c <= 'Z';
        const bool is_plain =
            is_upper || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
        const bool is_single_dot = c == '.' && size > 0 && to[size - 1] != '.';
        if (size > name_octets || !(is_plain || is_single_dot)) return 0;
        to[size] = is_upper ? (char)(c - 'A' + 'a') : c;
    }
    if (size > 0 && to[size - 1] == '.') --size;
    to[size] = '\0';
    return size <= name_octets ? size : 0;
}

// Reads the domain for whose services the agent may answer. Only root can write this link.
// Otherwise a compromised agent could answer for any name on the Internet.
static bool read_domain(char domain[name_octets + 2]) {
    char target[name_octets + 2];
    const ssize_t size = readlink("/etc/roster.domain", target, sizeof target);
    if (size < 0 && errno == ENOENT) {
        strcpy(domain, "roster.internal");
        return true;
    }
    if (size < 0 || size == sizeof target) return false;
    target[size] = '\0';
    return copy_name(target, domain) > 0;
}

// Whether `name` is <service>.service.<domain> or <service>.virtual.<domain>. The first thread that
// has read the domain stores it for the process. Until then, other threads read it themselves. They
// must not wait, because after a fork the first thread does not exist in the child.
static bool is_service(const char* name, size_t size) {
    enum { unknown, being_written, known };
    static atomic_int state = unknown;
    static char kept[name_octets + 2];

    char own[name_octets + 2];
    const char* domain = kept;
    if (atomic_load_explicit(&state, memory_order_acquire) != known) {
        if (!read_domain(own)) return false;
        domain = own;
        int expected = unknown;
        if (atomic_compare_exchange_strong(&state, &expected, being_written)) {
            strcpy(kept, own);
            atomic_store_explicit(&state, known, memory_order_release);
        }
    }
    const size_t domain_size = strlen(domain), tail = strlen(SERVICE) + domain_size;
    if (size <= tail || memcmp(name + size - domain_size, domain, domain_size) != 0) return false;
    return memcmp(name + size - tail, SERVICE, strlen(SERVICE)) == 0 ||
           memcmp(name + size - tail, VIRTUAL, strlen(VIRTUAL)) == 0;
}

// Returns a number below `count` (splitmix64).
static uint32_t random_below(uint32_t count, uint64_t* state) {
    uint64_t x = *state += 0x9e3779b97f4a7c15U;
    x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9U;
    x = (x ^ x >> 27) * 0x94d049bb133111ebU;
    return (uint32_t)((x >> 32) * count >> 32);
}

// Draws one address of each family from `target`. Returns false if it is expired or malformed.
static bool read_target(char* target, struct answer* answer) {
    struct timespec now;
    clock_gettime(CLOCK_BOOTTIME, &now);
    const unsigned long long seconds = (unsigned long long)now.tv_sec;
    char* rest;
    const unsigned long long deadline = strtoull(target, &rest, 10);
    if (*rest != ' ' || deadline <= seconds || deadline > seconds + deadline_seconds) return false;
    ++rest;

    // The seed: the time differs between calls, and the address of a variable differs between
    // threads and processes.
    uint64_t chance =
        (uint64_t)now.tv_nsec ^ (uint64_t)now.tv_sec << 32 ^ (uint64_t)(uintptr_t)&now << 16;
    for (char* word; (word = strsep(&rest, " ")) != NULL;) {
        const bool is_ipv6 = strchr(word, ':') != NULL;
        unsigned char octets[sizeof(struct in6_addr)] = {0};
        if (inet_pton(is_ipv6 ? AF_INET6 : AF_INET, word, octets) != 1) return false;
        // The n-th address replaces the previous one with a probability of 1/n, so all are equally
        // likely.
        struct draw* draw = is_ipv6 ? &answer->ipv6 : &answer->ipv4;
        if (random_below(++draw->from, &chance) == 0) memcpy(draw->octets, octets, sizeof octets);
    }
    return true;
}

static enum nss_status find(const char* name, struct answer* answer) {
    *answer = (struct answer){.path = NAMES};
    char* copy = answer->path + strlen(NAMES);
    answer->name = copy;
    const size_t size = copy_name(name, copy);
    if (size == 0 || !is_service(copy, size)) return NSS_STATUS_UNAVAIL;

    char target[target_octets + 1];
    const ssize_t read = readlink(answer->path, target, sizeof target);
    if (read < 0) return errno == ENOENT ? NSS_STATUS_NOTFOUND : NSS_STATUS_UNAVAIL;
    if (read == sizeof target) return NSS_STATUS_UNAVAIL;
    target[read] = '\0';
    return read_target(target, answer) ? NSS_STATUS_SUCCESS : NSS_STATUS_UNAVAIL;
}

// Sets the error codes for `status`. With NETDB_INTERNAL, glibc either calls again with a larger
// buffer, if errno is ERANGE, or ends the lookup without querying DNS.
static enum nss_status fail(enum nss_status status, int* errnop, int* h_errnop) {
    const bool is_small = status == NSS_STATUS_TRYAGAIN;
    *errnop = is_small ? ERANGE : ENOENT;
    *h_errnop = is_small                        ? NETDB_INTERNAL
                : status == NSS_STATUS_NOTFOUND ? HOST_NOT_FOUND
                                                : NO_RECOVERY;
    return status;
}

// Returns the place for `size` octets in the caller's buffer, aligned for pointers, or NULL if they
// do not fit.
static void* place(char* buffer, size_t buffer_size, size_t size) {
    const size_t skip = -(uintptr_t)buffer % alignof(void*);
    return buffer_size >= skip && buffer_size - skip >= size ? buffer + skip : NULL;
}

// getaddrinfo() calls this for both families. It returns one address per family, because a host may
// reach only one of the families. With more addresses, glibc would sort them by distance and undo
// the weights.
enum nss_status _nss_roster_gethostbyname4_r(const char* name,
                                             struct gaih_addrtuple** pat,
                                             char* buffer,
                                             size_t buflen,
                                             int* errnop,
                                             int* h_errnop,
                                             int32_t* ttlp) {
    struct answer answer;
    const enum nss_status status = find(name, &answer);
    if (status != NSS_STATUS_SUCCESS) return fail(status, errnop, h_errnop);

    struct result {
        struct gaih_addrtuple tuples[2];
        char name[];
    };
    const size_t name_size = strlen(answer.name) + 1;
    struct result* result = place(buffer, buflen, offsetof(struct result, name) + name_size);
    if (result == NULL) return fail(NSS_STATUS_TRYAGAIN, errnop, h_errnop);
    memcpy(result->name, answer.name, name_size);
    struct gaih_addrtuple* next = NULL;
    if (answer.ipv4.from > 0) {
        result->tuples[1] = (struct gaih_addrtuple){.name = result->name, .family = AF_INET};
        next = &result->tuples[1];
        memcpy(next->addr, answer.ipv4.octets, sizeof(struct in_addr));
    }
    if (answer.ipv6.from > 0) {
        result->tuples[0] =
            (struct gaih_addrtuple){.next = next, .name = result->name, .family = AF_INET6};
        next = &result->tuples[0];
        memcpy(next->addr, answer.ipv6.octets, sizeof(struct in6_addr));
    }
    if (*pat != NULL) {
        **pat = *next;  // nscd provides the first record itself.
    } else {
        *pat = next;
    }
    if (ttlp != NULL) *ttlp = 0;  // nscd must not cache the answer: the next lookup draws again.
    *h_errnop = NETDB_SUCCESS;
    return NSS_STATUS_SUCCESS;
}

// getaddrinfo() calls this for one family with AI_CANONNAME.
enum nss_status _nss_roster_gethostbyname3_r(const char* name,
                                             int af,
                                             struct hostent* host,
                                             char* buffer,
                                             size_t buflen,
                                             int* errnop,
                                             int* h_errnop,
                                             int32_t* ttlp,
                                             char** canonp) {
    if (af != AF_INET && af != AF_INET6) return fail(NSS_STATUS_UNAVAIL, errnop, h_errnop);
    struct answer answer;
    const enum nss_status status = find(name, &answer);
    if (status != NSS_STATUS_SUCCESS) return fail(status, errnop, h_errnop);
    const struct draw* draw = af == AF_INET ? &answer.ipv4 : &answer.ipv6;
    if (draw->from == 0) return fail(NSS_STATUS_NOTFOUND, errnop, h_errnop);

    struct result {
        char* aliases[1];
        char* addresses[3];
        unsigned char octets[sizeof draw->octets];
        char name[];
    };
    const size_t name_size = strlen(answer.name) + 1;
    struct result* result = place(buffer, buflen, offsetof(struct result, name) + name_size);
    if (result == NULL) return fail(NSS_STATUS_TRYAGAIN, errnop, h_errnop);
    memcpy(result->name, answer.name, name_size);
    memcpy(result->octets, draw->octets, sizeof result->octets);
    result->aliases[0] = NULL;
    result->addresses[0] = (char*)result->octets;
    // Only nscd asks for a TTL. It keeps an answer with a single address for at least 15 seconds,
    // whatever the TTL, but never one with several (glibc's nscd/hstcache.c).
    result->addresses[1] = ttlp != NULL ? result->addresses[0] : NULL;
    result->addresses[2] = NULL;
    *host = (struct hostent){
        .h_name = result->name,
        .h_aliases = result->aliases,
        .h_addrtype = af,
        .h_length = af == AF_INET ? sizeof(struct in_addr) : sizeof(struct in6_addr),
        .h_addr_list = result->addresses,
    };
    if (ttlp != NULL) *ttlp = 0;
    if (canonp != NULL) *canonp = result->name;
    *h_errnop = NETDB_SUCCESS;
    return NSS_STATUS_SUCCESS;
}

// getaddrinfo() calls this for one family, and so does gethostbyname2().
enum nss_status _nss_roster_gethostbyname2_r(const char* name,
                                             int af,
                                             struct hostent* host,
                                             char* buffer,
                                             size_t buflen,
                                             int* errnop,
                                             int* h_errnop) {
    return _nss_roster_gethostbyname3_r(
        name, af, host, buffer, buflen, errnop, h_errnop, NULL, NULL);
}

enum nss_status _nss_roster_gethostbyname_r(const char* name,
                                            struct hostent* host,
                                            char* buffer,
                                            size_t buflen,
                                            int* errnop,
                                            int* h_errnop) {
    return _nss_roster_gethostbyname3_r(
        name, AF_INET, host, buffer, buflen, errnop, h_errnop, NULL, NULL);
}
