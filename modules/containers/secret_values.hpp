#pragma once
// Guesses whether a container's variable holds a secret.
//
// Fed by:  container, with the SERVICE_ variables that registrator would publish as metadata.
// Thread:  any; a pure function.
// Holds:   in doubt it says yes: a label `roster.meta.KEY` publishes any value.

#include <string_view>

namespace agent::containers {

bool may_be_secret(std::string_view key, std::string_view value);

}  // namespace agent::containers
