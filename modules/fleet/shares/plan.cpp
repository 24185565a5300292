#include "modules/fleet/shares/plan.hpp"

#include <algorithm>
#include <charconv>
#include <numeric>
#include <optional>

namespace agent::shares {
namespace {

std::optional<std::uint32_t> read_digits(std::string_view text) {
    std::uint32_t number = 0;
    const auto* const end = text.data() + text.size();
    const auto [last, error] = std::from_chars(text.data(), end, number);
    return error == std::errc() && last == end ? std::optional(number) : std::nullopt;
}

std::optional<WorkerName> read_worker_name(const std::string& name) {
    const auto first = name.find('-');
    const auto last = name.rfind('-');
    if (first == last) return std::nullopt;
    const auto capacity = read_digits(std::string_view(name).substr(first + 1, last - first - 1));
    const auto number = read_digits(std::string_view(name).substr(last + 1));
    if (!capacity || !number) return std::nullopt;
    return WorkerName{name, *capacity, *number};
}

std::uint64_t count_dealt(const std::vector<WorkerName>& workers, std::uint32_t rounds) {
    std::uint64_t sum = 0;
    for (const auto& worker : workers) sum += std::min(worker.capacity, rounds);
    return sum;
}

}  // namespace

std::vector<WorkerName> read_worker_names(const std::vector<std::string>& names) {
    std::vector<WorkerName> workers;
    for (const auto& name : names)
        if (auto worker = read_worker_name(name)) workers.push_back(std::move(*worker));
    std::sort(workers.begin(), workers.end(), [](const WorkerName& a, const WorkerName& b) {
        return a.number != b.number ? a.number < b.number : a.name < b.name;
    });
    return workers;
}

std::vector<std::uint32_t> compute_quotas(std::uint32_t parts,
                                          const std::vector<WorkerName>& workers) {
    std::uint32_t rounds = 0;  // that are complete
    for (auto most = parts; rounds < most;) {
        const auto middle = std::midpoint(most, rounds);
        if (count_dealt(workers, middle) <= parts)
            rounds = middle;
        else
            most = middle - 1;
    }
    auto left = parts - count_dealt(workers, rounds);
    std::vector<std::uint32_t> quotas;
    for (const auto& worker : workers) {
        const std::uint32_t more = left > 0 && worker.capacity > rounds ? 1 : 0;
        left -= more;
        quotas.push_back(std::min(worker.capacity, rounds) + more);
    }
    return quotas;
}

Moves decide(const Parts& held, const Work& work, std::uint32_t quota) {
    Moves moves;
    std::vector<Part> open;  // those to give up first are at the end
    for (const auto part : held) {
        if (work.done.contains(part))
            moves.finish.insert(part);
        else
            open.push_back(part);
    }
    const auto runs = [&](Part part) { return work.running.contains(part); };
    std::stable_partition(open.begin(), open.end(), runs);
    for (; open.size() > quota; open.pop_back())
        (runs(open.back()) ? moves.stop : moves.release).insert(open.back());
    moves.wanted = quota - open.size();
    return moves;
}

std::vector<Part> order_free(std::uint32_t parts,
                             const std::vector<std::string>& taken,
                             std::size_t rank,
                             std::size_t count) {
    std::vector<bool> is_taken(parts);
    for (const auto& name : taken)
        if (const auto part = read_digits(name); part && *part < parts) is_taken[*part] = true;
    std::vector<Part> free;
    for (Part part = 0; part < parts; ++part)
        if (!is_taken[part]) free.push_back(part);
    const auto first = static_cast<std::ptrdiff_t>(free.size() * rank / count);
    std::rotate(free.begin(), free.begin() + first, free.end());
    std::reverse(free.begin(), free.end());
    return free;
}

std::string format_ranges(const Parts& parts) {
    std::string text;
    for (const auto part : parts) {
        const bool continues = part > 0 && parts.contains(part - 1);
        if (!continues)
            text += (text.empty() ? "" : ",") + std::to_string(part);
        else if (!parts.contains(part + 1))
            text += "-" + std::to_string(part);
    }
    return text;
}

}  // namespace agent::shares
