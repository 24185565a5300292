#include "http/server/list_writer.hpp"

#include "agent/discovery/catalog/abroad.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace http {
namespace {

using SectionBlocks = std::vector<ListSection::Block>;

const void* address_of(const ListSection::Block& block) {
    return block.node ? static_cast<const void*>(block.node.get()) : block.instances.get();
}

const void* address_of(const ListItem& item) {
    if (item.node != nullptr) return item.node;
    return item.instance->record.octets().data();
}

// For two items with the same address: whether every list has the same text for them.
bool is_listed_alike(const ListItem& a, const ListItem& b) {
    const auto facts_of = [](const agent::catalog::InstanceView& one) {
        return std::tuple(one.node.get(), one.create_index, one.modify_index);
    };
    return a.node != nullptr || (facts_of(*a.instance) == facts_of(*b.instance) &&
                                 a.instance->has_same_reasons(*b.instance));
}

// A large service has sections of its own; nodes and small services share theirs. Names decide where
// a section ends, so a change does not move the ends of the others. Longer sections compress better.
std::vector<SectionBlocks> cut_into_sections(const Recipe& recipe) {
    constexpr std::size_t items_max = 200;
    constexpr std::size_t usual_names = 16;
    constexpr std::size_t usual_blocks = 4;
    std::vector<SectionBlocks> sections;
    std::size_t room = 0;  // in the last section
    const auto add = [&](ListSection::Block block, std::size_t hash, std::size_t usual) {
        const auto items = block.node ? 1 : block.instances->size();
        if (items > room) {
            sections.emplace_back();
            room = items_max;
        }
        sections.back().push_back(std::move(block));
        room = hash % usual == 0 ? 0 : room - std::min(items, room);
    };
    const std::hash<std::string_view> hash;
    for (const auto& node : recipe.nodes) add({.node = node}, hash(node->record.name), usual_names);
    for (const auto& service : recipe.services) {
        const auto blocks = service->instances.blocks();
        if (blocks.size() == 1) {
            add({blocks.front().instances}, hash(service->name), usual_names);
            continue;
        }
        room = 0;
        for (const auto& block : blocks) {
            const auto& first = block.instances->front().record;
            add({block.instances}, hash(first.id()) + hash(first.node()), usual_blocks);
        }
        room = 0;
    }
    return sections;
}

// Collects the pieces of a JSON array.
class ArrayPieces {
public:
    ArrayPieces() {
        static const auto opening = make_piece("[");
        pieces_.push_back(opening);
    }

    void add(const ListSection& section) {
        if (section.piece->text.empty()) return;
        end_copy();
        add(section.piece);
        hash_.add(section.hash);
    }
    void add_copy(std::string_view text) {
        constexpr std::size_t copy_bytes_max = std::size_t{32} << 10U;
        copy_.append(copy_.empty() ? "" : ",").append(text);
        hash_.add(text);
        if (copy_.size() >= copy_bytes_max) end_copy();
    }
    void finish(List& list, bool is_pretty) {
        static const auto closing = make_piece("]");
        static const auto line_end = make_piece("\n");
        end_copy();
        if (is_pretty && pieces_.size() > 1) pieces_.push_back(line_end);
        pieces_.push_back(closing);
        if (is_pretty) pieces_.push_back(line_end);
        list.body = std::make_shared<const Body>(std::move(pieces_), hash_.value);
        list.own_bytes += copied_bytes_;
    }

private:
    void add(SharedPiece piece) {
        static const auto comma = make_piece(",");
        if (pieces_.size() > 1) pieces_.push_back(comma);
        pieces_.push_back(std::move(piece));
    }
    void end_copy() {
        copied_bytes_ += copy_.size();
        if (!copy_.empty()) add(make_piece(copy_));
        copy_.clear();
    }

