#pragma once
// The base of the interfaces of an Environment: they are used by reference, and never copied.

namespace agent::host {

class Interface {
public:
    Interface() = default;
    virtual ~Interface() = default;
    Interface(const Interface&) = delete;
    Interface& operator=(const Interface&) = delete;
};

}  // namespace agent::host
