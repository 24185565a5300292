// Makes TCP connections with one exchange each, or serves them. connections_bench.py compiles it.
//
//   exchanges serve ADDRESS PORT
//   exchanges ask ADDRESS PORT COUNT     prints the CPU time that it has used, in nanoseconds

#include <arpa/inet.h>
#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

static long long cpu_time(void) {
    struct timespec now;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return now.tv_sec * 1000000000LL + now.tv_nsec;
}

static void serve(const struct sockaddr* address, socklen_t size) {
    const int listener = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, address, size) != 0 || listen(listener, 128) != 0) err(1, "listen");
    for (;;) {
        char byte = 0;
        const int client = accept(listener, NULL, NULL);
        if (client < 0) err(1, "accept");
        if (recv(client, &byte, 1, 0) == 1) send(client, &byte, 1, MSG_NOSIGNAL);
        close(client);
    }
}

static void ask(const struct sockaddr* address, socklen_t size) {
    char byte = 0;
    const int server = socket(AF_INET, SOCK_STREAM, 0);
    if (connect(server, address, size) != 0) err(1, "connect");
    if (send(server, &byte, 1, MSG_NOSIGNAL) != 1 || recv(server, &byte, 1, 0) != 1) err(1, "ask");
    // The server closes first, so TIME_WAIT does not use up the client's ports.
    if (recv(server, &byte, 1, 0) != 0) err(1, "close");
    close(server);
}

int main(int argc, char** argv) {
    struct sockaddr_in address = {.sin_family = AF_INET};
    const int serves = argc == 4 && strcmp(argv[1], "serve") == 0;
    if ((!serves && argc != 5) || inet_pton(AF_INET, argv[2], &address.sin_addr) != 1) {
        errx(2, "see the usage at the top of exchanges.c");
    }
    address.sin_port = htons((uint16_t)strtol(argv[3], NULL, 10));
    if (serves) serve((const struct sockaddr*)&address, sizeof address);
    const long long begin = cpu_time();
    for (long left = strtol(argv[4], NULL, 10); left > 0; --left) {
        ask((const struct sockaddr*)&address, sizeof address);
    }
    printf("%lld\n", cpu_time() - begin);
}