    std::vector<SharedPiece> pieces_;
    SeriesHash hash_;
    std::string copy_;
    std::size_t copied_bytes_ = 0;
};

// A whole section, or else one text.
struct Stretch {
    std::string_view service;
    bool is_first = false;
    const ListSection* section = nullptr;
    std::string_view text = {};
};

// Empty if the item is not in the list.
std::string_view
text_in_list(const ListSection& section, const ListSection::Row& row, const ListOrder& order) {
    const auto found = order.replaced.find(row.item.instance);
    return found == order.replaced.end() ? section.text_of(row) : found->second;
}

bool comes_first(const ListSection::Row& row, const ListOrder& order) {
    return row.size > 0 && order.is_first && order.is_first(row.item);
}

bool stays_whole(const ListSection& section, const ListOrder& order) {
    return std::ranges::none_of(section.rows, [&](const auto& row) {
        return comes_first(row, order) || order.replaced.contains(row.item.instance);
    });
}

std::vector<Stretch> put_first(const ListSections& sections, const ListOrder& order) {
    const auto service_of = [&](const ListSection::Row& row) {
        const auto* instance = row.item.instance;
        return order.is_by_service && instance != nullptr ? instance->record.service() : "";
    };
    std::vector<Stretch> all;
    for (const auto& section : sections) {
        const auto& rows = section->rows;
        // A service with several sections shares none with another service.
        if (stays_whole(*section, order)) {
            all.push_back({service_of(rows.front()), false, section.get()});
            continue;
        }
        for (const auto& row : rows)
            if (const auto text = text_in_list(*section, row, order); !text.empty())
                all.push_back({service_of(row), comes_first(row, order), {}, text});
    }
    for (auto from = all.begin(); from != all.end();) {
        const auto to = std::find_if(from, all.end(), [service = from->service](const auto& one) {
            return one.service != service;
        });
        std::stable_partition(from, to, [](const auto& one) { return one.is_first; });
        from = to;
    }
    return all;
}

}  // namespace

void SeriesHash::add(std::string_view text) {
    add({std::hash<std::string_view>{}(text), 0x9e3779b97f4a7c15U});
}

void SeriesHash::add(const SeriesHash& more) {
    value = value * more.factor + more.value;
    factor *= more.factor;
}

std::size_t count_with_remote(const agent::catalog::ServiceView& service) {
    auto count = service.instances.size();
    if (service.abroad)
        for (const auto& part : service.abroad->parts) count += part.instances.size();
    return count;
}

bool Recipe::is_large() const {
    constexpr std::size_t items_max = 5'000;
    constexpr std::size_t names_max = 1'000;
    if (base) return base->items > items_max;
    if (nodes.size() + services.size() > names_max) return true;
    std::size_t items = 0;
    for (const auto& service : services) items += count_with_remote(*service);
    return items > items_max;
}

void join_array(List& list, bool is_pretty, const ListOrder& order) {
    ArrayPieces pieces;
    if (!order.is_first && order.replaced.empty()) {
        for (const auto& section : list.sections) pieces.add(*section);
        return pieces.finish(list, is_pretty);
    }
    for (const auto& stretch : put_first(list.sections, order)) {
        if (stretch.section != nullptr)
            pieces.add(*stretch.section);
        else
            pieces.add_copy(stretch.text);
    }
    pieces.finish(list, is_pretty);
}

void join_shuffled(List& list, const ListOrder& order, std::mt19937& random) {
    constexpr std::size_t shuffled_min = 500;
    std::ranges::shuffle(list.sections, random);
    std::vector<Stretch> rows;
    std::vector<const ListSection*> whole;
    for (const auto& section : list.sections) {
        if (order.limit == 0 && rows.size() >= shuffled_min && stays_whole(*section, order)) {
            whole.push_back(section.get());
            continue;
        }
        for (const auto& row : section->rows)
            if (const auto text = text_in_list(*section, row, order); !text.empty())
                rows.push_back({{}, comes_first(row, order), {}, text});
    }
    std::ranges::shuffle(rows, random);
    std::ranges::stable_partition(rows, &Stretch::is_first);
    if (order.limit != 0 && rows.size() > order.limit) rows.resize(order.limit);
    ArrayPieces pieces;
    for (const auto& row : rows) pieces.add_copy(row.text);
    for (const auto* section : whole) pieces.add(*section);
    pieces.finish(list, false);
}

ListWriter::ListWriter(Recipe recipe,
                       std::shared_ptr<const List> previous,
                       std::shared_ptr<ListCounters> counters)
    : recipe_(std::move(recipe)),
      previous_(recipe_.is_by_item ? std::move(previous) : nullptr),
      counters_(std::move(counters)) {}

