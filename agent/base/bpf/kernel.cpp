// Tested by: tests/system/virtual_test.py
#include "agent/base/bpf/kernel.hpp"

#include <array>
#include <cerrno>
#include <cstring>
#include <linux/btf.h>
#include <string_view>
#include <sys/syscall.h>
#include <system_error>

namespace agent::bpf {
namespace {

constexpr std::size_t attached_max = 64;  // the kernel's limit for a control group

// The kernel refuses a command if a byte that it does not use is set.
struct Attributes : std::array<::bpf_attr, 1> {
    Attributes() { std::memset(data(), 0, sizeof(::bpf_attr)); }
    ::bpf_attr* operator->() { return data(); }

    int send(::bpf_cmd command) {
        return static_cast<int>(::syscall(SYS_bpf, command, data(), sizeof(::bpf_attr)));
    }
    int must(::bpf_cmd command, const std::string& what) {
        const int result = send(command);
        if (result < 0) throw std::system_error(errno, std::generic_category(), "cannot " + what);
        return result;
    }
};

std::uint64_t pointer_to(const void* memory) { return reinterpret_cast<std::uintptr_t>(memory); }
std::uint32_t number_of(const Handle& handle) { return static_cast<std::uint32_t>(handle.get()); }

Attributes for_map(::bpf_map_type type, const char* name, std::uint32_t value_bytes) {
    Attributes attributes;
    attributes->map_type = type;
    attributes->key_size = sizeof(std::uint64_t);
    attributes->value_size = value_bytes;
    attributes->map_flags = BPF_F_NO_PREALLOC;
    std::string_view(name).copy(attributes->map_name, BPF_OBJ_NAME_LEN - 1);
    return attributes;
}

Attributes for_entry(const Handle& map, const void* key, const void* value) {
    Attributes attributes;
    attributes->map_fd = number_of(map);
    attributes->key = pointer_to(key);
    attributes->value = pointer_to(value);
    return attributes;
}

template <class Info>
Info read_info(const Handle& object) {
    Info info;
    std::memset(&info, 0, sizeof info);
    Attributes attributes;
    attributes->info.bpf_fd = number_of(object);
    attributes->info.info_len = sizeof info;
    attributes->info.info = pointer_to(&info);
    attributes.must(BPF_OBJ_GET_INFO_BY_FD, "read a BPF object");
    return info;
}

}  // namespace

void pin(const Handle& object, const std::filesystem::path& path) {
    const auto beside = path.string() + "_new";  // Names in bpffs have no dots.
    std::filesystem::remove(beside);
    Attributes attributes;
    attributes->pathname = pointer_to(beside.c_str());
    attributes->bpf_fd = number_of(object);
    attributes.must(BPF_OBJ_PIN, "pin " + path.string());
    std::filesystem::rename(beside, path);
}

Handle open_pin(const std::filesystem::path& path) {
    if (!std::filesystem::exists(path)) return Handle();
    Attributes attributes;
    attributes->pathname = pointer_to(path.c_str());
    return Handle(attributes.must(BPF_OBJ_GET, "open " + path.string()));
}

Handle make_hash_map(const char* name, std::uint32_t value_bytes, std::uint32_t entries_max) {
    auto attributes = for_map(BPF_MAP_TYPE_HASH, name, value_bytes);
    attributes->max_entries = entries_max;
    return Handle(attributes.must(BPF_MAP_CREATE, "create a BPF map"));
}

Handle make_recent_set(const char* name, std::uint32_t entries_max) {
    auto attributes = for_map(BPF_MAP_TYPE_LRU_HASH, name, 1);
    attributes->max_entries = entries_max;
    attributes->map_flags = 0;
    return Handle(attributes.must(BPF_MAP_CREATE, "create a BPF map"));
}

// The kernel demands the types of key and value: an int, and an array of them.
Handle make_socket_map(const char* name, std::uint32_t value_bytes) {
    struct Types {
        ::btf_type number{1, BTF_KIND_INT << 24U, {sizeof(int)}};
        std::uint32_t number_bits = 8 * sizeof(int);
        ::btf_type array{0, BTF_KIND_ARRAY << 24U, {0}};
        ::btf_array elements{1, 1, 0};
    };
    struct {
        ::btf_header header{
            BTF_MAGIC, BTF_VERSION, 0, sizeof header, 0, sizeof(Types), sizeof(Types), 8};
        Types types;
        std::array<char, 8> names{0, 'i', 'n', 't'};
    } description;
    description.types.elements.nelems = value_bytes / 4;
    Attributes load;
    load->btf = pointer_to(&description);
    load->btf_size = sizeof description;
    const Handle types(load.must(BPF_BTF_LOAD, "describe a BPF map"));

    auto attributes = for_map(BPF_MAP_TYPE_SK_STORAGE, name, value_bytes);
    attributes->key_size = sizeof(int);
    attributes->btf_fd = number_of(types);
    attributes->btf_key_type_id = 1;
    attributes->btf_value_type_id = 2;
    return Handle(attributes.must(BPF_MAP_CREATE, "create a BPF map"));
}

bool read_of_socket(const Handle& map, int socket, void* value) {
    return for_entry(map, &socket, value).send(BPF_MAP_LOOKUP_ELEM) == 0;
}

bool write_of_socket(const Handle& map, int socket, const void* value) {
    return for_entry(map, &socket, value).send(BPF_MAP_UPDATE_ELEM) == 0;
}

std::uint32_t map_id(const Handle& map) { return read_info<::bpf_map_info>(map).id; }

bool read_entry(const Handle& map, std::uint64_t key, void* value) {
    return for_entry(map, &key, value).send(BPF_MAP_LOOKUP_ELEM) == 0;
}

bool write_entry(const Handle& map, std::uint64_t key, const void* value) {
    if (for_entry(map, &key, value).send(BPF_MAP_UPDATE_ELEM) == 0) return true;
    if (errno == E2BIG) return false;
    throw std::system_error(errno, std::generic_category(), "cannot write to a BPF map");
}

void erase_entry(const Handle& map, std::uint64_t key) {
    for_entry(map, &key, nullptr).send(BPF_MAP_DELETE_ELEM);
}

std::vector<std::uint64_t> list_keys(const Handle& map) {
    std::vector<std::uint64_t> keys;
    std::uint64_t next = 0;
    while (
        for_entry(map, keys.empty() ? nullptr : &keys.back(), &next).send(BPF_MAP_GET_NEXT_KEY) ==
        0)
        keys.push_back(next);
    return keys;
}

Handle load_program(const char* name, ::bpf_attach_type call, const std::vector<::bpf_insn>& code) {
    Attributes attributes;
    attributes->prog_type = BPF_PROG_TYPE_CGROUP_SOCK_ADDR;
    attributes->expected_attach_type = call;
    attributes->insns = pointer_to(code.data());
    attributes->insn_cnt = static_cast<std::uint32_t>(code.size());
    attributes->license = pointer_to("");  // It calls no function that needs the GPL.
    std::string_view(name).copy(attributes->prog_name, BPF_OBJ_NAME_LEN - 1);
    return Handle(attributes.must(BPF_PROG_LOAD, "load a BPF program"));
}

Handle attach(const Handle& program, const Handle& cgroup, ::bpf_attach_type call) {
    Attributes attributes;
    attributes->link_create.prog_fd = number_of(program);
    attributes->link_create.target_fd = number_of(cgroup);
    attributes->link_create.attach_type = call;
    return Handle(attributes.must(BPF_LINK_CREATE, "attach a BPF program to the control group"));
}

void replace_program(const Handle& link, const Handle& program) {
    Attributes attributes;
    attributes->link_update.link_fd = number_of(link);
    attributes->link_update.new_prog_fd = number_of(program);
    attributes.must(BPF_LINK_UPDATE, "replace a BPF program");
}

void detach(const Handle& link) {
    if (!link.is_open()) return;
    Attributes attributes;
    attributes->link_detach.link_fd = number_of(link);
    attributes.must(BPF_LINK_DETACH, "detach a BPF program");
}

LinkState read_link(const Handle& link) {
    if (!link.is_open()) return {};
    const auto info = read_info<::bpf_link_info>(link);
    return {info.cgroup.cgroup_id, info.prog_id};
}

std::vector<std::uint32_t>
find_attached(const Handle& cgroup, ::bpf_attach_type call, const std::string& name) {
    std::vector<std::uint32_t> ids(attached_max);
    Attributes query;
    query->query.target_fd = number_of(cgroup);
    query->query.attach_type = call;
    query->query.prog_ids = pointer_to(ids.data());
    query->query.prog_cnt = attached_max;
    ids.resize(query.send(BPF_PROG_QUERY) == 0 ? query->query.prog_cnt : 0);
    std::erase_if(ids, [&name](auto id) {
        Attributes by_id;
        by_id->prog_id = id;
        const Handle program(by_id.send(BPF_PROG_GET_FD_BY_ID));
        return !program.is_open() || name != read_info<::bpf_prog_info>(program).name;
    });
    return ids;
}

}  // namespace agent::bpf
