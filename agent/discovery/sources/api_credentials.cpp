// Tested by: tests/system/kubernetes_test.py
#include "agent/discovery/sources/api_credentials.hpp"

#include "agent/base/config/config_error.hpp"
#include "agent/base/config/file.hpp"
#include "agent/base/config/texts.hpp"
#include "agent/base/net/tls_client.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/fallible.hpp"
#include "coord/base/parsed.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/ssl/context.hpp>

#include <cstddef>
#include <filesystem>
#include <memory>
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace agent::sources {
namespace {

coord::Fallible set_tls(const GivenCredentials& given, ApiCredentials& to) {
    namespace ssl = boost::asio::ssl;
    using boost::asio::buffer;
    const bool has_authority = !given.authority.text.empty();
    auto tls = net::client_tls(!has_authority);
    // Otherwise OpenSSL asks the terminal for the password of a key.
    tls.set_password_callback([](std::size_t, auto) { return std::string(); });
    boost::system::error_code error;
    if (has_authority) tls.add_certificate_authority(buffer(given.authority.text), error);
    if (error) return coord::failure("the certificate authority is not a certificate in PEM");
    if (!given.certificate.text.empty() || !given.key.text.empty()) {
        tls.use_certificate_chain(buffer(given.certificate.text), error);
        if (error) return coord::failure("the client certificate is not a certificate in PEM");
        tls.use_private_key(buffer(given.key.text), ssl::context::pem, error);
        if (error)
            return coord::failure(
                "the client key does not match the certificate, or has a password");
    }
    to.tls = std::make_shared<ssl::context>(std::move(tls));
    return {};
}

}  // namespace

coord::Parsed<std::string> read_whole(const std::filesystem::path& file) {
    auto read = config::read_text(file);
    if (auto* found = std::get_if<config::ConfigText>(&read)) return {std::move(found->text), {}};
    return {{}, config::format(std::get<std::vector<config::ConfigError>>(read).front())};
}

coord::Parsed<ApiCredentials> read_credentials(GivenCredentials given, const std::string& place) {
    for (auto* each : {&given.authority, &given.certificate, &given.key, &given.token}) {
        if (each->file.empty()) continue;
        auto text = read_whole(each->file);
        if (!text.value) return {{}, text.error};
        each->text = std::move(*text.value);
    }
    ApiCredentials read{.token = given.token.text};
    auto& token = read.token;
    token.erase(token.find_last_not_of(" \t\r\n") + 1);
    if (coord::printable(token) != token) return {{}, place + ": the token must be one line"};
    const auto tls = given.uses_tls ? set_tls(given, read) : coord::Fallible();
    if (tls.failed()) return {{}, place + ": " + tls.why()};
    return {std::move(read), {}};
}

}  // namespace agent::sources