bool ListWriter::step() {
    if (!is_planned_) {
        plan();
    } else if (!outdated_.empty()) {
        const auto& section = *outdated_.back();
        outdated_.pop_back();
        for (const auto& row : section.rows)
            known_.emplace(address_of(row.item), Known{row.item, section.text_of(row)});
    } else if (next_missing_ < missing_.size()) {
        if (next_row_ == 0) begin_section();
        write_row();
        if (next_row_ == section_.rows.size()) end_section();
    } else if (!recipe_.prepare || recipe_.prepare()) {
        for (const auto& section : list_.sections) list_.items += section->rows.size();
        if (recipe_.finish) recipe_.finish(list_);
        // This thread frees what was needed only for the work.
        known_ = {};
        missing_ = {};
        recipe_ = {};
        return true;
    }
    return false;
}

// Takes over the sections that have not changed, and notes the others.
void ListWriter::plan() {
    is_planned_ = true;
    if (recipe_.narrow) recipe_.narrow(recipe_.services);
    std::unordered_map<const void*, const std::shared_ptr<const ListSection>*> unused;
    if (previous_) {
        unused.reserve(previous_->sections.size());
        for (const auto& section : previous_->sections)
            unused.emplace(address_of(section->blocks.front()), &section);
    }
    const auto add = [&](const SectionBlocks& blocks) {
        const auto found = unused.find(address_of(blocks.front()));
        if (found != unused.end() && (*found->second)->blocks == blocks) {
            list_.sections.push_back(*found->second);
            unused.erase(found);
        } else {
            missing_.push_back({list_.sections.size(), blocks});
            list_.sections.emplace_back();
        }
    };
    if (recipe_.base) {
        for (const auto& section : recipe_.base->sections) add(section->blocks);
    } else {
        for (const auto& blocks : cut_into_sections(recipe_)) add(blocks);
    }
    // NOLINTNEXTLINE(bugprone-nondeterministic-pointer-iteration-order): they go into a table.
    for (const auto& [address, section] : unused) outdated_.push_back(section->get());
}

void ListWriter::begin_section() {
    section_.blocks = std::move(missing_[next_missing_].blocks);
    for (const auto& [instances, node] : section_.blocks) {
        if (node) {
            section_.rows.push_back({{.node = node.get()}});
            continue;
        }
        for (const auto& instance : *instances) section_.rows.push_back({{&instance}});
    }
    section_.rows.shrink_to_fit();
}

void ListWriter::write_row() {
    const auto place = next_row_++;
    auto& row = section_.rows[place];
    const auto end = text_.size();
    if (end > 0) text_ += ',';
    const auto begin = text_.size();
    const auto known = known_.find(address_of(row.item));
    if (known != known_.end() && is_listed_alike(known->second.item, row.item)) {
        text_ += known->second.text;
    } else if (recipe_.base) {
        const auto& in_base = *recipe_.base->sections[missing_[next_missing_].place];
        recipe_.write(row.item, in_base.text_of(in_base.rows[place]), text_);
    } else {
        recipe_.write(row.item, {}, text_);
        counters_->written.fetch_add(1, std::memory_order_relaxed);
    }
    if (text_.size() == begin) return text_.resize(end);
    row.begin = begin;
    row.size = text_.size() - begin;
    if (row.item.instance == nullptr) return;
    section_.has_silent = section_.has_silent || row.item.instance->is_silent();
    section_.has_steered = section_.has_steered || row.item.instance->is_steered();
}

void ListWriter::end_section() {
    const auto place = missing_[next_missing_++].place;
    auto section = std::exchange(section_, {});
    next_row_ = 0;
    if (recipe_.base && recipe_.base->sections[place]->piece->text == text_) {
        list_.sections[place] = recipe_.base->sections[place];
        return text_.clear();
    }
    section.piece = make_piece(text_);
    text_.clear();
    for (const auto& row : section.rows)
        if (row.size > 0) section.hash.add(section.text_of(row));
    // It may be the last to hold its instances. The eighth is for the deflated text.
    const auto bytes =
        sizeof section + sizeof(Piece) + section.piece->text.size() * 9 / 8 +
        section.rows.size() * (sizeof(ListSection::Row) + sizeof(agent::catalog::InstanceView));
    counters_->section_bytes += bytes;
    list_.sections[place] = {new ListSection(std::move(section)),
                             [counters = counters_, bytes](const ListSection* freed) {
                                 counters->section_bytes -= bytes;
                                 delete freed;
                             }};
}

}  // namespace http
