#include "http/consul/filter.hpp"

#include "agent/base/model/pattern.hpp"
#include "http/server/json.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <charconv>
#include <iterator>
#include <map>
#include <memory>
#include <optional>

namespace http {
namespace {

constexpr std::size_t expression_bytes_max = 4096;
constexpr std::size_t matched_bytes_max = 4096;
constexpr int regexes_max = 16;
constexpr int filter_depth_max = 32;
constexpr std::chrono::milliseconds time_max{500};

enum class Type { text, number, flag, list, map };
enum class Op { equal, not_equal, in, not_in, empty, not_empty, matches, not_matches };

// An object of each kind as it is sent: its members are the selectors. "*" stands for any key.
json::object example_of(Filtered what) {
    const auto node = std::make_shared<agent::catalog::NodeView>();
    node->record.tagged_addresses = node->record.meta = {{"*", ""}};
    agent::InstanceRecord record;
    record.service.meta = {{"*", ""}};
    record.service.tagged_addresses = {{"*", {}}};
    record.service.ports = {{}};
    record.service.socket_path = record.service.region = "*";
    agent::catalog::InstanceView instance{agent::PackedRecord(record)};
    instance.attach(node);
    switch (what) {
        case Filtered::node: return encode_node(*node);
        case Filtered::check: return encode_check({}, {});
        case Filtered::catalog_service: {
            auto out = encode_catalog_service(instance);
            out["ServiceConnect"] = {{"Native", false}};
            out["ServiceProxy"] = {{"DestinationServiceName", ""}};
            return out;
        }
        case Filtered::service: {
            auto out = encode_service(instance);
            out["Kind"] = "";
            out["Connect"] = {{"Native", false}};
            out["Proxy"] = {{"DestinationServiceName", ""}};
            return out;
        }
        case Filtered::claims:
            return {{"value", json::object{{"*", ""}}},
                    {"list", json::object{{"*", json::array()}}}};
        case Filtered::service_entry: break;
    }
    return {{"Node", example_of(Filtered::node)},
            {"Service", example_of(Filtered::service)},
            {"Checks", json::array{example_of(Filtered::check)}}};
}

using Path = std::vector<std::string>;

std::optional<Type> type_of(const Path& path, Filtered what) {
    static const auto examples = [] {
        std::map<Filtered, json::value> all;
        for (const auto each : {Filtered::node,
                                Filtered::service,
                                Filtered::service_entry,
                                Filtered::catalog_service,
                                Filtered::check,
                                Filtered::claims})
            all[each] = example_of(each);
        return all;
    }();
    const auto* at = &examples.at(what);
    for (const auto& part : path) {
        if (at->is_array() && !at->get_array().empty()) at = &at->get_array().front();
        const auto* members = at->if_object();
        if (members == nullptr) return std::nullopt;
        at = members->if_contains(part);
        if (at == nullptr) at = members->if_contains("*");
        if (at == nullptr) return std::nullopt;
    }
    switch (at->kind()) {
        case json::kind::string: return Type::text;
        case json::kind::bool_: return Type::flag;
        case json::kind::array: return Type::list;
        case json::kind::object: return Type::map;
        default: return Type::number;
    }
}

}  // namespace

struct Filter::Expression {
    enum class Kind { match, negation, conjunction, disjunction };
    Kind kind = Kind::match;
    std::vector<std::shared_ptr<const Expression>> parts;

