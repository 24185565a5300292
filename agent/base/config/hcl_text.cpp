#include "agent/base/config/hcl_text.hpp"

#include "agent/base/model/secret_text.hpp"
#include "coord/base/encoding.hpp"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

namespace agent::config {
namespace {

constexpr std::string_view hcl_spaces = " \t\r\n";

bool is_hcl_digit(char32_t c) { return c >= '0' && c <= '9'; }

// Beyond ASCII, these are the blocks of the scripts, without typographic quotes and spaces.
bool is_hcl_letter(char32_t c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' ||
           (c >= 0xc0 && c < 0x2000 && c != 0xd7 && c != 0xf7) || (c >= 0x3040 && c < 0xd800);
}

bool is_hcl_text(std::string_view text) {
    while (!text.empty()) {
        const auto character = coord::first_character(text);
        if (!character.point) return false;
        text.remove_prefix(character.bytes);
    }
    return true;
}

// Returns nothing unless all of `text` is the number.
template <class T, class... Base>
std::optional<T> hcl_number(std::string_view text, Base... base) {
    T number{};
    const auto* end = text.data() + text.size();
    const auto read = std::from_chars(text.data(), end, number, base...);
    return read.ec == std::errc{} && read.ptr == end ? std::optional(number) : std::nullopt;
}

// "0x1f" is hexadecimal, and "017" is octal.
std::optional<std::int64_t> hcl_integer(std::string_view word) {
    const std::string sign = word.starts_with('-') ? "-" : "";
    word.remove_prefix(sign.size());
    const bool is_hex = word.starts_with("0x") || word.starts_with("0X");
    const int base = word.starts_with('0') ? 8 : 10;
    if (word.find('-') != std::string_view::npos) return std::nullopt;
    return hcl_number<std::int64_t>(sign + std::string(word.substr(is_hex ? 2 : 0)),
                                    is_hex ? 16 : base);
}

// <<-END removes the indentation of END from all lines, but only if all of them have it.
std::string
join_heredoc(const std::vector<std::string_view>& lines, std::string_view indent, bool unindent) {
    const bool all_have_it = std::all_of(lines.begin(), lines.end(), [&](std::string_view line) {
        return line.starts_with(indent);
    });
    std::string out;
    for (const auto line : lines)
        out.append(line.substr(unindent && all_have_it ? indent.size() : 0)).append("\n");
    return unindent ? out : out.append(indent);
}

struct HclPlace {
    std::size_t line = 1;
    std::size_t column = 1;
};

// Reads until the first error; everything after it is empty.
class HclReader {
public:
    HclReader(std::string_view text, const std::string& file) : file_(file) {
        for (std::size_t i = 0; i < text.size(); ++i)
            if (!text.substr(i).starts_with("\r\n")) text_ += text[i];
    }

    Configured<WrittenValue> read_file() {
        auto members = read_members();
        if (!is_over()) fail("unexpected closing bracket");
        if (fault_) return std::vector{*fault_};
        return WrittenValue{std::move(members), 1};
    }

private:
    [[nodiscard]] bool is_over() const { return fault_ || at_ >= text_.size(); }
    [[nodiscard]] std::string_view rest() const {
        return is_over() ? std::string_view() : std::string_view(text_).substr(at_);
    }
    [[nodiscard]] char32_t peek() const {
        return is_over() ? 0 : coord::first_character(rest()).point.value_or(0);
    }

    void fail(const std::string& cause, HclPlace where) {
        if (fault_) return;
        fault_ = {file_, where.line, "column " + std::to_string(where.column) + ": " + cause};
    }
    void fail(const std::string& cause) { fail(cause, place_); }

