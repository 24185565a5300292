// Preloaded into an agent, this gives it a bug: it aborts or hangs when it copies a text that begins with a marked word. A record
// spells the word with a JSON escape or in capitals, so the bug strikes only in the code that decodes the record or folds its name.

#include <stdlib.h>
#include <unistd.h>

static int begins_with(const volatile char* text, size_t size, const char* word) {
    for (size_t i = 0; word[i] != '\0'; ++i)
        if (i == size || text[i] != word[i]) return 0;
    return 1;
}

void* memmove(void* to, const void* from, size_t size);

void* memcpy(void* to, const void* from, size_t size) {
    if (begins_with(from, size, "this-record-aborts")) abort();
    while (begins_with(from, size, "this-record-hangs")) pause();
    return memmove(to, from, size);
}