    Path path;
    Type type = Type::text;
    Op op = Op::equal;
    std::string value;
    double number = 0;  // of `value`, where the type is number
    std::optional<agent::Pattern> regex;
};

namespace {

using Expression = Filter::Expression;

std::string_view text_of(const json::value& value) {
    const auto* text = value.if_string();
    return text == nullptr ? std::string_view{} : std::string_view(text->data(), text->size());
}

bool is_equal(const Expression& match, const json::value& value) {
    switch (match.type) {
        case Type::number: return value.is_number() && value.to_number<double>() == match.number;
        case Type::flag: return value.is_bool() && value.get_bool() == (match.value == "true");
        default: return text_of(value) == match.value;
    }
}

bool is_in(const Expression& match, const json::value& value) {
    if (const auto* object = value.if_object()) return object->contains(match.value);
    if (const auto* array = value.if_array()) {
        return std::any_of(array->begin(), array->end(), [&](const json::value& each) {
            return text_of(each) == match.value;
        });
    }
    return text_of(value).find(match.value) != std::string_view::npos;
}

bool is_empty(const json::value& value) {
    if (const auto* object = value.if_object()) return object->empty();
    if (const auto* array = value.if_array()) return array->empty();
    return text_of(value).empty() && !value.is_number() && !value.is_bool();
}

bool is_regex_match(const Expression& match, const json::value& value) {
    const auto text = text_of(value).substr(0, matched_bytes_max);
    return match.regex->is_in(text);
}

// A missing key equals nothing, contains nothing and is empty.
bool holds(const Expression& match, const json::value* value) {
    switch (match.op) {
        case Op::equal: return value != nullptr && is_equal(match, *value);
        case Op::not_equal: return value == nullptr || !is_equal(match, *value);
        case Op::in: return value != nullptr && is_in(match, *value);
        case Op::not_in: return value == nullptr || !is_in(match, *value);
        case Op::empty: return value == nullptr || is_empty(*value);
        case Op::not_empty: return value != nullptr && !is_empty(*value);
        case Op::matches: return value != nullptr && is_regex_match(match, *value);
        case Op::not_matches: return value == nullptr || !is_regex_match(match, *value);
    }
    return false;
}

bool holds_at(const Expression& match, const json::value& value, std::size_t depth) {
    if (depth == match.path.size()) return holds(match, &value);
    if (const auto* array = value.if_array()) {
        return std::any_of(array->begin(), array->end(), [&](const json::value& each) {
            return holds_at(match, each, depth);
        });
    }
    const auto* object = value.if_object();
    const auto* next = object == nullptr ? nullptr : object->if_contains(match.path[depth]);
    return next == nullptr ? holds(match, nullptr) : holds_at(match, *next, depth + 1);
}

bool evaluate(const Expression& expression, const json::object& object) {
    const auto each = [&](const auto& part) { return evaluate(*part, object); };
    const auto& parts = expression.parts;
    switch (expression.kind) {
        case Expression::Kind::negation: return !evaluate(*parts.front(), object);
        case Expression::Kind::conjunction: return std::all_of(parts.begin(), parts.end(), each);
        case Expression::Kind::disjunction: return std::any_of(parts.begin(), parts.end(), each);
        case Expression::Kind::match: break;
    }
    const auto* next = object.if_contains(expression.path.front());
    return next == nullptr ? holds(expression, nullptr) : holds_at(expression, *next, 1);
}

bool has_regex_in(const Expression& expression) {
    return expression.regex.has_value() ||
           std::ranges::any_of(expression.parts,
                               [](const auto& part) { return has_regex_in(*part); });
}

struct Token {
    enum class Kind { word, quoted, sign, end };
    Kind kind = Kind::end;
    std::string text;
    Path path;  // of a word: its parts
};

bool is_word_char(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '/' || c == '-' || c == ':';
}

// Returns one token after the other; after the end of the text or an error, always `end`.
class Lexer {
public:
    explicit Lexer(std::string_view text) : text_(text) {}

    [[nodiscard]] const std::string& error() const { return error_; }

    Token next() {
        while (!text_.empty() && std::isspace(static_cast<unsigned char>(text_.front())) != 0) {
            text_.remove_prefix(1);
        }
        if (text_.empty()) return {};
        const char first = text_.front();
        if (first == '(' || first == ')') return {Token::Kind::sign, take(1), {}};
        if (text_.starts_with("==") || text_.starts_with("!=")) {
            return {Token::Kind::sign, take(2), {}};
        }
        if (first == '"' || first == '`') return {Token::Kind::quoted, quoted(), {}};
        if (is_word_char(first)) return word();
        fail("unexpected character '" + std::string(1, first) + "'");
        return {};
    }

private:
    void fail(std::string sentence) {
        error_ = std::move(sentence);
        text_ = {};
    }
    std::string take(std::size_t n) {
        std::string taken(text_.substr(0, n));
        text_.remove_prefix(n);
        return taken;
    }
    std::string quoted() {
        const char quote = text_.front();
        text_.remove_prefix(1);
        std::string out;
        while (!text_.empty() && text_.front() != quote) {
            if (quote == '"' && text_.front() == '\\' && text_.size() > 1) text_.remove_prefix(1);
            out += take(1);
        }
        if (text_.empty())
            fail("a quote is not closed");
        else
            text_.remove_prefix(1);
        return out;
    }
    std::string index() {
        text_.remove_prefix(1);
        if (text_.empty() || (text_.front() != '"' && text_.front() != '`')) {
            fail("an index must be a quoted string");
            return {};
        }
        auto key = quoted();
        if (text_.starts_with(']'))
            text_.remove_prefix(1);
        else if (error_.empty())
            fail("an index is not closed");
        return key;
    }
    Token word() {
        Token token{Token::Kind::word, {}, {}};
        std::string part;
        const auto whole = text_;
        while (!text_.empty()) {
            if (is_word_char(text_.front())) {
                part += take(1);
            } else if (text_.front() == '.') {
                text_.remove_prefix(1);
                if (!part.empty()) token.path.push_back(std::move(part));
                part.clear();
            } else if (text_.front() == '[') {
                if (!part.empty()) token.path.push_back(std::move(part));
                part.clear();
                token.path.push_back(index());
            } else {
                break;
            }
        }
        if (!part.empty()) token.path.push_back(std::move(part));
        token.text = whole.substr(0, whole.size() - text_.size());
        return token;
    }