    std::string_view take_bytes(std::size_t count) {
        const auto taken = rest().substr(0, count);
        for (const char c : taken)
            place_ =
                c == '\n' ? HclPlace{place_.line + 1, 1} : HclPlace{place_.line, place_.column + 1};
        at_ += taken.size();
        return taken;
    }
    bool take(std::string_view word) {
        return rest().starts_with(word) && !take_bytes(word.size()).empty();
    }
    std::string_view take_line() {
        const auto line = take_bytes(rest().find('\n'));
        take("\n");
        return line;
    }
    // Takes letters, digits and the characters in `also`.
    std::string take_word(std::u32string_view also) {
        std::string word;
        while (is_hcl_letter(peek()) || is_hcl_digit(peek()) ||
               also.find(peek()) != std::u32string_view::npos)
            word += take_bytes(coord::first_character(rest()).bytes);
        return word;
    }

    void skip_space() {
        for (;;) {
            take_bytes(rest().find_first_not_of(hcl_spaces));
            const auto begin = place_;
            if (take("#") || take("//")) {
                const auto line = take_line();
                if (line.find_first_not_of(hcl_spaces, line.find('\r')) != std::string_view::npos)
                    fail("a carriage return does not end this comment: use line feeds", begin);
            } else if (take("/*")) {
                take_bytes(rest().find("*/"));
                if (!take("*/")) fail(R"(the comment is not closed: "*/" is missing)", begin);
            } else {
                return;
            }
        }
    }
    void skip_commas() {
        skip_space();
        while (take(",")) skip_space();
    }

    // Reads the digits of a byte or a character.
    std::optional<std::string> read_code(std::size_t count, int base) {
        const auto digits = take_bytes(count);
        const auto code = hcl_number<std::uint32_t>(digits, base);
        if (!code || digits.size() != count) return std::nullopt;
        if (count < 4)
            return *code > 0xff ? std::nullopt
                                : std::optional(std::string(1, static_cast<char>(*code)));
        if (*code > 0x10ffff || (*code >= 0xd800 && *code < 0xe000)) return std::nullopt;
        return coord::utf8_of(*code);
    }

    // Reads what follows a backslash.
    std::optional<std::string> read_escape() {
        if (is_hcl_digit(peek())) return read_code(3, 8);
        if (take("x")) return read_code(2, 16);
        if (take("u")) return read_code(4, 16);
        if (take("U")) return read_code(8, 16);
        const auto known = std::u32string_view(U"abfnrtv\\\"").find(peek());
        if (known == std::u32string_view::npos) return std::nullopt;
        take_bytes(1);
        return std::string(1, "\a\b\f\n\r\t\v\\\""[known]);
    }

