#include "agent/base/model/packer.hpp"

namespace agent {

template class Packed<Check>;
template class Packed<CheckDefinition>;
template class Packed<std::vector<std::string>>;

}  // namespace agent