    std::string_view text_;
    std::string error_;
};

// Recursive descent. The first error is kept and ends the tokens, so that every rule returns. The
// results are then ignored.
class Parser {
public:
    Parser(std::string_view text, Filtered what) : lexer_(text), what_(what) { advance(); }

    ParsedFilter parse() {
        auto root = disjunction();
        if (token_.kind != Token::Kind::end) fail("unexpected '" + token_.text + "'");
        if (error_.empty()) return {Filter(std::move(root)), {}};
        return {{}, "Failed to create boolean expression evaluator: " + error_};
    }

private:
    void advance() {
        if (!error_.empty()) return;
        token_ = lexer_.next();
        if (!lexer_.error().empty()) fail(lexer_.error());
    }
    void fail(std::string sentence) {
        if (error_.empty()) error_ = std::move(sentence);
        token_ = {};
    }
    [[nodiscard]] bool is_word(std::string_view word) const {
        return token_.kind == Token::Kind::word && token_.text == word;
    }
    bool accept(std::string_view word) {
        if (!is_word(word)) return false;
        advance();
        return true;
    }
    bool accept_sign(std::string_view sign) {
        if (token_.kind != Token::Kind::sign || token_.text != sign) return false;
        advance();
        return true;
    }

    using Next = std::shared_ptr<const Expression> (Parser::*)();
    std::shared_ptr<const Expression>
    chain(Expression::Kind kind, std::string_view word, Next next) {
        auto whole = std::make_shared<Expression>();
        whole->kind = kind;
        do whole->parts.push_back((this->*next)());
        while (accept(word));
        return whole->parts.size() == 1 ? whole->parts.front() : whole;
    }
    std::shared_ptr<const Expression> disjunction() {
        if (++depth_ > filter_depth_max) fail("the expression is nested too deeply");
        auto parsed = chain(Expression::Kind::disjunction, "or", &Parser::conjunction);
        --depth_;
        return parsed;
    }
    std::shared_ptr<const Expression> conjunction() {
        return chain(Expression::Kind::conjunction, "and", &Parser::negation);
    }
    std::shared_ptr<const Expression> negation() {
        if (!accept("not")) return primary();
        auto whole = std::make_shared<Expression>();
        whole->kind = Expression::Kind::negation;
        whole->parts.push_back(primary());
        return whole;
    }
    std::shared_ptr<const Expression> primary() {
        if (!accept_sign("(")) return match();
        auto inner = disjunction();
        if (!accept_sign(")")) fail("a parenthesis is not closed");
        return inner;
    }
    std::shared_ptr<const Expression> match();
    void after_selector(Expression& match);
    bool select(Expression& match, const Token& token);
    void check(Expression& match);
    void check_value(Expression& match);

    std::string take_value() {
        if (token_.kind != Token::Kind::word && token_.kind != Token::Kind::quoted) {
            fail("a value is missing");
            return {};
        }
        auto value = token_.text;
        advance();
        return value;
    }

