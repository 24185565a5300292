#include "dns/names/answer_table.hpp"

#include "agent/cluster/sites/site.hpp"

#include <algorithm>
#include <bit>
#include <cassert>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <new>
#include <random>
#include <sys/mman.h>
#include <urcu/urcu-qsbr.h>
#include <utility>
#include <vector>

// ThreadSanitizer does not see liburcu's memory fences, which are written in assembly. These calls
// describe them.
#if defined(__SANITIZE_THREAD__)
extern "C" void __tsan_acquire(void* address);
extern "C" void __tsan_release(void* address);
// liburcu allocates memory that another thread frees. ThreadSanitizer must not look at these calls:
// to suppress only the report, it would read the debug information for seconds at each exit.
extern "C" const char* __tsan_default_suppressions();
extern "C" const char* __tsan_default_suppressions() { return "called_from_lib:liburcu-qsbr.so\n"; }
#else
static void __tsan_acquire(void*) {}
static void __tsan_release(void*) {}
#endif

namespace dns {

namespace {

// QSBR waits for every registered thread that is online. So a thread is online only inside its
// outermost ReadSection.
class Registration {
public:
    Registration() {
        urcu_qsbr_register_thread();
        urcu_qsbr_thread_offline();
    }
    ~Registration() { urcu_qsbr_unregister_thread(); }
    Registration(const Registration&) = delete;
    Registration& operator=(const Registration&) = delete;

    void enter() {
        if (depth_++ > 0) return;
        ++count_;
        urcu_qsbr_thread_online();
    }
    void leave() {
        if (--depth_ == 0) urcu_qsbr_thread_offline();
    }
    [[nodiscard]] std::uint64_t count() const { return count_; }

private:
    int depth_ = 0;
    std::uint64_t count_ = 0;
};

Registration& registration() {
    thread_local Registration mine;
    return mine;
}

// The minimum number of slots, and the array size from which huge pages pay off.
constexpr std::size_t slots_min = 1024;
constexpr std::size_t huge_page_bytes = std::size_t{2} << 20U;

// A slot holds the upper 16 bits of the hash and a pointer: in user space, pointers have at most 48
// bits.
constexpr std::uint64_t pointer_mask = (std::uint64_t{1} << 48U) - 1;
constexpr std::uint64_t never_used = 0;
constexpr std::uint64_t gone = 1;  // The name was removed. Searches continue with the next slot.

bool is_wildcard(std::string_view key) { return key.starts_with("\1*"); }

// ThreadSanitizer's handle for the grace period between the last read and the release.
char grace_period = 0;

Kinds kinds_of(const AnswerSet& answers) {
    Kinds kinds;
    for (std::size_t i = 0; i < slot_count; ++i) kinds[i] = answers.slots[i] != nullptr;
    return kinds;
}

// Whether a name has a CNAME depends on its addresses.
Kinds compiled_with(Slot slot) {
    static_assert(Slot::a < Slot::aaaa && Slot::aaaa < Slot::cname && Slot::cname == Slot{2});
    return slot <= Slot::cname ? 0b111U : 1U << static_cast<unsigned>(slot);
}

}  // namespace

bool is_several_sites(std::string_view site) {
    return site == agent::sites::any_site || site == agent::sites::all_sites;
}

Answers::Answers(const Kinds& kinds, bool with_source) {
    std::uint64_t state = 0;
    std::uint64_t next = 0;
    for (std::size_t i = 0; i < slot_count; ++i) state |= (kinds[i] ? next++ : no_place) << 4 * i;
    if (with_source) state |= ~std::uint64_t{0} << unasked_at;
    state_.store(state, std::memory_order_relaxed);
}

Answers::Sourced* Answers::sourced() const {
    if (state_.load(std::memory_order_relaxed) >> has_source_at == 0) return nullptr;
    // NOLINTNEXTLINE(*-const-cast): readers fill its places, which are atomic
    return reinterpret_cast<Sourced*>(const_cast<Place*>(place_of(0)));
}

bool Answers::was_asked(Slot slot) const {
    return !has(state_.load(std::memory_order_relaxed) >> unasked_at, slot);
}

// Threads may do this at the same time. Their answers are equal, and the first one stays.
void Answers::compile(Slot slot) const {
    if (!has(state_.load(std::memory_order_acquire) >> uncompiled_at, slot)) return;
    const auto kinds = compiled_with(slot);
    auto& [places, source] = *sourced();
    auto answers = source->compile(kinds);
    for (std::size_t i = 0; i < slot_count; ++i) {
        if (!kinds[i]) continue;
        const Answer* none = nullptr;
        const auto* answer = answers.slots[i].release();
        if (!places[i].compare_exchange_strong(none, answer)) Answer::Deleter()(answer);
    }
    state_.fetch_and(~(kinds.to_ullong() << uncompiled_at));
}

void Answers::ask(Slot slot) const {
    compile(slot);
    state_.fetch_and(~(compiled_with(slot).to_ullong() << unasked_at));
}

SourcedAnswers::SourcedAnswers(std::shared_ptr<const AnswerSource> source)
    : Answers(all_kinds, true), sourced_{.source = std::move(source)} {
    static_assert(sizeof(SourcedAnswers) == places_at + sizeof(Sourced));
}

SourcedAnswers::~SourcedAnswers() {
    for (const auto& place : sourced_.places) Answer::Deleter()(place.load());
}

ReadSection::ReadSection() { registration().enter(); }

ReadSection::~ReadSection() {
    __tsan_release(&grace_period);
    registration().leave();
}

std::uint64_t ReadSection::count() { return registration().count(); }

// One allocation holds the object, the places of its answers (or Sourced), and the octets of its key.
struct AnswerTable::Node final : Answers {
    std::uint64_t hash = 0;
    std::uint32_t references = 0;  // for the writer: the names below this one, and retain()
    bool own = false;              // for the writer: put() was called and remove() was not
    Space space = Space::forward;
    std::uint8_t place_bytes = 0;
    std::uint8_t key_bytes = 0;

