/* Writes to `log` three times, while another thread writes to `other` and sends signals to the
 * first one. The results of the writes to `log`, `ok` or the error number, go to `../results`
 * through a mapping, which needs no system call. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

static pthread_t writer;

static void ignore(int signal) {}

static void *disturb(void *unused) {
    int other = open("other", O_WRONLY | O_CREAT | O_APPEND, 0644);
    while (write(other, "x", 1) == 1) {
        pthread_kill(writer, SIGURG);
        usleep(1000);
    }
    return 0;
}

int main(void) {
    int file = open("../results", O_RDWR | O_CREAT | O_TRUNC, 0644);
    int log = open("log", O_WRONLY | O_CREAT | O_APPEND, 0644);
    if (ftruncate(file, 64)) return 1;
    char *results = mmap(0, 64, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    sigaction(SIGURG, &(struct sigaction){.sa_handler = ignore, .sa_flags = SA_RESTART}, 0);
    pthread_t thread;
    writer = pthread_self();
    for (int i = 0; i < 3; i++) {
        if (i == 1) pthread_create(&thread, 0, disturb, 0);
        results += write(log, "x", 1) == 1 ? sprintf(results, "ok ") : sprintf(results, "%d ", errno);
    }
    for (;;) pause();
}
