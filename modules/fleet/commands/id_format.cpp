#include "modules/fleet/commands/id_format.hpp"

#include <algorithm>

namespace agent::cli::fleet {

std::optional<IdFormat> parse_id_format(std::string_view text) {
    constexpr std::size_t digits_max = 40;
    IdFormat format;
    bool has_number = false;
    for (std::size_t i = 0; i < text.size(); ++i) {
        auto& part = has_number ? format.after : format.before;
        if (text[i] != '%') {
            part += text[i];
            continue;
        }
        if (++i < text.size() && text[i] == '%') {
            part += '%';
            continue;
        }
        if (i < text.size() && text[i] == '0') format.fill = '0';
        for (; i < text.size() && text[i] >= '0' && text[i] <= '9'; ++i)
            format.digits =
                std::min(digits_max, format.digits * 10 + static_cast<std::size_t>(text[i] - '0'));
        if (has_number || i >= text.size() || text[i] != 'd') return std::nullopt;
        has_number = true;
    }
    return has_number ? std::optional(format) : std::nullopt;
}

std::string format_id(const IdFormat& format, std::int64_t id) {
    auto number = std::to_string(id);
    if (number.size() < format.digits) number.insert(0, format.digits - number.size(), format.fill);
    return format.before + number + format.after;
}

}  // namespace agent::cli::fleet