    using Answers::compile;
    using Answers::sourced;
    using Answers::was_asked;

    static Node* make(Space space,
                      std::uint64_t hash,
                      std::string_view key,
                      const Kinds& kinds,
                      std::shared_ptr<const AnswerSource> source = nullptr) {
        assert(key.size() <= name_bytes_max && (!source || kinds.all()));
        const auto bytes = source ? sizeof(Sourced) : kinds.count() * sizeof(Place);
        auto* node =
            new (::operator new(sizeof(Node) + bytes + key.size())) Node(kinds, source != nullptr);
        node->hash = hash;
        node->space = space;
        node->place_bytes = static_cast<std::uint8_t>(bytes);
        node->key_bytes = static_cast<std::uint8_t>(key.size());
        if (source)
            new (static_cast<void*>(node + 1)) Sourced{.source = std::move(source)};
        else
            std::uninitialized_fill_n(reinterpret_cast<Place*>(node + 1), kinds.count(), nullptr);
        std::memcpy(node->key_octets(), key.data(), key.size());
        return node;
    }
    static void destroy(Node* node) {
        for (std::size_t i = 0; i < slot_count; ++i) Answer::Deleter()(node->at(i));
        if (auto* part = node->sourced()) std::destroy_at(part);
        discard(node);
    }
    // Frees only the node: its answers have moved to another one.
    static void discard(Node* node) {
        node->~Node();
        ::operator delete(node);
    }

