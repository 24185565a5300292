#include "agent/base/host/child_process.hpp"
#include "agent/base/model/process_label.hpp"
#include "agent/base/model/unquoted.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/interrupt_notice.hpp"
#include "agent/cli/keys/import_report.hpp"
#include "agent/cli/keys/key_copier.hpp"
#include "agent/cli/keys/key_list.hpp"
#include "agent/cli/keys/key_spool.hpp"
#include "agent/cli/programs/kept_key.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/standard_input.hpp"
#include "agent/cli/stored_keys.hpp"
#include "agent/cli/whole_number.hpp"
#include "coord/base/encoding.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/json.hpp>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <limits>
#include <memory>
#include <optional>
#include <string_view>
#include <unistd.h>
#include <utility>

namespace agent::cli {
namespace {

namespace json = boost::json;

struct KvOptions {
    std::string http_addr;
    std::string key;
    std::string value;
    std::optional<std::uint64_t> cas;
    std::string ttl;
    std::string file;
    bool recurse = false;
    bool json = false;
};

// Whether the key certainly does not exist, or with `is_prefix` any key that begins with it.
bool is_absent(const ApiClient& api, const std::string& key, bool is_prefix) {
    const auto found =
        api.get(path_of_key(key) + (is_prefix ? "?keys&separator=/&" : "?") + "consistent");
    const auto* const failure = std::get_if<ApiFailure>(&found);
    if (failure == nullptr) return false;
    // An unknown name with a control character gets 400.
    return failure->code == exit_not_found || (failure->status == 400 && printable(key) != key);
}

// Returns ", but a exists" for the absent key "/a" or "a\r"; empty: nothing else can have been meant.
std::string name_similar_key(const ApiClient& api, const std::string& key, bool is_prefix) {
    auto plain = std::string(unquoted(key));
    plain.erase(0, plain.find_first_not_of('/'));
    if (plain == key || !std::holds_alternative<net::HttpReply>(
                            api.get(path_of_key(plain) + (is_prefix ? "?keys&separator=/" : ""))))
        return {};
    if (!is_prefix) return ", but " + printable(plain) + " exists";
    return plain.empty() ? ", but there are other keys"
                         : ", but some begin with " + printable(plain);
}

std::string name_absent_key(const std::string& key, bool is_prefix) {
    return (is_prefix ? "no key begins with " : "no key ") + printable(key);
}

void warn_of_kv(const Console& console, const std::string& text) {
    if (!text.empty()) console.err << "roster kv: warning: " << printable(text) << "\n";
}

void warn_of_new_key(const Console& console, const KvOptions& options) {
    const auto similar = name_similar_key(ApiClient(options.http_addr), options.key, false);
    warn_of_kv(console,
               similar.empty() ? warn_of_slash(options.key)
                               : options.key + " is a new key" + similar);
}

// A compare-and-set that did not match answers "false".
int judge_write(const Console& console, const KvOptions& options, const ApiResult& result) {
    if (const auto* failure = std::get_if<ApiFailure>(&result))
        return complain(console, "kv", *failure);
    if (std::get<net::HttpReply>(result).body != "false") return exit_ok;
    return complain(
        console,
        "kv",
        {exit_failed, options.key + " has changed meanwhile: read it again, then retry"});
}

int get_key(const Console& console, const KvOptions& options) {
    const ApiClient api(options.http_addr);
    auto result = api.get(path_of_key(options.key) + (options.json ? "" : "?raw"));
    if (auto* failure = std::get_if<ApiFailure>(&result)) {
        if (failure->code == exit_not_found)
            failure->message =
                name_absent_key(options.key, false) + name_similar_key(api, options.key, false);
        return complain(console, "kv", *failure);
    }
    warn_if_old(console, "kv", result);
    exact(console.out) << std::get<net::HttpReply>(result).body;
    if (options.json || ::isatty(STDOUT_FILENO) == 1) console.out << "\n";
    return exit_ok;
}

std::string with_cas(const KvOptions& options) {
    return path_of_key(options.key) + (options.cas ? "?cas=" + std::to_string(*options.cas) : "");
}

// Returns an empty entry if there is no such key.
std::variant<StoredKey, ApiFailure> read_key(const KvOptions& options) {
    const auto result = ApiClient(options.http_addr).get(path_of_key(options.key));
    const auto* failure = std::get_if<ApiFailure>(&result);
    if (failure != nullptr && failure->code == exit_not_found) return StoredKey{};
    if (failure != nullptr) return *failure;
    auto keys = parse_keys(std::get<net::HttpReply>(result).body);
    if (!keys || !keys->contains(options.key)) return unexpected_reply("it lacks the key");
    return keys->at(options.key);
}

// The session that ends the key after its --ttl; empty: the key stays, or a program has locked it.
std::string find_expiry(const ApiClient& api, const StoredKey& key) {
    if (key.session.empty()) return "";
    const auto found = read_objects(api.get("/v1/session/info/" + key.session),
                                    [](const JsonReader& session) { return session.text("Name"); });
    const auto* names = std::get_if<std::vector<std::string>>(&found);
    const bool is_expiry = names != nullptr && !names->empty() && names->front() == expiry_session;
    return is_expiry ? key.session : "";
}

std::variant<std::string, ApiFailure> create_expiry(const ApiClient& api, const std::string& ttl) {
    return read_session_id(
        api.put("/v1/session/create",
                encode_key_session(std::string(expiry_session), *net::parse_duration(ttl))));
}

// Replaces the value and the session that ends the key, in one transaction.
int put_with_expiry(const Console& console, const KvOptions& options, const std::string& before) {
    const ApiClient api(options.http_addr);
    std::string after;
    if (!options.ttl.empty()) {
        auto made = create_expiry(api, options.ttl);
        if (const auto* failure = std::get_if<ApiFailure>(&made))
            return complain(console, "kv", *failure);
        after = std::get<std::string>(made);
    }
    json::array operations;
    const auto add = [&](std::string_view verb, std::string_view name, json::value value) {
        json::object operation{{"Verb", verb}, {"Key", options.key}, {name, std::move(value)}};
        operations.push_back(json::object{{"KV", std::move(operation)}});
    };
    if (options.cas) add("cas", "Index", *options.cas);
    if (!before.empty()) add("unlock", "Session", json::string(before));
    if (!after.empty()) add("lock", "Session", json::string(after));
    // The last operation also sets the value.
    operations.back().at("KV").as_object()["Value"] = coord::to_base64(options.value);
    const auto done = api.put("/v1/txn", json::serialize(operations));
    const auto* failure = std::get_if<ApiFailure>(&done);
    const bool has_changed = failure != nullptr && failure->status == 409;
    const auto& unused = has_changed ? after : before;
    if (!unused.empty() && (has_changed || failure == nullptr))
        static_cast<void>(api.put("/v1/session/destroy/" + unused, ""));
    if (failure == nullptr) return exit_ok;
    if (!has_changed) return complain(console, "kv", *failure);
    return complain(
        console,
        "kv",
        {exit_failed,
         options.key + " has changed or was locked meanwhile: read it again, then retry"});
}

// For Consul's command, "@app.json" is the content of that file. Here no file is read unasked, because
// a value may come from a stranger. A plain word such as "@daily" is stored even if a file has its name.
bool may_store_as_text(const Console& console, const std::string& value) {
    std::error_code unknown;
    if (!value.starts_with('@')) return true;
    const bool is_file = std::filesystem::exists(value.substr(1), unknown) &&
                         !std::filesystem::is_directory(value.substr(1), unknown);
    const bool is_path =
        value == "@-" || value.find_first_of("./~") == 1 ||
        std::ranges::any_of(
            std::array{".conf", ".hcl", ".json", ".pem", ".toml", ".txt", ".yaml", ".yml"},
            [&](const char* end) { return value.ends_with(end); });
    if (!is_file && !is_path) return true;
    const std::string advice = "To store the file, run: roster kv put KEY - <FILE";
    if (!is_file || value.find_first_of("./") == std::string::npos) {
        warn_of_kv(console,
                   "the value is stored as text, with its @; the file of that name is not read. " +
                       advice);
        return true;
    }
    complain(console,
             "kv",
             {exit_usage,
              "the value names a file after its @, so nothing is stored\n" + advice +
                  "\nTo store the text, run: printf %s @TEXT | roster kv put KEY -"});
    return false;
}

int put_key(const Console& console, const KvOptions& given) {
    if (!may_store_as_text(console, given.value)) return exit_usage;
    auto options = given;
    const auto value = given.value == "-" ? read_input(input_value_bytes_max) : given.value;
    if (const auto* failure = std::get_if<ApiFailure>(&value))
        return complain(console, "kv", *failure);
    options.value = std::get<std::string>(value);
    const ApiClient api(options.http_addr);
    const auto found = read_key(options);
    const auto* key = std::get_if<StoredKey>(&found);
    if (key != nullptr && key->index == 0) warn_of_new_key(console, options);
    const auto before = key == nullptr ? "" : find_expiry(api, *key);
    if (!options.ttl.empty() || !before.empty()) return put_with_expiry(console, options, before);
    return judge_write(console, options, api.put(with_cas(options), options.value));
}

// To delete a key twice is no failure, unless another key was probably meant.
int delete_key(const Console& console, const KvOptions& options) {
    const ApiClient api(options.http_addr);
    const auto& key = options.key;
    const bool was_absent = is_absent(api, key, options.recurse);
    const auto path = options.recurse ? path_of_key(key) + "?recurse" : with_cas(options);
    const int code = judge_write(console, options, api.send("DELETE", path));
    if (code != exit_ok || !was_absent) return code;
    auto similar = name_similar_key(api, key, options.recurse);
    if (!options.recurse && key.ends_with('/') && !is_absent(api, key, true))
        similar = ", but --recurse deletes the keys that begin with it";
    const auto text = "nothing was deleted: " + name_absent_key(key, options.recurse) + similar;
    if (!similar.empty()) return complain(console, "kv", {exit_not_found, text});
    warn_of_kv(console, text);
    return exit_ok;
}

int list_keys(const Console& console, const KvOptions& options) {
    const ApiClient api(options.http_addr);
    const auto reply = api.get(path_of_key(options.key) + "?keys");
    const auto* failure = std::get_if<ApiFailure>(&reply);
    if (failure != nullptr && failure->code == exit_not_found) {
        if (const auto similar = name_similar_key(api, options.key, true); !similar.empty())
            warn_of_kv(console, name_absent_key(options.key, true) + similar);
        else
            warn_of_kv(console, warn_of_slash(options.key));
        if (failure->hidden.empty()) return exit_ok;
        return complain(console, "kv", {exit_not_found, "no keys: " + failure->hidden});
    }
    warn_if_partial(console, "kv", reply);
    const auto keys = read_names(reply);
    if (const auto* wrong = std::get_if<ApiFailure>(&keys)) return complain(console, "kv", *wrong);
    if (options.json) return print_json(console, reply);
    for (const auto& key : std::get<std::vector<std::string>>(keys))
        console.out << printable(key) << "\n";
    return exit_ok;
}

int export_keys(const Console& console, const KvOptions& options) {
    const ApiClient api(options.http_addr);
    // As for Consul, "/" means all keys.
    const auto prefix = options.key.substr(options.key.starts_with('/') ? 1 : 0);
    if (!prefix.empty() && prefix != options.key && !prefix.starts_with('/'))
        warn_of_kv(console,
                   "the leading slash is left out: if your keys begin with one, write it twice");
    KeySpool spool(KeySource::api);
    const auto result = api.download(path_of_key(prefix) + "?recurse",
                                     [&](std::string_view piece) { return spool.add(piece); });
    const auto* failure = std::get_if<ApiFailure>(&result);
    if (failure == nullptr) spool.finish();
    if (!spool.error().empty()) return complain(console, "kv", {exit_failed, spool.error()});
    if (failure != nullptr && failure->index.empty()) return complain(console, "kv", *failure);

    int code = exit_ok;
    const auto lack = [&](const std::string& why) {
        code = complain(console, "kv", {exit_failed, "the export is not complete: " + why});
    };
    auto& out = exact(console.out) << "[";
    bool is_first = true;
    spool.replay([&](const ListedKey& entry) {
        if (has_lost_name(entry, [&](const auto& path) { return api.get(path); }))
            return lack("the name of " + printable(entry.key) + " is not UTF-8");
        out << (std::exchange(is_first, false) ? "\n" : ",\n") << format_listed_key(entry);
    });
    out << (is_first ? "]\n" : "\n]\n");
    if (!spool.error().empty()) lack(spool.error());
    warn_if_old(console, "kv", result);
    if (failure != nullptr ? !failure->hidden.empty()
                           : !std::get<net::HttpReply>(result).find("X-Roster-Hidden").empty())
        lack("keys may be hidden from you");
    return code;
}

// Returns an error message; empty: there is none.
std::string spool_file(const std::string& name, KeySpool& spool) {
    const std::unique_ptr<std::FILE, int (*)(std::FILE*)> opened(
        name == "-" ? nullptr : std::fopen(name.c_str(), "re"), std::fclose);
    auto* const file = name == "-" ? stdin : opened.get();
    if (file == nullptr) return std::strerror(errno);
    std::array<char, 65536> piece{};
    while (const auto got = std::fread(piece.data(), 1, piece.size(), file))
        if (!spool.add({piece.data(), got})) break;
    if (std::ferror(file) != 0) return std::strerror(errno);
    spool.finish();
    return spool.error();
}

int import_key_file(const Console& console, const KvOptions& options) {
    const auto name = options.file.substr(options.file.starts_with('@') ? 1 : 0);
    KeySpool spool(KeySource::file);
    if (const auto fault = spool_file(name, spool); !fault.empty())
        return complain(
            console, "kv", {exit_failed, (name == "-" ? "standard input" : name) + ": " + fault});
    const InterruptNotice notice("kv", "you can run it again: it skips what is copied");
    const ApiClient api(options.http_addr);
    ImportReport report(console, "kv", {.overwrites = true});
    report.begin("key", "keys", spool.size());
    KeyCopier copier(make_agent_target(api), report);
    auto prefix = options.key + (options.key.ends_with('/') ? "" : "/");
    prefix.erase(0, prefix.find_first_not_of('/'));
    spool.replay([&](ListedKey entry) {
        if (entry.key.starts_with('/'))
            return report.count(Imported::refused, entry.key, "a key must not begin with /");
        entry.key.insert(0, prefix);
        copier.add(std::move(entry));
    });
    const auto failure = copier.finish();
    report.end();
    if (failure) report.fail(*failure);
    if (!spool.error().empty()) report.fail({exit_failed, spool.error()});
    return report.finish();
}

// Returns false if the editor failed.
bool run_editor(const std::filesystem::path& file) {
    boost::asio::io_context io;
    host::ChildProcess editor(
        io,
        {.args =
             {"/bin/sh", "-c", "exec ${VISUAL:-${EDITOR:-editor}} \"$1\"", "editor", file.native()},
         .inherit_input = true});
    if (editor.start().failed()) return false;
    host::ChildEnd end;
    coord::spawn(io, "editor", [&]() -> coord::Task<void> { end = co_await editor.wait(); });
    io.run();
    return end.exit_code == 0 && end.signal == 0;
}

std::string read_whole(const std::filesystem::path& file) {
    std::ifstream in(file, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
}

int edit_key(const Console& console, const KvOptions& options) {
    const auto found = read_key(options);
    if (const auto* failure = std::get_if<ApiFailure>(&found))
        return complain(console, "kv", *failure);
    const auto& [before, index, session, flags] = std::get<StoredKey>(found);
    if (index == 0) warn_of_new_key(console, options);

    auto name = (std::filesystem::temp_directory_path() / "roster-kv-XXXXXX").native();
    const int descriptor = ::mkstemp(name.data());
    if (descriptor < 0) return complain(console, "kv", {exit_failed, "cannot create " + name});
    ::close(descriptor);
    std::ofstream out(name, std::ios::binary);
    out << before;
    out.close();
    if (!out) {
        std::filesystem::remove(name);
        return complain(console, "kv", {exit_failed, "cannot write " + name});
    }
    auto changed = options;
    const bool is_edited = run_editor(name);
    changed.value = read_whole(name);
    int code = exit_ok;
    if (!is_edited) {
        code = complain(console, "kv", {exit_failed, "the editor failed: the key is unchanged"});
    } else if (changed.value == before) {
        console.err << printable(options.key) << " is unchanged\n";
    } else {
        changed.cas = index;
        const ApiClient api(options.http_addr);
        const auto path = with_cas(changed) + (flags == 0 ? "" : "&flags=" + std::to_string(flags));
        code = judge_write(console, changed, api.put(path, changed.value));
        if (code != exit_ok) console.err << "Your text is in " << name << ".\n";
    }
    if (code == exit_ok || !is_edited) std::filesystem::remove(name);
    return code;
}

using KvAction = int (*)(const Console&, const KvOptions&);

CLI::App* add_kv_action(CLI::App& kv,
                        const std::string& name,
                        const std::string& about,
                        Choice& choice,
                        const std::shared_ptr<KvOptions>& options,
                        KvAction run) {
    auto* command = kv.add_subcommand(name, about);
    add_http_addr(*command, options->http_addr);
    command->callback([options, run, &choice] {
        choice.command = [options, run, &console = choice.console] {
            return run(console, *options);
        };
    });
    return command;
}

void add_key(CLI::App& command, KvOptions& options) {
    command.add_option("key", options.key, "The key")->type_name("KEY")->required();
}

void add_cas(CLI::App& command, KvOptions& options) {
    command
        .add_option(
            "--cas",
            options.cas,
            "Act only if this is the key's ModifyIndex; with 0, only if the key does not exist")
        ->type_name("INDEX")
        ->transform(whole_number(0, std::numeric_limits<std::int64_t>::max()));
}

void add_export_and_import(CLI::App& kv, Choice& choice) {
    const auto from = std::make_shared<KvOptions>();
    add_kv_action(kv,
                  "export",
                  "Print keys and values as JSON, in Consul's format",
                  choice,
                  from,
                  export_keys)
        ->add_option("prefix", from->key, "Only the keys that begin with PREFIX")
        ->type_name("PREFIX");

    const auto to = std::make_shared<KvOptions>();
    auto* importing = add_kv_action(kv,
                                    "import",
                                    "Set the keys from an export of Roster or Consul",
                                    choice,
                                    to,
                                    import_key_file);
    importing->add_option("file", to->file, "The exported file; - for standard input")
        ->type_name("FILE")
        ->required();
    importing->add_option("--prefix", to->key, "Put the keys below PREFIX/")->type_name("PREFIX");
}

}  // namespace

void add_kv_command(CLI::App& app, Choice& choice) {
    auto* kv = app.add_subcommand("kv", "Read and change keys in the key-value store");
    kv->footer(
        R"(Examples:
  roster kv put app/mode blue
  roster kv get app/mode
  roster kv list app/)");
    kv->require_subcommand(1);

    const auto get = std::make_shared<KvOptions>();
    auto* getting = add_kv_action(*kv, "get", "Print the value of a key", choice, get, get_key);
    add_key(*getting, *get);
    getting->add_flag("--json", get->json, "Print the agent's reply as JSON, with the ModifyIndex");

    const auto put = std::make_shared<KvOptions>();
    auto* putting = add_kv_action(*kv, "put", "Set the value of a key", choice, put, put_key);
    putting->alias("set");
    add_key(*putting, *put);
    putting->add_option("value", put->value, "The value; - reads it from standard input")
        ->type_name("VALUE")
        ->required();
    add_cas(*putting, *put);
    putting->add_option("--ttl", put->ttl, "Delete the key after this time, from 20s to 48h")
        ->type_name("DURATION")
        ->check([](const std::string& text) {
            const auto ttl = net::parse_duration(text);
            return ttl && *ttl >= key_lifetime_min && *ttl <= key_lifetime_max
                       ? std::string()
                       : "must be a duration from 20s to 48h";
        });
    putting->footer(
        R"(Each put replaces the key's lifetime. After a put without --ttl, the key no
longer expires.)");

    const auto remove = std::make_shared<KvOptions>();
    auto* removing = add_kv_action(*kv, "delete", "Delete a key", choice, remove, delete_key);
    for (const auto* name : {"rm", "del", "remove"}) removing->alias(name);
    add_key(*removing, *remove);
    add_cas(*removing, *remove);
    removing
        ->add_flag(
            "--recurse", remove->recurse, "Delete all keys that begin with KEY; not with --cas")
        ->excludes("--cas");

    const auto list = std::make_shared<KvOptions>();
    auto* listing = add_kv_action(*kv, "list", "List keys", choice, list, list_keys);
    listing->alias("ls");
    listing->add_option("prefix", list->key, "Only the keys that begin with PREFIX")
        ->type_name("PREFIX");
    listing->add_flag("--json", list->json, "Print the agent's reply as JSON");

    const auto edit = std::make_shared<KvOptions>();
    auto* editing =
        add_kv_action(*kv,
                      "edit",
                      "Edit a value in $EDITOR; fails if somebody else changes it in the meantime",
                      choice,
                      edit,
                      edit_key);
    add_key(*editing, *edit);

    add_export_and_import(*kv, choice);
}

}  // namespace agent::cli
