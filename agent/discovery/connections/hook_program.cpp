#include "agent/discovery/connections/hook_program.hpp"

#include "agent/base/bpf/assembler.hpp"

#include <arpa/inet.h>
#include <bit>
#include <cerrno>
#include <cstddef>

namespace agent::connections {
namespace hook_code {

using bpf::Assembler, bpf::Memory, bpf::Register, bpf::Width;
using enum bpf::Register;

// An attempt fails only if the map changes within it.
constexpr int draw_attempts = 4;

constexpr Register context = r6;
constexpr Register is_host = r7;
constexpr Register drawn = r8;  // the target

// On the stack, all of 8 bytes: without CAP_PERFMON, Linux 6.1 refuses a second narrower write.
constexpr Memory whole_key{frame, -8, Width::double_word};
constexpr Memory cookie{frame, -16, Width::double_word};
constexpr Memory key_number{frame, -24, Width::double_word};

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

// Sets whole_key to one of the slots that the head counts.
void draw_slot(Assembler& a, int map) {
    constexpr Register count = r8;
    constexpr Register first_index = r9;
    a.set(r0, head_index);
    set_key(a);
    look_up(a, map, whole_key);
    a.jump_if(r0, BPF_JEQ, 0, "retry");
    a.load(count, {r0, offsetof(MapEntry, host_slots)});
    a.set(first_index, first_host_index);
    a.compute(BPF_MUL, count, is_host);
    a.jump_if(count, BPF_JNE, 0, "counted");
    a.load(count, {r0, offsetof(MapEntry, container_slots)});
    a.set(first_index, 0);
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

void redirect(Assembler& a, Memory address) {
    a.store(address, drawn);
    a.compute(BPF_RSH, drawn, 32);
    a.jump_if(drawn, BPF_JEQ, 0, "pass");
    a.store(port_asked, drawn);
}

Assembler assemble(::bpf_attach_type call, const ProgramOptions& options) {
    const bool is_ipv6 = call == BPF_CGROUP_INET6_CONNECT;
    const bool connects = call != BPF_CGROUP_UDP4_SENDMSG;
    const auto address = is_ipv6 ? ipv6_asked(3) : ipv4_asked;
    Assembler a;
    a.set(context, r1);
    if (is_ipv6) pass_unless_mapped(a);
    pass_unless_in_range(a, address, options.range);
    pass_if_of_other_agent(a, options);
    for (int attempt = 0; connects && attempt < draw_attempts; ++attempt) {
        draw_slot(a, options.slots);
        draw_target(a, options.slots);
        a.jump("redirect");
        a.label("retry");
    }
    refuse(a, options.sets_errno);
    a.label("redirect");
    if (connects) redirect(a, address);
    a.label("pass");
    a.exit_with(1);
    return a;
}

}  // namespace hook_code

std::vector<::bpf_insn> make_program(::bpf_attach_type call, const ProgramOptions& options) {
    return hook_code::assemble(call, options).code();
}

}  // namespace agent::connections
