#include "dns/answering/responder.hpp"

#include "agent/discovery/catalog/lookup_times.hpp"
#include "dns/names/apex.hpp"
#include "dns/names/gaps.hpp"
#include "dns/names/virtual_answers.hpp"

#include <algorithm>
#include <array>
#include <cassert>
#include <cstring>
#include <utility>

namespace dns {

namespace {

struct SlotOfType {
    std::uint16_t type;
    Slot slot;
};
// RFC 8482: a query for ANY gets the first of these that the name has.
constexpr std::array<SlotOfType, slot_count> slots_of_types{{{rr::a, Slot::a},
                                                             {rr::aaaa, Slot::aaaa},
                                                             {rr::cname, Slot::cname},
                                                             {rr::ptr, Slot::ptr},
                                                             {rr::txt, Slot::txt},
                                                             {rr::srv, Slot::srv},
                                                             {rr::svcb, Slot::svcb},
                                                             {rr::https, Slot::https},
                                                             {rr::dhcid, Slot::dhcid}}};

// `hidden`: ignores the CNAME.
const Answer* find_answer(const Answers& answers, std::uint16_t type, bool hidden = false) {
    for (const auto& [of, slot] : slots_of_types) {
        if (type != of && type != rr::any) continue;
        if (slot == Slot::cname && hidden) continue;
        if (const auto* answer = answers.find(slot)) return answer;
    }
    return nullptr;
}

// Queries for addresses and for HTTPS (RFC 9460 §3) follow the CNAME of a hostname.
bool leads_to_address(std::uint16_t type) {
    return type == rr::a || type == rr::aaaa || type == rr::https;
}

// Whether this is a free name with the datacenter.
bool has_own_key(const Place& place) {
    return place.end != place.apex_at && Grammar::is_free(text(place.key));
}

bool is_abroad(const Place& place) { return !place.site.empty() && place.site != home_site; }

void add_answer(const Answer& answer, Portion portion, ReplyDraft& draft, Random& random) {
    draft.add(Section::answer, answer, draft.anchors, random, portion);
    if (answer.is_stale()) draft.explain(ExtendedError::stale_answer);
}

// The parents of names that are not in the table (RFC 8020).
bool is_always_there(Octets key, const ResponderOptions& options) {
    return text(key) == Grammar::one_label || text(key) == Grammar::peer_label ||
           Grammar::is_above_query(key) ||
           (options.virtuals != nullptr && text(key) == Grammar::virtual_label);
}

// A missing virtual name may come in a moment, or exist for the next client of a cache.
std::uint32_t
negative_ttl(const Place& place, const Answers* answers, const ResponderOptions& options) {
    if (place.is_virtual && answers == nullptr) return 0;
    return std::min(static_cast<std::uint32_t>(options.negative_ttl.count()), apex::ttl);
}

// TKEY, TSIG, OPT and NXNAME (RFC 9824 §3.5) cannot be queried.
Rcode check_type(std::uint16_t type) {
    if (type == rr::opt || type == rr::tkey || type == rr::tsig || type == rr::nxname) {
        return Rcode::format_error;
    }
    // MAILA and MAILB.
    if (type > rr::axfr && type <= rr::maila) return Rcode::not_implemented;
    return Rcode::no_error;
}

bool is_missing_place(const Place& place, bool has_answers, const ResponderOptions& options) {
    return place.kind == Place::Kind::missing ||
           (place.kind == Place::Kind::key && !has_answers && !is_always_there(place.key, options));
}

// `answers` may be null: clients may still ask for a service that is gone.
void note_lookup(const Place& place, const Answers* answers, agent::catalog::LookupTimes& lookups) {
    if (place.kind != Place::Kind::key || place.zone->space != Space::forward) return;
    if (is_abroad(place) && !is_several_sites(place.site)) return;
    auto service = Grammar::asked_service(place.key);
    if (service.empty() && answers != nullptr) service = answers->queried_service();
    if (!service.empty())
        lookups.note(agent::catalog::LookupWay::dns, service, agent::steady_now());
}

}  // namespace

// Builds rdata of a few names and numbers on the stack.
class Responder::Rdata {
public:
    void add(std::string_view bytes) {
        std::memcpy(bytes_.data() + size_, bytes.data(), bytes.size());
        size_ += bytes.size();
    }
    void add_pointer(std::size_t target) {
        write_u16(bytes_.data() + size_, 0xC000U | target);
        size_ += 2;
    }
    void add_u32(std::uint32_t value) {
        write_u32(bytes_.data() + size_, value);
        size_ += 4;
    }
    [[nodiscard]] Octets octets() const { return Octets(bytes_).first(size_); }

private:
    std::array<std::uint8_t, 2 * name_bytes_max + 20> bytes_;
    std::size_t size_ = 0;
};

Responder::Responder(const AnswerTable& table, const Grammar& grammar, ResponderOptions options)
    : table_(table), grammar_(grammar), options_(std::move(options)) {
    options_.identity.resize(std::min(options_.identity.size(), identity_bytes_max));
    options_.version.resize(std::min<std::size_t>(options_.version.size(), 255));
}

void Responder::respond(std::span<Exchange> batch,
                        const Transport& transport,
                        Random& random) const {
    for (auto& exchange : batch) read(exchange);
    for (const auto& exchange : batch) {
        if (!exchange.place.key.empty()) table_.prefetch_name(exchange.hash);
    }
    for (auto& exchange : batch) look_up(exchange);
    for (auto& exchange : batch) write(exchange, transport, random);
}

bool Responder::has_answer(Exchange& exchange) const {
    read(exchange);
    look_up(exchange);
    return table_.freshness() != Freshness::unsynced && exchange.answers != nullptr &&
           !exchange.is_wildcard && find_answer(*exchange.answers, exchange.query.type) != nullptr;
}

void Responder::read(Exchange& exchange) const {
    assert(exchange.query_bytes <= exchange.buffer.size());
    exchange.fault = parse_query(exchange.buffer.first(exchange.query_bytes), exchange.query);
    exchange.place.key = {};
    if (exchange.fault == QueryFault::none && exchange.query.klass == class_in) locate(exchange);
}

void Responder::locate(Exchange& exchange) const {
    grammar_.locate(exchange.query.name, exchange.place);
    if (exchange.place.key.empty()) return;
    exchange.hash = table_.hash(exchange.place.zone->space, exchange.place.key);
    table_.prefetch_slot(exchange.hash);
}

void Responder::look_up(Exchange& exchange) const {
    exchange.answers = nullptr;
    exchange.is_wildcard = false;
    auto& place = exchange.place;
    if (place.key.empty()) return;
    const auto& name = exchange.query.name;
    if (exchange.is_home_only && place.zone->space == Space::forward) place.site = home_site;
    const bool is_plain = !table_.has_sites() || (place.end == place.apex_at && place.site.empty());
    const auto* const found =
        is_plain ? table_.find(place.zone->space, place.key, exchange.hash) : find_key(place);
    exchange.answers = find_name(name, place, found);
    exchange.is_wildcard = place.is_wildcard;
    if (exchange.answers == nullptr) return;
    if (const auto* answer = find_answer(*exchange.answers, exchange.query.type))
        answer->prefetch();
}

// Returns the answers of a name, given those of its key: its own, those in a site, or a wildcard's.
const Answers*
Responder::find_name(const QueryName& name, Place& place, const Answers* found) const {
    const auto* answers = find_exact(name, place, found);
    if (answers != nullptr && !answers->is_mere_parent()) return answers;
    const bool may_have_site =
        place.zone->space == Space::forward && place.end == place.apex_at && place.site.empty();
    if (may_have_site) find_with_site(name, place, answers);
    if (answers != nullptr || place.key.empty() || is_abroad(place)) return answers;
    answers = find_wildcard(name, place);
    place.is_wildcard = answers != nullptr;
    return answers;
}

// Returns the answers of a name, given those of its key. They differ for <service>.one, for
// _<query>._tcp.query, and for a free name that has records of its own below the datacenter.
const Answers*
Responder::find_exact(const QueryName& name, Place& place, const Answers* found) const {
    if (place.zone->space != Space::forward) return found;
    if (has_own_key(place)) {
        const auto* own = table_.find(Space::forward, name.whole().first(place.apex_at));
        if (own != nullptr && own->has_records()) return own;
        if (found == nullptr) found = own;
    }
    if ((found == nullptr || found->is_mere_parent()) && Grammar::map_to_query(place)) {
        const auto* const query = find_key(place);
        return query != nullptr ? query : found;
    }
    if (options_.virtuals != nullptr) place.is_virtual = options_.virtuals->claims(place.key);
    if (found != nullptr &&
        (!text(place.key).ends_with(Grammar::one_label) || found->has_records()))
        return found;
    const auto* const service = find_one(place);
    return service != nullptr ? service : found;
}

const Answers* Responder::find_one(Place& place) const {
    constexpr std::string_view wildcard{"\1*\3one"};
    const auto is_taken = [&] {
        return table_.has_wildcards() && table_.find(Space::forward, octets(wildcard)) != nullptr;
    };
    const auto key = place.key;
    if (!Grammar::map_one_to_service(place)) return nullptr;
    const auto* service = is_taken() ? nullptr : find_key(place);
    if (service != nullptr) return service;
    place.key = key;
    place.one = false;
    return nullptr;
}

// RFC 4592 §3.3.1: the wildcard below the closest encloser, the longest existing suffix, answers
// for a missing name. Names that exist only as parents are enclosers too.
const Answers* Responder::find_wildcard(const QueryName& name, const Place& place) const {
    if (!table_.has_wildcards() || place.zone->space != Space::forward) return nullptr;
    const auto datacenter = name.whole().first(place.apex_at).subspan(place.end);
    const bool has_own = has_own_key(place) && table_.find(Space::forward, datacenter) != nullptr;
    const auto* own = has_own ? find_wildcard(name, place.apex_at) : nullptr;
    return own != nullptr ? own : find_wildcard(name, place.end);
}

// Uses the labels of the name up to the offset `end`.
const Answers* Responder::find_wildcard(const QueryName& name, std::size_t end) const {
    std::array<std::uint8_t, 2 + name_bytes_max> source;
    std::memcpy(source.data(), "\1*", 2);
    const auto relative = name.whole().first(end);
    for (std::size_t i = 1;; ++i) {
        const auto encloser = relative.subspan(i < name.labels ? name.label_at[i] : end);
        if (!encloser.empty() && table_.find(Space::forward, encloser) == nullptr) continue;
        std::memcpy(&source[2], encloser.data(), encloser.size());
        return table_.find(Space::forward, Octets(source).first(2 + encloser.size()));
    }
}

void Responder::write(Exchange& exchange, const Transport& transport, Random& random) const {
    const auto finish = [&](const Reply& reply) { exchange.reply = reply; };
    switch (exchange.fault) {
        case QueryFault::too_short: return finish({.drop = Drop::too_short});
        case QueryFault::response: return finish({.drop = Drop::response});
        case QueryFault::not_implemented:
        case QueryFault::format_error: {
            const bool is_format = exchange.fault == QueryFault::format_error;
            finish(reply_with_header(exchange.buffer,
                                     is_format ? Rcode::format_error : Rcode::not_implemented));
            exchange.reply.verified = is_trusted(exchange.client, transport);
            return;
        }
        default: break;
    }
    exchange.verified = is_verified(exchange, transport);
    exchange.signature = check_signature(exchange);
    write_checked(exchange, transport, random);
}

// Once the client and its signature have been checked.
void Responder::write_checked(Exchange& exchange,
                              const Transport& transport,
                              Random& random) const {
    const auto& query = exchange.query;
    const auto finish = [&](const Reply& reply) { exchange.reply = reply; };
    exchange.forward = exchange.has_gap = false;
    exchange.alias_bytes = exchange.alias_count = exchange.target_bytes = exchange.hops = 0;
    OptContent opt;
    if (query.edns.present) opt.payload = static_cast<std::uint16_t>(transport.udp_bytes_max);
    if (query.edns.present && exchange.fault == QueryFault::none) {
        describe(exchange.query.edns, exchange.has_good_cookie, exchange.client, transport, opt);
    }
    const auto& signature = exchange.signature;
    if (signature && signature->rcode() == Rcode::format_error) {
        return finish(reply_with_header(exchange.buffer, Rcode::format_error));
    }
    const auto limit =
        std::min(limit_of(query.edns, transport, exchange.verified), exchange.buffer.size());
    ReplyDraft draft(exchange.buffer, without_signature(limit, query, signature.get()), query, opt);
    if (exchange.fault == QueryFault::bad_version) {
        draft.fail(Rcode::bad_version);
    } else if (exchange.fault == QueryFault::bad_option) {
        draft.fail(Rcode::format_error);
    } else if (signature && signature->rcode() != Rcode::no_error) {
        draft.fail(signature->rcode());
    } else {
        answer(exchange, transport, draft, random);
    }
    if (exchange.forward) {
        return finish({.type = query.type,
                       .has_cookie = query.edns.has_cookie,
                       .verified = exchange.verified,
                       .forward = true,
                       .has_gap = exchange.has_gap});
    }
    finish(draft.finish());
    if (signature) signature->sign(exchange.buffer, exchange.reply, exchange.client.now);
    exchange.reply.verified = exchange.verified;
    if (!exchange.verified) exchange.reply.subject = subject_of(exchange);
}

// Call this before the reply overwrites the query.
std::shared_ptr<SignedQuery> Responder::check_signature(const Exchange& exchange) const {
    if (!exchange.query.is_signed || options_.keys == nullptr) return nullptr;
    return std::make_shared<SignedQuery>(
        exchange.buffer.first(exchange.query_bytes), *options_.keys, exchange.client.now);
}

// Returns the size limit of the reply: the client's, but at most ours or that for unverified
// clients.
std::size_t Responder::limit_of(const Edns& edns, const Transport& transport, bool verified) const {
    if (transport.tcp) return message_bytes_max;
    const std::size_t asked = edns.present ? edns.payload : 0;
    const std::size_t ours = verified ? transport.udp_bytes_max : options_.unverified_bytes_max;
    return std::max(udp_bytes_min, std::min({asked, transport.udp_bytes_max, ours}));
}

// RFC 8945 §5.3: reserves room for the signature, but always leaves enough for the question and
// OPT.
std::size_t
Responder::without_signature(std::size_t limit, const Query& query, const SignedQuery* signature) {
    if (signature == nullptr) return limit;
    const auto least = query.question_end + (query.edns.present ? opt_bytes_max : 0);
    return std::max(limit - std::min(limit, signature->bytes_max()), least);
}

// Fills in OPT. If the client's cookie is fresh, it gets the same one back.
void Responder::describe(Edns& edns,
                         bool has_good_cookie,
                         const Client& client,
                         const Transport& transport,
                         OptContent& opt) const {
    if (edns.wants_identity) opt.identity = options_.identity;
    if (edns.wants_keepalive && transport.tcp) opt.keepalive = transport.keepalive;
    opt.padded = edns.wants_padding && transport.tls;
    if (!edns.has_cookie) return;
    if (!has_good_cookie || !Cookies::is_fresh(edns.cookie, client.now)) {
        options_.cookies.make(edns.cookie, client.address, client.now);
    }
    opt.cookie = &edns.cookie;
}

// Whether the client's address is genuine: it returned our cookie, or is_trusted().
bool Responder::is_verified(Exchange& exchange, const Transport& transport) const {
    const auto& edns = exchange.query.edns;
    exchange.has_good_cookie =
        edns.has_server_cookie &&
        options_.cookies.verify(edns.cookie, exchange.client.address, exchange.client.now);
    return exchange.has_good_cookie || is_trusted(exchange.client, transport);
}

bool Responder::is_trusted(const Client& client, const Transport& transport) const {
    return transport.tcp || is_local(client, transport) ||
           contains(options_.trusted, client.address);
}

// Groups replies for the rate limit: answers by name, all errors together, and negative answers and
// wildcards by zone, because a flood may query many missing names once each.
std::uint64_t Responder::subject_of(const Exchange& exchange) {
    const auto rcode = exchange.reply.rcode;
    const bool is_error = rcode != Rcode::no_error && rcode != Rcode::name_error;
    if (is_error || exchange.query.klass != class_in) return 0;
    constexpr std::uint64_t seed = 1;
    // After a CNAME, `place` is that of the last name.
    const bool is_any_name = exchange.reply.is_negative || exchange.is_wildcard;
    const auto subject =
        is_any_name ? octets(exchange.place.zone->apex) : exchange.query.name.whole();
    return hash_octets(subject, seed) | 1U;
}

void Responder::answer(Exchange& exchange,
                       const Transport& transport,
                       ReplyDraft& draft,
                       Random& random) const {
    const auto& query = exchange.query;
    if (!query.has_question) return;
    const bool local = is_local(exchange.client, transport);
    if (!local && !contains(options_.allow, exchange.client.address)) {
        draft.explain(ExtendedError::prohibited);
        return draft.fail(Rcode::refused);
    }
    if (query.klass == class_chaos) {
        return answer_chaos(query, local || options_.version_for_all, draft);
    }
    if (query.klass != class_in) return draft.fail(Rcode::refused);
    if (query.type == rr::axfr || query.type == rr::ixfr) {
        return answer_transfer(exchange, transport, draft);
    }
    const Rcode type_error = check_type(query.type);
    if (query.type == rr::nxname) draft.explain(ExtendedError::invalid_type);
    if (type_error == Rcode::not_implemented) draft.explain(ExtendedError::not_supported);
    if (type_error != Rcode::no_error) return draft.fail(type_error);
    const bool recursive =
        options_.forwards && (local || contains(options_.recursion, exchange.client.address));
    if (recursive) draft.set_recursive();
    answer_zones(exchange, transport, draft, recursive, random);
}

// TcpListener handles transfers over TCP. Over UDP there is no AXFR (RFC 5936 §4.2), and the answer
// to IXFR is only the SOA. If the client's serial is older, it retries over TCP (RFC 1995 §2).
void Responder::answer_transfer(const Exchange& exchange,
                                const Transport& transport,
                                ReplyDraft& draft) const {
    const auto key = exchange.signature ? exchange.signature->key() : "";
    if (transport.tcp || !may_transfer(options_.transfers, exchange.client.address, key)) {
        draft.explain(ExtendedError::prohibited);
        return draft.fail(Rcode::refused);
    }
    if (exchange.query.type == rr::axfr) {
        draft.explain(ExtendedError::not_supported);
        return draft.fail(Rcode::not_implemented);
    }
    if (!exchange.query.has_serial) return draft.fail(Rcode::format_error);
    if (exchange.place.kind != Place::Kind::apex) return draft.fail(Rcode::not_auth);
    if (table_.freshness() == Freshness::unsynced) {
        draft.explain(ExtendedError::not_ready);
        return draft.fail(Rcode::server_failure);
    }
    draft.set_authoritative(true);
    draft.anchors.apex = draft.anchors.owner + exchange.place.apex_at;
    add_soa(Section::answer, *exchange.place.zone, apex::ttl, draft);
}

void Responder::answer_chaos(const Query& query, bool tell_version, ReplyDraft& draft) const {
    using std::string_view_literals::operator""sv;
    const auto name = text(query.name.whole());
    std::string_view value;
    if (name == "\2id\6server\0"sv || name == "\10hostname\4bind\0"sv) value = options_.identity;
    if (name == "\7version\6server\0"sv || name == "\7version\4bind\0"sv) {
        if (tell_version) value = options_.version;
    }
    if (value.empty() || (query.type != rr::txt && query.type != rr::any)) {
        return draft.fail(Rcode::refused);
    }
    Rdata rdata;
    const char length = static_cast<char>(value.size());
    rdata.add({&length, 1});
    rdata.add(value);
    draft.add(Section::answer, header_bytes, rr::txt, class_chaos, 0, rdata.octets());
}

// RFC 1034 §4.3.2, for zones without delegations. Follows CNAMEs as long as they stay in our zones.
// The rcode is that of the last name (RFC 6604).
void Responder::answer_zones(Exchange& exchange,
                             const Transport& transport,
                             ReplyDraft& draft,
                             bool recursive,
                             Random& random) const {
    if (exchange.place.kind == Place::Kind::outside) return forward(exchange, draft, recursive);
    if (refuse_unsynced(draft)) return;
    draft.set_authoritative(true);
    QueryName target;
    Trail trail{exchange.query.type, transport.addresses, target, exchange.place, exchange.answers};
    trail.filled = exchange.filled;
    trail.client = &exchange.client;
    trail.transport = &transport;
    trail.edns = &exchange.query.edns;
    trail.note(exchange.query.name.whole());
    if (follow(trail, draft, random) && recursive) forward_target(exchange, draft, trail);
    if (trail.has_gap) hold(exchange, trail);
}

// Until the catalog is known, answers SERVFAIL: clients would cache NXDOMAIN.
bool Responder::refuse_unsynced(ReplyDraft& draft) const {
    if (table_.freshness() != Freshness::unsynced) return false;
    draft.explain(ExtendedError::not_ready);
    draft.fail(Rcode::server_failure);
    return true;
}

void Responder::find(Trail& trail) const {
    auto& place = trail.place;
    grammar_.locate(trail.name, place);
    trail.answers = nullptr;
    if (place.key.empty()) return;
    trail.answers = find_name(trail.name, place, find_key(place));
}

bool Responder::Trail::note(Octets octets) {
    const auto hash = hash_octets(octets, 0);
    const auto* const end = seen.cbegin() + seen_count;
    if (std::find(seen.cbegin(), end, hash) != end) return false;
    seen[seen_count++] = hash;
    return true;
}

// Answers a name and follows its CNAMEs. Returns whether they lead outside our zones. If they form
// a loop, each one is written once.
bool Responder::follow(Trail& trail, ReplyDraft& draft, Random& random) const {
    for (; trail.hops <= cname_hops_max; ++trail.hops) {
        if (trail.place.kind == Place::Kind::outside) return true;
        if (options_.lookups != nullptr) note_lookup(trail.place, trail.answers, *options_.lookups);
        if (trail.place.is_virtual ? is_virtual_gap(trail) : is_gap(trail)) return false;
        draft.anchors.apex = draft.anchors.owner + trail.place.apex_at;
        const std::size_t cname_at = draft.at();
        if (trail.place.one) trail.addresses = Addresses::one;
        const bool leads_on = answer_place(trail, draft, random);
        // If the core or the site is unreachable, the last known answers are marked as stale
        // (RFC 8914 §4.4).
        if (table_.freshness() == Freshness::stale || trail.place.is_stale) {
            draft.explain(draft.rcode() == Rcode::name_error ? ExtendedError::stale_name_error
                                                             : ExtendedError::stale_answer);
        }
        if (!leads_on || draft.truncated()) return false;
        draft.anchors.owner = cname_at + 12;
        const bool whole = read_name(draft.written(), draft.anchors.owner, trail.name);
        assert(whole);
        if (trail.hops == cname_hops_max || !trail.note(trail.name.whole())) return false;
        find(trail);
    }
    return false;
}

// Writes the answer for one name. Returns whether it is a CNAME that must be followed.
bool Responder::answer_place(const Trail& trail, ReplyDraft& draft, Random& random) const {
    const auto type = trail.type;
    const auto& place = trail.place;
    const auto* answers = trail.answers;
    if (place.kind == Place::Kind::apex && answer_apex(type, place, draft, random)) return false;
    if (place.kind == Place::Kind::address && answer_address(type, place.address, draft)) {
        return false;
    }
    const bool is_missing = is_missing_place(place, answers != nullptr, options_);
    if (is_missing && Grammar::is_query(place.key) && !table_.knows_queries()) {
        draft.explain(ExtendedError::not_ready);
        draft.fail(Rcode::server_failure);
        return false;
    }
    if (is_missing && (options_.gaps == nullptr || !Gaps::may_be_parent(place)))
        draft.fail(Rcode::name_error);
    if (answers != nullptr) {
        // Some resolvers query A first (RFC 9156 §3). If they got a CNAME, they would never see the
        // SRV records (RFC 1034 §3.6.2). Names with an underscore are never hostnames, so hide it.
        const bool hidden = place.underscored && !answers->is_alias();
        const auto* found = find_answer(*answers, type, hidden);
        if (found != nullptr && (!place.one || is_address(found->type()))) {
            auto portion = portion_of(*found, trail.addresses);
            if (found->has_marks()) portion.near = mark_of_client(trail);
            add_answer(*found, portion, draft, random);
            return false;
        }
        const auto* cname = hidden ? nullptr : answers->find(Slot::cname);
        if (cname != nullptr && (leads_to_address(type) || answers->is_alias() || place.one)) {
            const bool uncached = trail.addresses == Addresses::one;
            add_answer(
                *cname, {.uncached = uncached, .near = mark_of_client(trail)}, draft, random);
            return true;
        }
    }
    // RFC 2308 §3: the TTL of the SOA limits how long a negative answer is cached.
    add_soa(Section::authority, *place.zone, negative_ttl(place, answers, options_), draft);
    return false;
}

Portion Responder::portion_of(const Answer& answer, Addresses addresses) const {
    const bool is_usual = addresses == Addresses::as_configured && options_.addresses == 0;
    if (is_usual || !is_address(answer.type())) return {};
    if (addresses == Addresses::one) return {.records_max = 1, .uncached = true};
    if (addresses == Addresses::all) return {.records_max = Answer::no_limit};
    return {.records_max = answer.picked() == 0 ? options_.addresses : std::uint16_t{0}};
}

// A resolver may tell for whom it asks.
NearMark Responder::mark_of_client(const Trail& trail) const {
    constexpr IpAddress localhost{{127, 0, 0, 1}, 4};
    const auto& subnet = trail.edns->client_subnet;
    const auto& address = subnet.size != 0 ? subnet : trail.client->address;
    const bool is_here = address.is_v4() ? address == localhost : address.is_loopback();
    return near_mark((is_here ? options_.own_address.value_or(address) : address).octets());
}

// Answers queries for SOA and NS at the apex. ANY gets the SOA.
bool Responder::answer_apex(std::uint16_t type,
                            const Place& place,
                            ReplyDraft& draft,
                            Random& random) const {
    if (type == rr::soa || type == rr::any) {
        add_soa(Section::answer, *place.zone, apex::ttl, draft);
        return true;
    }
    if (type != rr::ns) return false;
    Rdata rdata;
    rdata.add(apex::name_server);
    add_domain(*place.zone, draft, rdata);
    const std::size_t target_at = draft.at() + 12;
    draft.add(Section::answer, draft.anchors.owner, rr::ns, class_in, apex::ttl, rdata.octets());
    const auto* server = table_.find(Space::forward, octets(apex::name_server));
    if (server == nullptr || place.zone->space != Space::forward) return true;
    for (const auto slot : {Slot::a, Slot::aaaa}) {
        const auto* address = server->find(slot);
        if (address == nullptr) continue;
        draft.add(Section::additional, *address, {target_at, draft.anchors.apex}, random);
    }
    return true;
}

// <hex address>.addr has one record: that address.
bool Responder::answer_address(std::uint16_t type,
                               const IpAddress& address,
                               ReplyDraft& draft) const {
    const std::uint16_t own = address.is_v4() ? rr::a : rr::aaaa;
    if (type != own && type != rr::any) return false;
    draft.add(Section::answer,
              draft.anchors.owner,
              own,
              class_in,
              static_cast<std::uint32_t>(options_.ttl.count()),
              address.octets());
    return true;
}

// Completes a name in rdata with the domain. This is a pointer into the question, unless the
// question is a reverse name.
void Responder::add_domain(const Zone& zone, const ReplyDraft& draft, Rdata& rdata) const {
    if (zone.space == Space::forward) {
        rdata.add_pointer(draft.anchors.apex);
    } else {
        rdata.add(grammar_.domain());
    }
}

void Responder::add_soa(Section section,
                        const Zone& zone,
                        std::uint32_t ttl,
                        ReplyDraft& draft) const {
    Rdata rdata;
    rdata.add(apex::name_server);
    add_domain(zone, draft, rdata);
    rdata.add(apex::hostmaster);
    add_domain(zone, draft, rdata);
    rdata.add_u32(table_.serial());
    rdata.add_u32(apex::refresh);
    rdata.add_u32(apex::retry);
    rdata.add_u32(apex::expire);
    rdata.add_u32(static_cast<std::uint32_t>(options_.negative_ttl.count()));
    draft.add(section, draft.anchors.apex, rr::soa, class_in, ttl, rdata.octets());
}

}  // namespace dns