    [[nodiscard]] std::string_view key() const {
        return {const_cast<Node*>(this)->key_octets(), key_bytes};
    }
    [[nodiscard]] const Answer* at(std::size_t slot) const {
        const auto* place = place_of(slot);
        return place == nullptr ? nullptr : place->load(std::memory_order_relaxed);
    }
    [[nodiscard]] bool has_places(const Kinds& kinds) const {
        for (std::size_t i = 0; i < slot_count; ++i) {
            if (kinds[i] && place_of(i) == nullptr) return false;
        }
        return true;
    }
    [[nodiscard]] Kinds kinds() const {
        Kinds kinds;
        for (std::size_t i = 0; i < slot_count; ++i) kinds[i] = at(i) != nullptr;
        return kinds;
    }
    // The slot must have a place.
    Answer::Pointer exchange(std::size_t slot, Answer::Pointer answer) {
        auto* place = const_cast<Place*>(place_of(slot));
        return Answer::Pointer(place->exchange(answer.release(), std::memory_order_acq_rel));
    }

private:
    Node(const Kinds& kinds, bool with_source) : Answers(kinds, with_source) {
        static_assert(sizeof(Node) == places_at && alignof(Node) >= alignof(Place));
    }
    [[nodiscard]] char* key_octets() { return reinterpret_cast<char*>(this + 1) + place_bytes; }
};

struct AnswerTable::Slots {
    explicit Slots(std::size_t count) : mask(count - 1) {
        const std::size_t bytes = count * sizeof(std::atomic<std::uint64_t>);
        const bool huge = bytes >= huge_page_bytes;
        void* memory = std::aligned_alloc(huge ? huge_page_bytes : 64, bytes);
        if (memory == nullptr) throw std::bad_alloc();
        if (huge) ::madvise(memory, bytes, MADV_HUGEPAGE);
        words = static_cast<std::atomic<std::uint64_t>*>(memory);
        std::uninitialized_fill_n(words, count, never_used);
    }
    ~Slots() { std::free(words); }
    Slots(const Slots&) = delete;
    Slots& operator=(const Slots&) = delete;

    // Returns null for an empty slot.
    static Node* node_of(std::uint64_t word) {
        return word <= gone ? nullptr : reinterpret_cast<Node*>(word & pointer_mask);
    }
    static std::uint64_t word_of(const Node& node) {
        const auto pointer = reinterpret_cast<std::uint64_t>(&node);
        assert((pointer & ~pointer_mask) == 0);
        return (node.hash & ~pointer_mask) | pointer;
    }
    // Inserts the node. Returns whether its slot was never used before.
    [[nodiscard]] bool put(const Node& node) const {
        std::size_t i = node.hash & mask;
        while (words[i].load(std::memory_order_relaxed) > gone) i = (i + 1) & mask;
        const bool fresh = words[i].load(std::memory_order_relaxed) == never_used;
        words[i].store(word_of(node), std::memory_order_release);
        return fresh;
    }
    [[nodiscard]] std::atomic<std::uint64_t>& slot_of(const Node& node) const {
        const auto word = word_of(node);
        std::size_t i = node.hash & mask;
        while (words[i].load(std::memory_order_relaxed) != word) i = (i + 1) & mask;
        return words[i];
    }

    std::size_t mask;
    std::atomic<std::uint64_t>* words;
};

struct AnswerTable::Garbage {
    rcu_head head{};
    std::vector<Answer::Pointer> answers;
    std::vector<Node*> nodes;
    std::vector<Node*> shells;  // nodes whose answers have moved to another one
    std::vector<std::unique_ptr<Slots>> slots;
    std::vector<std::shared_ptr<const agent::sites::Sites>> sites;

