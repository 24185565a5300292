#pragma once
// Gives services and checks in Consul's spelling the keys and the shape that they have in TOML.
//
// Fed by:  file.cpp, with what json_text and hcl_text have read.
// Thread:  any; a pure function.
// Holds:   unknown keys and wrong types are kept, so that read_services() reports them.
// Source:  Consul's definitions: "service", "services", "check" and "checks", snake_case or as in its
//          API. A file may also hold one service without "service" around it, as the API takes it.

#include "agent/base/config/config_error.hpp"
#include "agent/base/config/written_value.hpp"

#include <string>
#include <vector>

namespace agent::config {

struct TranslatedServices {
    WrittenValue root;                  // has members
    std::vector<ConfigError> warnings;  // keys of Consul that have no effect here
};

TranslatedServices translate_services(const WrittenValue& root, const std::string& file);

}  // namespace agent::config
