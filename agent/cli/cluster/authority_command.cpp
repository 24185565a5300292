#include "agent/base/host/data_dir.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/cli/api_client.hpp"
#include "agent/cli/cluster/cluster_wait.hpp"
#include "agent/cli/cluster/stored_text.hpp"
#include "agent/cli/cluster/unfinished_file.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/interrupt_notice.hpp"
#include "agent/cluster/authority/credentials.hpp"

#include <CLI/CLI.hpp>
#include <array>
#include <exception>
#include <fstream>
#include <iterator>
#include <memory>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <stdexcept>
#include <string>

namespace agent::cli {
namespace {

namespace fs = std::filesystem;

constexpr const char* authority_footer =
    R"(The certificate authority signs the certificates of all hosts of a cluster.
Each server has its key; snapshots do not contain it. If you lose all servers,
restore a snapshot on a new host with 'roster snapshot restore', and the
authority with 'roster authority restore'. The other hosts reconnect if the new
host has the address of a server that they know.)";

constexpr std::size_t passphrase_bytes_min = 8;

struct AuthorityOptions {
    CoreDirectory where;
    fs::path file;
    fs::path passphrase_file;
    std::string address;
};

std::string read_all(const fs::path& path, const std::string& name) {
    std::ifstream in(path, std::ios::binary);
    std::string text{std::istreambuf_iterator<char>(in), {}};
    if (!in) throw std::runtime_error("cannot read " + name);
    return text;
}

// From a file, or typed at the terminal; `is_new`: typed twice.
std::string find_passphrase(const fs::path& file, bool is_new) {
    std::string passphrase;
    if (file.empty()) {
        std::array<char, 256> typed{};
        if (::EVP_read_pw_string(
                typed.data(), static_cast<int>(typed.size()), "Passphrase: ", is_new ? 1 : 0) != 0)
            throw std::runtime_error("no passphrase: type it at a terminal, or use "
                                     "--passphrase-file");
        passphrase = typed.data();
        ::OPENSSL_cleanse(typed.data(), typed.size());
    } else {
        // The passphrase itself may have been given in place of the path.
        passphrase = read_all(file, "the file of --passphrase-file");
        passphrase.resize(passphrase.find_last_not_of("\r\n") + 1);
    }
    if (is_new && passphrase.size() < passphrase_bytes_min)
        throw std::runtime_error("the passphrase is too short: use 8 characters or more");
    return passphrase;
}

FoundCore find_host(const CoreDirectory& where) {
    std::string fault;
    auto core = find_core(where, fault);
    if (!core) throw std::runtime_error(fault);
    return std::move(*core);
}

int save(const Console& console, const AuthorityOptions& options) {
    const auto directory = find_host(options.where).path.parent_path() / "authority";
    const auto credentials = authority::load_credentials(directory);
    if (!credentials || credentials->authority.key.empty()) {
        throw std::runtime_error(directory.string() +
                                 " does not hold the key of a certificate authority: run this as "
                                 "root, on a server of a cluster with invited hosts");
    }
    const auto passphrase = find_passphrase(options.passphrase_file, true);
    UnfinishedFile file(options.file.string() + ".unfinished");
    file.out() << authority::encrypt_key(credentials->authority.key, passphrase)
               << credentials->authority.certificate;
    file.keep_as(options.file);
    console.out << options.file.string() << ": the authority of " << credentials->authority_name()
                << ", encrypted\n";
    return exit_ok;
}

int restore(const Console& console, const AuthorityOptions& options) {
    if (!net::is_ip_address(options.address) || options.address.find('%') != std::string::npos)
        throw std::runtime_error("\"" + options.address +
                                 "\" is not an IP address: give one that other hosts can reach");
    const auto saved = read_all(options.file, options.file.string());
    const auto core = find_host(options.where);
    auto key = authority::decrypt_key(saved, find_passphrase(options.passphrase_file, false));
    if (!key || !authority::is_key_of(saved, *key)) {
        throw std::runtime_error("the passphrase is wrong, or " + options.file.string() +
                                 " was not written by 'roster authority save'");
    }
    become_owner(core);
    const host::DataDir held(core.path.parent_path());  // Fails while the agent runs.
    const auto directory = held.path() / "authority";
    if (fs::exists(directory)) {
        throw std::runtime_error(
            directory.string() +
            " exists: this host belongs to a cluster. Move that directory away first");
    }
    const authority::CertificateAuthority authority{authority::certificate_in(saved),
                                                    std::move(*key)};
    const auto fresh =
        authority::found_cluster(authority,
                                 {core.node, authority::HostRole::server, 0, {options.address}},
                                 console.clock_ms());
    authority::save_credentials(directory, fresh);
    console.out << "restored: start the agent, and this host is a server of "
                << fresh.authority_name() << " at " << options.address << "\n";
    return exit_ok;
}

// Sent to the running agent.
int create(const Console& console, const std::string& http_addr) {
    const ApiClient api(http_addr);
    const auto result = api.put("/v1/roster/cluster/authority", {});
    if (const auto* failure = std::get_if<ApiFailure>(&result))
        return complain(console, "authority create", *failure);
    const InterruptNotice notice("authority create",
                                 "the agent has the certificate authority, and is restarting");
    const auto cluster = await_cluster(api, {});
    if (!cluster) {
        return complain(
            console,
            "authority create",
            {exit_late,
             "the agent has the certificate authority, but is not ready yet: see its log"});
    }
    console.out << cluster->name
                << " has a certificate authority. Within a minute, 'roster invite' works on each "
                   "of its servers\n";
    return exit_ok;
}

int replace(const Console& console, const std::string& http_addr) {
    const auto result = ApiClient(http_addr).put("/v1/roster/cluster/authority?replace", {});
    if (const auto* failure = std::get_if<ApiFailure>(&result))
        return complain(console, "authority replace", *failure);
    console.out << "The cluster gets a new certificate authority:\n" << new_authority_follows;
    print_ended_tokens(console, result);
    return exit_ok;
}

void add_order(Choice& choice,
               CLI::App* command,
               int (*order)(const Console&, const std::string&)) {
    const auto http_addr = std::make_shared<std::string>();
    add_http_addr(*command, *http_addr);
    command->callback([http_addr, order, &choice] {
        choice.command = [http_addr, order, &console = choice.console] {
            return order(console, *http_addr);
        };
    });
}

using Work = int (*)(const Console&, const AuthorityOptions&);

std::shared_ptr<AuthorityOptions>
add(CLI::App& group, Choice& choice, CLI::App* command, Work work) {
    const auto options = std::make_shared<AuthorityOptions>();
    command->add_option("FILE", options->file, "The encrypted file")->required()->type_name("");
    command
        ->add_option("--passphrase-file",
                     options->passphrase_file,
                     "Read the passphrase from this file, not from the terminal")
        ->type_name("FILE");
    add_core_directory(*command, options->where);
    const auto name = "roster " + group.get_name() + " " + command->get_name();
    command->callback([options, work, name, &choice] {
        choice.command = [options, work, name, &console = choice.console] {
            try {
                return work(console, *options);
            } catch (const std::exception& failure) {
                console.err << name << ": " << printable(failure.what()) << "\n";
                return static_cast<int>(exit_failed);
            }
        };
    });
    return options;
}

}  // namespace

void add_authority_command(CLI::App& app, Choice& choice) {
    auto* group = app.add_subcommand(
        "authority", "Create, replace, save or restore the cluster's certificate authority");
    group->require_subcommand(1);
    group->footer(authority_footer);
    add_order(choice,
              group->add_subcommand("create",
                                    "Create the authority for a cluster whose servers are listed "
                                    "in roster.toml, so that 'roster invite' works"),
              create);
    add_order(choice,
              group->add_subcommand(
                  "replace", "Replace the authority, for example because its key was stolen"),
              replace);
    add(*group,
        choice,
        group->add_subcommand("save",
                              "Save the authority's key and certificate to an encrypted file"),
        save);
    auto* back = group->add_subcommand(
        "restore",
        "Make this host a server of the saved authority's cluster; the agent must be stopped");
    const auto options = add(*group, choice, back, restore);
    back->add_option(
            "--address", options->address, "The address at which the other hosts reach this host")
        ->required()
        ->type_name("IP");
}

}  // namespace agent::cli
