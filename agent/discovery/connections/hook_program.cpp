#include "agent/discovery/connections/hook_program.hpp"

#include "agent/base/bpf/assembler.hpp"

#include <arpa/inet.h>
#include <bit>
#include <cerrno>
#include <cstddef>
#include <sys/socket.h>

namespace agent::connections {
namespace hook_code {

using bpf::Assembler, bpf::Memory, bpf::Register, bpf::Width;
using enum bpf::Register;

// An attempt fails only if the map changes within it.
constexpr int draw_attempts = 4;

constexpr Register context = r6;
constexpr Register is_host = r7;
constexpr Register drawn = r8;  // the target
constexpr Register asked = r9;  // after the draw

// On the stack, all of 8 bytes: without CAP_PERFMON, Linux 6.1 refuses a second narrower write.
constexpr Memory whole_key{frame, -8, Width::double_word};
constexpr Memory cookie{frame, -16, Width::double_word};
constexpr Memory key_number{frame, -24, Width::double_word};
constexpr Memory member{frame, -32, Width::double_word};

constexpr Memory own_socket{context, offsetof(::bpf_sock_addr, sk), Width::double_word};
constexpr Memory socket_type{context, offsetof(::bpf_sock_addr, type)};
constexpr Memory origin_asked{r0, offsetof(SocketOrigin, asked), Width::double_word};
constexpr Memory origin_target{r0, offsetof(SocketOrigin, target), Width::double_word};
constexpr Memory port_asked{context, offsetof(::bpf_sock_addr, user_port)};
constexpr Memory ipv4_asked{context, offsetof(::bpf_sock_addr, user_ip4)};
constexpr Memory ipv6_asked(std::ptrdiff_t word) {
    return {context, std::ptrdiff_t{offsetof(::bpf_sock_addr, user_ip6)} + 4 * word};
}

// Leaves the entry in r0, or 0.
void look_up(Assembler& a, int map, Memory key) {
    a.set_map(r1, map);
    a.set(r2, frame);
    a.compute(BPF_ADD, r2, static_cast<std::int32_t>(key.offset));
    a.call(BPF_FUNC_map_lookup_elem);
}

// Makes an EntryKey of key_number and the index in r0.
void set_key(Assembler& a) {
    a.load(r1, key_number);
    a.compute(BPF_LSH, std::endian::native == std::endian::little ? r0 : r1, 32);
    a.compute(BPF_OR, r0, r1);
    a.store(whole_key, r0);
}

void retry_if_reused(Assembler& a) {
    a.load(r1, {r0, offsetof(MapEntry, key), Width::double_word});
    a.load(r2, whole_key);
    a.jump_if(r1, BPF_JNE, r2, "retry");
}

void pass_unless_mapped(Assembler& a) {
    for (const std::ptrdiff_t word : {0, 1, 2}) {
        a.load(r1, ipv6_asked(word));
        a.set(r2, word == 2 ? htonl(0xFFFF) : 0);
        a.jump_if(r1, BPF_JNE, r2, "pass");
    }
}

// Sets key_number.
void pass_unless_in_range(Assembler& a, Memory address, const net::Ipv4Range& range) {
    a.load(r1, address);
    a.set(r2, htonl(range.mask()));
    a.compute(BPF_AND, r2, r1);
    a.set(r3, htonl(range.base));
    a.jump_if(r2, BPF_JNE, r3, "pass");
    a.compute(BPF_XOR, r1, r2);
    a.store(key_number, r1);
}

// Sets is_host.
void pass_if_of_other_agent(Assembler& a, const ProgramOptions& options) {
    a.set(r1, context);
    a.call(BPF_FUNC_get_netns_cookie);
    a.set(is_host, 1);
    a.set(r1, options.network);
    a.jump_if(r0, BPF_JEQ, r1, "ours");
    a.set(is_host, 0);
    a.store(cookie, r0);
    look_up(a, options.networks, cookie);
    a.jump_if(r0, BPF_JNE, 0, "pass");
    a.label("ours");
}

// Sets whole_key to one of the slots that the head of the port counts, or else that of the address.
void draw_slot(Assembler& a, int map) {
    constexpr Register count = r8;
    constexpr Register first_index = r9;
    a.load(first_index, port_asked);
    a.compute(BPF_LSH, first_index, std::int32_t{named_port_shift});
    a.set(r0, named_port_bit);
    a.compute(BPF_OR, first_index, r0);
    a.set(r0, first_index);
    a.compute(BPF_OR, r0, std::int32_t{named_head_slot});
    set_key(a);
    look_up(a, map, whole_key);
    a.jump_if(r0, BPF_JNE, 0, "head");
    a.set(first_index, 0);
    a.set(r0, head_index);
    set_key(a);
    look_up(a, map, whole_key);
    a.jump_if(r0, BPF_JEQ, 0, "retry");
    a.label("head");
    a.load(count, {r0, offsetof(MapEntry, host_slots)});
    a.compute(BPF_MUL, count, is_host);
    a.jump_if(count, BPF_JEQ, 0, "as containers");
    a.compute(BPF_OR, first_index, std::int32_t{first_host_index});
    a.jump("counted");
    a.label("as containers");
    a.load(count, {r0, offsetof(MapEntry, container_slots)});
    a.label("counted");
    retry_if_reused(a);
    a.jump_if(count, BPF_JEQ, 0, "retry");
    a.call(BPF_FUNC_get_prandom_u32);
    a.compute(BPF_MOD, r0, count);
    a.compute(BPF_ADD, r0, first_index);
    set_key(a);
}

// Sets `drawn` to one of the slot's two targets.
void draw_target(Assembler& a, int map) {
    constexpr Register number = r9;
    a.call(BPF_FUNC_get_prandom_u32);
    a.set(number, r0);
    look_up(a, map, whole_key);
    a.jump_if(r0, BPF_JEQ, 0, "retry");
    a.load(r1, {r0, offsetof(MapEntry, threshold), Width::double_word});
    a.load(drawn, {r0, offsetof(MapEntry, first), Width::double_word});
    a.jump_if(number, BPF_JLT, r1, "drawn");
    a.load(drawn, {r0, offsetof(MapEntry, second), Width::double_word});
    a.label("drawn");
    retry_if_reused(a);
}

void refuse(Assembler& a, bool sets_errno) {
    if (sets_errno) {
        a.compute(BPF_MOV, r1, -ECONNREFUSED);
        a.call(BPF_FUNC_set_retval);
    }
    a.exit_with(0);
}

// Sets `asked`.
void read_endpoint(Assembler& a, Memory address) {
    a.load(asked, port_asked);
    a.compute(BPF_LSH, asked, 32);
    a.load(r1, address);
    a.compute(BPF_OR, asked, r1);
}

void write_endpoint(Assembler& a, Memory address) {
    a.store(address, drawn);
    a.compute(BPF_RSH, drawn, 32);
    a.store(port_asked, drawn);
}

// Leaves the socket's SocketOrigin in r0, or 0.
void find_origin(Assembler& a, int map, std::uint64_t flags) {
    a.set_map(r1, map);
    a.load(r2, own_socket);
    a.set(r3, 0);
    a.set(r4, flags);
    a.call(BPF_FUNC_sk_storage_get);
}

// Adds `member`. Most calls find it, which takes no lock.
void add_to_set(Assembler& a, int map) {
    look_up(a, map, member);
    a.jump_if(r0, BPF_JNE, 0, "added");
    a.set_map(r1, map);
    a.set(r2, frame);
    a.compute(BPF_ADD, r2, static_cast<std::int32_t>(member.offset));
    a.set(r3, r2);
    a.set(r4, BPF_ANY);
    a.call(BPF_FUNC_map_update_elem);
    a.label("added");
}

void keep_port_if_none(Assembler& a) {
    a.set(r1, drawn);
    a.compute(BPF_RSH, r1, 32);
    a.jump_if(r1, BPF_JNE, 0, "has port");
    a.load(r1, port_asked);
    a.compute(BPF_LSH, r1, 32);
    a.compute(BPF_OR, drawn, r1);
    a.label("has port");
}

void remember(Assembler& a, Memory address, const ProgramOptions& options) {
    read_endpoint(a, address);
    find_origin(a, options.origins, BPF_SK_STORAGE_GET_F_CREATE);
    a.jump_if(r0, BPF_JEQ, 0, "no memory");
    a.store(origin_asked, asked);
    a.store(origin_target, drawn);
    a.label("no memory");
    a.load(r1, socket_type);
    a.jump_if(r1, BPF_JEQ, SOCK_STREAM, "stream");
    a.load(r1, address);
    a.store(member, r1);
    add_to_set(a, options.udp_addresses);
    a.jump("remembered");
    a.label("stream");
    a.store(member, drawn);
    add_to_set(a, options.tcp_targets);
    a.label("remembered");
}

// A UDP socket can connect again, to a real address.
void forget_origin(Assembler& a, int map) {
    a.load(r1, socket_type);
    a.jump_if(r1, BPF_JEQ, SOCK_STREAM, "forgotten");
    a.set_map(r1, map);
    a.load(r2, own_socket);
    a.call(BPF_FUNC_sk_storage_delete);
    a.label("forgotten");
}

void assemble_connect(Assembler& a, Memory address, const ProgramOptions& options) {
    pass_unless_in_range(a, address, options.range);
    pass_if_of_other_agent(a, options);
    for (int attempt = 0; attempt < draw_attempts; ++attempt) {
        draw_slot(a, options.slots);
        draw_target(a, options.slots);
        a.jump("redirect");
        a.label("retry");
    }
    refuse(a, options.sets_errno);
    a.label("redirect");
    keep_port_if_none(a);
    remember(a, address, options);
    write_endpoint(a, address);
    a.exit_with(1);
    a.label("pass");
    forget_origin(a, options.origins);
}

// Ends the program if the call names `from` of the socket's origin, which becomes `to`.
void translate(Assembler& a, Memory address, int map, Memory from, Memory to) {
    read_endpoint(a, address);
    find_origin(a, map, 0);
    a.jump_if(r0, BPF_JEQ, 0, "other");
    a.load(r1, from);
    a.jump_if(r1, BPF_JNE, asked, "other");
    a.load(drawn, to);
    write_endpoint(a, address);
    a.exit_with(1);
    a.label("other");
}

Assembler assemble(::bpf_attach_type call, const ProgramOptions& options) {
    const bool is_ipv6 = call == BPF_CGROUP_INET6_CONNECT || call == BPF_CGROUP_UDP6_RECVMSG;
    const auto address = is_ipv6 ? ipv6_asked(3) : ipv4_asked;
    Assembler a;
    a.set(context, r1);
    if (is_ipv6) pass_unless_mapped(a);
    if (call == BPF_CGROUP_INET4_CONNECT || call == BPF_CGROUP_INET6_CONNECT) {
        assemble_connect(a, address, options);
    } else if (call == BPF_CGROUP_UDP4_SENDMSG) {
        pass_unless_in_range(a, address, options.range);
        pass_if_of_other_agent(a, options);
        translate(a, address, options.origins, origin_asked, origin_target);
        refuse(a, options.sets_errno);
    } else {
        translate(a, address, options.origins, origin_target, origin_asked);
    }
    a.label("pass");
    a.exit_with(1);
    return a;
}

}  // namespace hook_code

std::uint64_t pack_endpoint(net::Ipv4 address, std::uint16_t port) {
    return std::uint64_t{htons(port)} << 32U | htonl(address);
}

std::pair<net::Ipv4, std::uint16_t> unpack_endpoint(std::uint64_t packed) {
    return {ntohl(static_cast<std::uint32_t>(packed)),
            ntohs(static_cast<std::uint16_t>(packed >> 32U))};
}

std::vector<::bpf_insn> make_program(::bpf_attach_type call, const ProgramOptions& options) {
    return hook_code::assemble(call, options).code();
}

}  // namespace agent::connections