    Lexer lexer_;
    Filtered what_;
    Token token_;
    int depth_ = 0;
    int regexes_ = 0;
    std::string error_;
};

bool Parser::select(Expression& match, const Token& token) {
    if (token.kind != Token::Kind::word || token.path.empty()) {
        fail("a selector is missing");
        return false;
    }
    const auto type = type_of(token.path, what_);
    if (!type) {
        fail("Selector \"" + token.text + "\" is not valid");
        return false;
    }
    match.path = token.path;
    match.type = *type;
    return true;
}

void Parser::after_selector(Expression& match) {
    if (accept_sign("==")) {
        match.op = Op::equal;
        match.value = take_value();
    } else if (accept_sign("!=")) {
        match.op = Op::not_equal;
        match.value = take_value();
    } else if (accept("is")) {
        match.op = accept("not") ? Op::not_empty : Op::empty;
        if (!accept("empty")) fail("\"is\" must be followed by \"empty\"");
    } else {
        const bool negated = accept("not");
        if (accept("contains"))
            match.op = negated ? Op::not_in : Op::in;
        else if (accept("matches"))
            match.op = negated ? Op::not_matches : Op::matches;
        else
            fail("an operator is missing after \"" + match.path.back() + "\"");
        match.value = take_value();
    }
}

// A match starts with a value or a selector. The next word tells which.
std::shared_ptr<const Expression> Parser::match() {
    auto match = std::make_shared<Expression>();
    const auto first = token_;
    if (first.kind != Token::Kind::word && first.kind != Token::Kind::quoted) {
        fail("an expression is missing");
        return match;
    }
    advance();
    const auto after = lexer_;  // `not` may belong to "not in" or to "not contains".
    const auto word = token_;
    const bool negated = accept("not");
    if (accept("in")) {
        match->op = negated ? Op::not_in : Op::in;
        match->value = first.text;
        if (!select(*match, token_)) return match;
        advance();
    } else {
        if (!error_.empty()) return match;
        lexer_ = after;
        token_ = word;
        if (!select(*match, first)) return match;
        after_selector(*match);
    }
    check(*match);
    return match;
}

// Checks that the operator suits the selector's type, and that the value suits both.
void Parser::check(Expression& match) {
    const bool is_container = match.type == Type::list || match.type == Type::map;
    const bool is_scalar = match.type == Type::number || match.type == Type::flag;
    bool fits = true;
    switch (match.op) {
        case Op::equal:
        case Op::not_equal: fits = !is_container; break;
        case Op::matches:
        case Op::not_matches: fits = match.type == Type::text; break;
        case Op::in:
        case Op::not_in:
        case Op::empty:
        case Op::not_empty: fits = !is_scalar; break;
    }
    if (fits)
        check_value(match);
    else
        fail("the operator does not work with selector \"" + match.path.back() + "\"");
}

void Parser::check_value(Expression& match) {
    if (match.op == Op::matches || match.op == Op::not_matches) {
        if (++regexes_ > regexes_max) return fail("there are too many regexes");
        auto compiled = agent::Pattern::compile(match.value);
        if (!compiled.value) return fail("the regex is not valid: " + compiled.error);
        match.regex = std::move(compiled.value);
    } else if (match.type == Type::flag && match.value != "true" && match.value != "false") {
        fail("\"" + match.value + "\" is not true or false");
    } else if (match.type == Type::number) {
        const auto* end = match.value.data() + match.value.size();
        const auto parsed = std::from_chars(match.value.data(), end, match.number);
        if (parsed.ec != std::errc{} || parsed.ptr != end) {
            fail("\"" + match.value + "\" is not a number");
        }
    }
}

}  // namespace

bool Filter::matches(const json::object& object) const {
    if (root_ == nullptr) return true;
    if (is_over()) return false;
    const auto start = Clock::now();
    const bool is_match = evaluate(*root_, object);
    spent_ += Clock::now() - start;
    return is_match;
}

bool Filter::has_regex() const { return root_ != nullptr && has_regex_in(*root_); }

std::vector<std::pair<std::string, std::string>> Filter::keys() const {
    std::vector<std::pair<std::string, std::string>> all;
    if (root_ == nullptr) return all;
    for (const auto& part : root_->parts)
        std::ranges::move(Filter(part).keys(), std::back_inserter(all));
    const auto& path = root_->path;
    if (path.size() > 1) all.emplace_back(path[0], path[1]);
    if (path.size() == 1 && root_->type == Type::map &&
        (root_->op == Op::in || root_->op == Op::not_in))
        all.emplace_back(path[0], root_->value);
    return all;
}

bool Filter::is_over() const { return spent_ > time_max; }

ParsedFilter parse_filter(std::string_view text, Filtered what) {
    if (text.find_first_not_of(" \t\r\n") == std::string_view::npos) return {};
    if (text.size() > expression_bytes_max) {
        return {{}, "Failed to create boolean expression evaluator: the expression is too long"};
    }
    return Parser(text, what).parse();
}

}  // namespace http
