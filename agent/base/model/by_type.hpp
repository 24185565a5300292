#pragma once
// At most one value of each type. It holds what only a module knows the type of.
//
// Thread:  any; a value.

#include <any>
#include <map>
#include <typeindex>

namespace agent {

class ByType {
public:
    // Adds a default value if there is none.
    template <class T>
    T& edit() {
        return std::any_cast<T&>(values_.try_emplace(typeid(T), T()).first->second);
    }
    // Returns a default value if there is none.
    template <class T>
    [[nodiscard]] const T& get() const {
        static const T none{};
        const auto found = values_.find(typeid(T));
        return found == values_.end() ? none : std::any_cast<const T&>(found->second);
    }

private:
    std::map<std::type_index, std::any> values_;
};

}  // namespace agent
