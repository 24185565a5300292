#include "agent/cli/table.hpp"

#include "agent/cli/console.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace agent::cli {
namespace {

// Counts the characters that a terminal shows, without UTF-8 continuation bytes and colour codes.
std::size_t width(const std::string& text) {
    std::size_t count = 0;
    for (std::size_t at = 0; at < text.size(); ++at) {
        if (text[at] == colour_mark.front())
            ++at;
        else if ((static_cast<unsigned char>(text[at]) & 0xC0U) != 0x80U)
            ++count;
    }
    return count;
}

}  // namespace

std::string format_table(std::vector<Row> rows) {
    for (auto& row : rows) {
        for (auto& cell : row) cell = printable(cell, colour_mark);
    }
    std::vector<std::size_t> widths;
    for (const auto& row : rows) {
        widths.resize(std::max(widths.size(), row.size()));
        for (std::size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], width(row[i]));
    }
    std::string text;
    for (const auto& row : rows) {
        for (std::size_t i = 0; i < row.size(); ++i) {
            text += row[i];
            if (i + 1 < row.size()) text.append(widths[i] - width(row[i]) + 2, ' ');
        }
        text += '\n';
    }
    return text;
}

std::string wrap(std::string_view text, std::size_t columns) {
    std::string out;
    while (!text.empty()) {
        auto line = text.substr(0, text.find('\n'));
        text.remove_prefix(std::min(line.size() + 1, text.size()));
        const auto begin = std::min(line.find_first_not_of(' '), line.size());
        const auto gap = line.find("  ", begin);
        const auto column =
            gap == std::string_view::npos ? begin : line.find_first_not_of(' ', gap);
        std::string indent;
        while (indent.size() + line.size() > columns) {
            const auto room = columns - indent.size();
            const auto end = line.rfind(' ', room);
            if (end == std::string_view::npos || end <= (indent.empty() ? column : 0)) break;
            out.append(indent).append(line.substr(0, end)).append("\n");
            line.remove_prefix(end + 1);
            indent.assign(column, ' ');
        }
        out.append(indent).append(line).append("\n");
    }
    return out;
}

std::string or_dash(std::string text) { return text.empty() ? "-" : std::move(text); }

std::string join(const std::vector<std::string>& words) {
    std::string text;
    for (const auto& word : words) text += (text.empty() ? "" : ",") + word;
    return or_dash(std::move(text));
}

}  // namespace agent::cli
