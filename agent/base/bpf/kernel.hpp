#pragma once
// The commands of bpf(2) that the hook needs.
//
// Read by: Hook, SlotMap, Pins.
// Thread:  any.
// Fails:   a function that returns no error throws a std::system_error that says what it tried.

#include <cstdint>
#include <filesystem>
#include <linux/bpf.h>
#include <string>
#include <unistd.h>
#include <utility>
#include <vector>

namespace agent::bpf {

// Owns the descriptor of a map, a program, a link or a directory.
class Handle {
public:
    explicit Handle(int descriptor = -1) : descriptor_(descriptor) {}
    Handle(Handle&& other) noexcept : descriptor_(std::exchange(other.descriptor_, -1)) {}
    Handle& operator=(Handle&& other) noexcept {
        std::swap(descriptor_, other.descriptor_);
        return *this;
    }
    ~Handle() {
        if (is_open()) ::close(descriptor_);
    }

    [[nodiscard]] int get() const { return descriptor_; }
    [[nodiscard]] bool is_open() const { return descriptor_ >= 0; }

private:
    int descriptor_;
};

// Keeps the object in the kernel when no process has it open. Replaces an earlier pin.
void pin(const Handle& object, const std::filesystem::path& path);
Handle open_pin(const std::filesystem::path& path);  // not open if there is none

// All keys have 8 bytes. Memory for an entry is taken when it is written.
Handle make_hash_map(const char* name, std::uint32_t value_bytes, std::uint32_t entries_max);
// The same as a set that forgets the key which has been unused for longest.
Handle make_recent_set(const char* name, std::uint32_t entries_max);
std::uint32_t map_id(const Handle& map);
bool read_entry(const Handle& map, std::uint64_t key, void* value);
bool write_entry(const Handle& map, std::uint64_t key, const void* value);  // false: it is full
void erase_entry(const Handle& map, std::uint64_t key);
std::vector<std::uint64_t> list_keys(const Handle& map);

// A value for each socket, which goes with its socket. `value_bytes` is a multiple of 4.
Handle make_socket_map(const char* name, std::uint32_t value_bytes);
bool read_of_socket(const Handle& map, int socket, void* value);
bool write_of_socket(const Handle& map, int socket, const void* value);

Handle load_program(const char* name, ::bpf_attach_type call, const std::vector<::bpf_insn>& code);

// The program runs for the control group and all below it, as long as the link exists.
Handle attach(const Handle& program, const Handle& cgroup, ::bpf_attach_type call);
void replace_program(const Handle& link, const Handle& program);  // No call runs both.
void detach(const Handle& link);                                  // if it is open

struct LinkState {
    std::uint64_t cgroup = 0;  // the inode of its directory; 0: it is gone, or there is no link
    std::uint32_t program = 0;
};
LinkState read_link(const Handle& link);

// Returns the ids of the programs with this name that are attached to the control group itself.
// Finds none without CAP_SYS_ADMIN.
std::vector<std::uint32_t>
find_attached(const Handle& cgroup, ::bpf_attach_type call, const std::string& name);

}  // namespace agent::bpf