    // Text within ${…} stays as it is, with its quotes, line ends and escapes.
    std::string read_quoted() {
        const auto begin = place_;
        take("\"");
        std::string out;
        int braces = 0;
        while (!is_over() && (braces > 0 || (peek() != '"' && peek() != '\n'))) {
            const auto here = place_;
            const auto first = at_;
            std::optional<std::string> escaped;
            if (take("${") || (braces > 0 && take("{"))) {
                ++braces;
            } else if (braces > 0 && take("}")) {
                --braces;
            } else if (take("\\")) {
                escaped = read_escape();
                if (!escaped) fail(R"(invalid escape: write a backslash as \\)", here);
            } else {
                take_bytes(1);
            }
            out += escaped && braces == 0 ? *escaped : text_.substr(first, at_ - first);
        }
        if (!take("\""))
            fail(braces > 0 ? R"("${" is not closed)" : "a quote is not closed", begin);
        return checked(std::move(out), begin);
    }

    // Reads the lines of <<END or <<-END, up to END.
    std::string read_heredoc(HclPlace begin) {
        const bool unindent = take("-");
        const auto end = take_word(U"");
        take_bytes(rest().find_first_not_of(" \t"));
        if (end.empty() || !take("\n")) fail("a heredoc begins with <<WORD at the end of a line");
        std::vector<std::string_view> lines;
        while (!is_over()) {
            const auto line = take_line();
            const auto indent = line.substr(0, line.find_first_not_of(" \t"));
            const auto words = line.substr(indent.size());
            if (words.substr(0, words.find_last_not_of(hcl_spaces) + 1) == end)
                return checked(join_heredoc(lines, indent, unindent), begin);
            lines.push_back(line);
        }
        fail("the closing " + end.substr(0, 64) + " is missing: it must be alone on its line",
             begin);
        return {};
    }

    std::string checked(std::string text, HclPlace begin) {
        if (!is_hcl_text(text)) fail("the string is not UTF-8: save the file as UTF-8", begin);
        return text;
    }

    decltype(WrittenValue::value) read_number() {
        const auto begin = place_;
        const auto word = take_word(U"+-.");
        if (const auto integer = hcl_integer(word)) return *integer;
        const auto number = hcl_number<double>(word);
        if (number && word.find_first_of(".eE") != std::string::npos) return *number;
        fail(quote_unless_secret(word) + " is not a number: write strings in double quotes (\")",
             begin);
        return {};
    }

    WrittenValue read_value() {
        skip_space();
        const auto begin = place_;
        WrittenValue out{{}, begin.line};
        if (++depth_ > written_depth_max) fail("nested deeper than 32");
        if (peek() == '"') {
            out.value = read_quoted();
        } else if (take("<<")) {
            out.value = read_heredoc(begin);
        } else if (take("{")) {
            out.value = read_members();
            if (!take("}")) fail(R"("{" is not closed)", begin);
        } else if (take("[")) {
            out.value = read_list();
            if (!take("]")) fail(R"("[" is not closed)", begin);
        } else if (is_hcl_digit(peek()) || peek() == '-' || peek() == '.') {
            out.value = read_number();
        } else if (const auto word = take_word(U"-."); word == "true" || word == "false") {
            out.value = word == "true";
        } else {
            fail("a value is missing: strings need double quotes (\")", begin);
        }
        --depth_;
        return out;
    }

    WrittenValue::List read_list() {
        WrittenValue::List list;
        for (skip_commas(); !is_over() && peek() != ']'; skip_commas()) {
            list.push_back(read_value());
            skip_space();
            if (!is_over() && peek() != ',' && peek() != ']')
                fail(R"(a comma or "]" is missing before this)");
        }
        return list;
    }

    [[nodiscard]] bool is_at_key() const { return peek() == '"' || is_hcl_letter(peek()); }

    // Reads a key with its value or block, or a label with the rest of its block.
    WrittenMember read_member(bool is_label) {
        const auto line = place_.line;
        if (!is_at_key()) fail("a key is missing");
        WrittenMember member{peek() == '"' ? read_quoted() : take_word(U"-."), {}, is_label};
        skip_space();
        const auto after = place_;
        if (peek() == '{' || (!is_label && (take("=") || take(":")))) {
            member.value = read_value();
        } else if (is_at_key()) {
            if (++depth_ > written_depth_max) fail("nested deeper than 32");
            if (!is_label) unassigned_ = {member.key, after};
            member.value.value.emplace<WrittenValue::Members>().push_back(read_member(true));
            --depth_;
        } else {
            if (!is_label) unassigned_ = {member.key, after};
            fail(R"("=" or "{" is missing after ")" + unassigned_.first.substr(0, 64) + "\"",
                 unassigned_.second);
        }
        member.value.line = line;
        return member;
    }

    WrittenValue::Members read_members() {
        WrittenValue::Members members;
        for (skip_commas(); !is_over() && peek() != '}'; skip_commas())
            members.push_back(read_member(false));
        return members;
    }

    const std::string& file_;
    std::string text_;  // with "\n" for "\r\n"
    std::size_t at_ = 0;
    HclPlace place_;
    std::size_t depth_ = 0;
    std::pair<std::string, HclPlace>
        unassigned_;  // the last key without "=", and the place after it
    std::optional<ConfigError> fault_;
};

}  // namespace

Configured<WrittenValue> parse_hcl(std::string_view text, const std::string& file) {
    return HclReader(text, file).read_file();
}

}  // namespace agent::config
