#pragma once
// Assembles a BPF program from the few instructions that the hook needs.
//
// Fed by:  hook_program.
// Thread:  any; a value.
// Holds:   jumps go forward, to the next label of their name. So a name can be used again.

#include <cassert>
#include <cstddef>
#include <cstdint>
#include <linux/bpf.h>
#include <map>
#include <string_view>
#include <vector>

namespace agent::bpf {

// r0 has results, r1 to r5 arguments; r6 to r9 survive calls. The stack is below `frame`.
enum Register : std::uint8_t { r0, r1, r2, r3, r4, r5, r6, r7, r8, r9, frame };

enum class Width : std::uint8_t { word = BPF_W, double_word = BPF_DW };

struct Memory {
    Register base;
    std::ptrdiff_t offset;
    Width width = Width::word;
};

class Assembler {
public:
    // `operation` is BPF_MOV, BPF_ADD and so on. A constant's sign is extended to 64 bits.
    void compute(int operation, Register to, Register from) {
        add(BPF_ALU64 | operation | BPF_X, to, from, 0, 0);
    }
    void compute(int operation, Register to, std::int32_t constant) {
        add(BPF_ALU64 | operation | BPF_K, to, r0, 0, constant);
    }
    void set(Register to, Register from) { compute(BPF_MOV, to, from); }
    void set(Register to, std::uint64_t constant) { set_wide(to, r0, constant); }
    void set_map(Register to, int map) {
        set_wide(to, static_cast<Register>(BPF_PSEUDO_MAP_FD), static_cast<std::uint64_t>(map));
    }

    void load(Register to, Memory from) {
        add(BPF_LDX | BPF_MEM | static_cast<int>(from.width), to, from.base, from.offset, 0);
    }
    void store(Memory to, Register from) {
        add(BPF_STX | BPF_MEM | static_cast<int>(to.width), to.base, from, to.offset, 0);
    }

    // `comparison` is BPF_JEQ, BPF_JLT and so on.
    void jump_if(Register left, int comparison, Register right, std::string_view label) {
        jumps_.emplace(label, code_.size());
        add(BPF_JMP | comparison | BPF_X, left, right, 0, 0);
    }
    void jump_if(Register left, int comparison, std::int32_t right, std::string_view label) {
        jumps_.emplace(label, code_.size());
        add(BPF_JMP | comparison | BPF_K, left, r0, 0, right);
    }
    void jump(std::string_view label) { jump_if(r0, BPF_JA, 0, label); }
    void label(std::string_view name) {
        while (const auto jump = jumps_.extract(name))
            code_[jump.mapped()].off = static_cast<std::int16_t>(code_.size() - jump.mapped() - 1);
    }

    void call(::bpf_func_id function) { add(BPF_JMP | BPF_CALL, r0, r0, 0, function); }
    void exit_with(std::uint64_t result) {
        set(r0, result);
        add(BPF_JMP | BPF_EXIT, r0, r0, 0, 0);
    }

    [[nodiscard]] const std::vector<::bpf_insn>& code() const {
        assert(jumps_.empty());
        return code_;
    }

private:
    void set_wide(Register to, Register kind, std::uint64_t constant) {
        add(BPF_LD | BPF_DW, to, kind, 0, static_cast<std::int32_t>(constant));
        add(0, r0, r0, 0, static_cast<std::int32_t>(constant >> 32U));
    }
    void add(int code, Register to, Register from, std::ptrdiff_t offset, std::int32_t constant) {
        auto& instruction = code_.emplace_back();
        instruction.code = static_cast<std::uint8_t>(code);
        instruction.dst_reg = to & 0xFU;
        instruction.src_reg = from & 0xFU;
        instruction.off = static_cast<std::int16_t>(offset);
        instruction.imm = constant;
    }

    std::vector<::bpf_insn> code_;
    std::multimap<std::string_view, std::size_t> jumps_;  // that wait for their label
};

}  // namespace agent::bpf