    ~Garbage() {
        for (auto* node : nodes) Node::destroy(node);
        for (auto* node : shells) Node::discard(node);
    }
    // liburcu calls this on its own thread after a grace period.
    static void free_after(rcu_head* head) {
        __tsan_acquire(&grace_period);
        delete reinterpret_cast<Garbage*>(head);  // `head` is the first member.
    }
};

AnswerTable::AnswerTable()
    : slots_(new Slots(slots_min)),
      seed_(std::uint64_t{std::random_device()()} << 32U | std::random_device()()) {}

AnswerTable::~AnswerTable() {
    const std::unique_ptr<Slots> slots(slots_.load());
    for (std::size_t i = 0; i <= slots->mask; ++i) {
        if (auto* node = Slots::node_of(slots->words[i].load())) garbage().nodes.push_back(node);
    }
    commit(freshness());
    urcu_qsbr_barrier();
}

std::uint64_t AnswerTable::hash(Space space, Octets key) const {
    return hash_octets(key, seed_ + static_cast<std::uint64_t>(space));
}

void AnswerTable::prefetch_slot(std::uint64_t hash) const {
    const auto& slots = *slots_.load(std::memory_order_acquire);
    __builtin_prefetch(&slots.words[hash & slots.mask]);
}

// Prefetches only the first candidate, because others with the same 16 bits of hash are rare.
void AnswerTable::prefetch_name(std::uint64_t hash) const {
    const auto& slots = *slots_.load(std::memory_order_acquire);
    for (std::size_t i = hash & slots.mask;; i = (i + 1) & slots.mask) {
        const auto word = slots.words[i].load(std::memory_order_acquire);
        if (word == never_used) return;
        if (((word ^ hash) & ~pointer_mask) != 0 || word == gone) continue;
        const auto* node = reinterpret_cast<const char*>(word & pointer_mask);
        __builtin_prefetch(node);
        __builtin_prefetch(node + 64);
        return;
    }
}

AnswerTable::Node* AnswerTable::find_node(Space space, Octets key, std::uint64_t hash) const {
    const auto& slots = *slots_.load(std::memory_order_acquire);
    for (std::size_t i = hash & slots.mask;; i = (i + 1) & slots.mask) {
        const auto word = slots.words[i].load(std::memory_order_acquire);
        if (word == never_used) return nullptr;
        if (((word ^ hash) & ~pointer_mask) != 0) continue;
        auto* node = Slots::node_of(word);
        if (node == nullptr || node->hash != hash || node->space != space) continue;
        if (node->key() == text(key)) return node;
    }
}

AnswerTable::Node* AnswerTable::find_node(Space space, std::string_view key) const {
    return find_node(space, octets(key), hash(space, octets(key)));
}

const Answers* AnswerTable::find(Space space, Octets key, std::uint64_t hash) const {
    const auto* node = find_node(space, key, hash);
    if (space != Space::forward || (node != nullptr && node->place_bytes > 0)) return node;
    // A name below a service is in the table only as the parent of a free name.
    const auto* below = find_below(key);
    return below != nullptr ? below : node;
}

const AnswerTable::Node*
AnswerTable::find_service(Space space, std::string_view service, std::string_view site) const {
    std::array<char, 3 * (1 + label_bytes_max)> key;
    auto* end = key.data();
    for (const auto label : {service, std::string_view("service"), site}) {
        if (label.empty()) break;
        *end = static_cast<char>(label.size());
        end = std::ranges::copy(label, end + 1).out;
    }
    return find_node(space, std::string_view(key.data(), end));
}

const Answers* AnswerTable::find_below(Octets key) const {
    const auto below = Grammar::split_at_service(text(key));
    if (!below) return nullptr;
    const auto* service = find_service(Space::forward, below->service);
    const auto* sourced = service == nullptr ? nullptr : service->sourced();
    return sourced == nullptr ? nullptr : sourced->source->find_below(text(key));
}

const Answers* AnswerTable::find_in_site(Octets key, std::string_view site) const {
    if (Grammar::is_query(key)) {
        const auto* query = find_node(Space::forward, text(key));
        const auto* sourced = query == nullptr ? nullptr : query->sourced();
        if (sourced == nullptr)
            return query != nullptr && (site == home_site || query->is_mere_parent()) ? query
                                                                                      : nullptr;
        const auto* answers = sourced->source->find_in_site(site);
        return answers != nullptr ? answers : query;
    }
    const auto below = Grammar::split_at_service(text(key));
    const auto name = below ? below->service : Grammar::service_of(key);
    if (name.empty()) return site == home_site ? find(Space::forward, key) : nullptr;
    const auto* service = find_service(Space::sites, name, site);
    if (service == nullptr) {
        const bool has_home = site == home_site || is_several_sites(site);
        return has_home ? find(Space::forward, key) : nullptr;
    }
    const auto* sourced = service->sourced();
    if (sourced == nullptr) return nullptr;
    return below ? sourced->source->find_below(text(key)) : service;
}

SiteKind AnswerTable::find_site(std::string_view label) const {
    const auto* const sites = sites_.load(std::memory_order_acquire);
    if (sites == nullptr) return SiteKind::unknown;
    const auto site = std::ranges::find(sites->all, label, &agent::sites::Site::name);
    if (site == sites->all.end()) return SiteKind::unknown;
    if (site->record.is_own) return SiteKind::own;
    return site->record.state == agent::sites::SiteState::linked ? SiteKind::linked
                                                                 : SiteKind::silent;
}

std::string_view AnswerTable::name_site(std::string_view label) const {
    const auto* const sites = sites_.load(std::memory_order_acquire);
    const auto* const site = sites == nullptr ? nullptr : sites->find_named(label);
    return site == nullptr || site->name == label ? label : std::string_view(site->name);
}

void AnswerTable::set_sites(std::shared_ptr<const agent::sites::Sites> sites) {
    if (sites == own_sites_) return;
    sites_.store(sites.get(), std::memory_order_release);
    garbage().sites.push_back(std::exchange(own_sites_, std::move(sites)));
}

AnswerTable::Garbage& AnswerTable::garbage() {
    if (!garbage_) garbage_ = std::make_unique<Garbage>();
    return *garbage_;
}

// Keeps at least three of eight slots free. Readers use the old array while a new one is filled.
void AnswerTable::make_room() {
    const auto* before = slots_.load(std::memory_order_relaxed);
    if ((used_ + 1) * 8 <= (before->mask + 1) * 5) return;
    const std::size_t live = names_.load(std::memory_order_relaxed);
    auto after = std::make_unique<Slots>(std::bit_ceil(std::max(slots_min, live * 3)));
    used_ = 0;
    for (std::size_t i = 0; i <= before->mask; ++i) {
        const auto word = before->words[i].load(std::memory_order_relaxed);
        if (const auto* node = Slots::node_of(word)) used_ += after->put(*node) ? 1U : 0U;
    }
    garbage().slots.emplace_back(slots_.exchange(after.release(), std::memory_order_acq_rel));
}

void AnswerTable::insert(Node& node) {
    const auto parent = node.key().substr(1U + static_cast<std::uint8_t>(node.key()[0]));
    if (!parent.empty()) retain(node.space, parent);
    make_room();
    used_ += slots_.load(std::memory_order_relaxed)->put(node) ? 1U : 0U;
    names_.fetch_add(1, std::memory_order_relaxed);
    if (is_wildcard(node.key())) wildcards_.fetch_add(1, std::memory_order_relaxed);
}

void AnswerTable::erase(const Node& node) {
    const auto& slots = *slots_.load(std::memory_order_relaxed);
    slots.slot_of(node).store(gone, std::memory_order_release);
    names_.fetch_sub(1, std::memory_order_relaxed);
    if (is_wildcard(node.key())) wildcards_.fetch_sub(1, std::memory_order_relaxed);
}

// Returns the name's node with places for these kinds of answers. Creates it and its ancestors if
// necessary.
AnswerTable::Node& AnswerTable::open(Space space, std::string_view key, const Kinds& kinds) {
    assert(!key.empty());
    if (auto* node = find_node(space, key))
        return node->has_places(kinds) ? *node : enlarge(*node, kinds);
    auto* node = Node::make(space, hash(space, octets(key)), key, kinds);
    insert(*node);
    return *node;
}

// Readers may still use `before`.
AnswerTable::Node& AnswerTable::replace(const Node& before, Node& after) {
    after.references = before.references;
    after.own = before.own;
    const auto& slots = *slots_.load(std::memory_order_relaxed);
    slots.slot_of(before).store(Slots::word_of(after), std::memory_order_release);
    return after;
}

// Replaces the node with a larger one that has the same answers.
AnswerTable::Node& AnswerTable::enlarge(Node& node, const Kinds& kinds) {
    auto* after = Node::make(node.space, node.hash, node.key(), kinds | node.kinds());
    for (std::size_t i = 0; i < slot_count; ++i) {
        if (const auto* answer = node.at(i)) after->exchange(i, Answer::Pointer(answer)).reset();
    }
    garbage().shells.push_back(&node);
    return replace(node, *after);
}

// Replaces a node that has a source with one that has these answers.
void AnswerTable::replace_source(Node& node, AnswerSet answers) {
    auto* after = Node::make(node.space, node.hash, node.key(), kinds_of(answers));
    set(*after, std::move(answers));
    garbage().nodes.push_back(&node);
    replace(node, *after);
}

void AnswerTable::close_unneeded(Node& node) {
    if (node.own || node.references > 0) return;
    erase(node);
    garbage().nodes.push_back(&node);
    const std::string_view parent =
        node.key().substr(1U + static_cast<std::uint8_t>(node.key()[0]));
    if (!parent.empty()) release(node.space, parent);
}

// Keeps unchanged answers, so that they stay in the readers' caches.
void AnswerTable::set(Node& node, AnswerSet answers) {
    if (node.sourced() != nullptr) return replace_source(node, std::move(answers));
    for (std::size_t i = 0; i < slot_count; ++i) {
        const Answer* before = node.at(i);
        const Answer* after = answers.slots[i].get();
        if (before == nullptr && after == nullptr) continue;
        if (before != nullptr && after != nullptr && *before == *after) continue;
        auto old = node.exchange(i, std::move(answers.slots[i]));
        if (old) garbage().answers.push_back(std::move(old));
    }
}

void AnswerTable::put(Space space, std::string_view key, AnswerSet answers) {
    Node& node = open(space, key, kinds_of(answers));
    node.own = true;
    set(node, std::move(answers));
}

void AnswerTable::put_source(Space space,
                             std::string_view key,
                             std::shared_ptr<const AnswerSource> source) {
    auto* after = Node::make(space, hash(space, octets(key)), key, all_kinds, std::move(source));
    after->own = true;
    auto* before = find_node(space, octets(key), after->hash);
    if (before == nullptr) return insert(*after);
    for (const auto slot : {Slot::a, Slot::srv}) {
        if (before->sourced() != nullptr && before->was_asked(slot)) after->compile(slot);
    }
    before->own = true;
    garbage().nodes.push_back(before);
    replace(*before, *after);
}

void AnswerTable::remove(Space space, std::string_view key) {
    Node* node = find_node(space, key);
    assert(node != nullptr && node->own);
    node->own = false;
    if (node->references > 0)
        set(*node, {});
    else
        close_unneeded(*node);
}

void AnswerTable::retain(Space space, std::string_view key) { ++open(space, key).references; }

void AnswerTable::release(Space space, std::string_view key) {
    Node* node = find_node(space, key);
    assert(node != nullptr && node->references > 0);
    --node->references;
    close_unneeded(*node);
}

void AnswerTable::commit(Freshness freshness) {
    if (freshness == Freshness::unsynced && freshness_ != freshness) freshness = Freshness::stale;
    freshness_.store(freshness, std::memory_order_release);
    if (!garbage_) return;
    const ReadSection section;  // call_rcu needs a registered thread.
    urcu_qsbr_call_rcu(&garbage_.release()->head, &Garbage::free_after);
}

}  // namespace dns
