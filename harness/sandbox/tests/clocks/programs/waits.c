/* What a translated wait must keep: the program's deadline and registers, wake-ups, signals and
   cancellation. Prints "ok", or the check that has failed. */
#define _GNU_SOURCE
#include <errno.h>
#include <linux/futex.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/select.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#define CHECK(condition) do if (!(condition)) { perror(#condition); exit(1); } while (0)

enum { THREADS = 200, ROUNDS = 300, HOUR_MS = 3600000 };
static sem_t never, turns[2];
static atomic_int cleaned;

static struct timespec in(long ms) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    long nanos = now.tv_nsec + ms * 1000000;
    return (struct timespec){now.tv_sec + nanos / 1000000000, nanos % 1000000000};
}

static pthread_t spawn(void *(*work)(void *), void *argument) {
    pthread_t thread;
    CHECK(pthread_create(&thread, 0, work, argument) == 0);
    return thread;
}

static void *wait_until(void *argument) {
    struct timespec *until = argument;
    CHECK(sem_timedwait(&never, until) == -1 && errno == ETIMEDOUT);
    struct timespec now = in(0);
    CHECK(now.tv_sec > until->tv_sec || (now.tv_sec == until->tv_sec && now.tv_nsec >= until->tv_nsec));
    return 0;
}

static void threads_share_a_read_only_deadline(void) {
    pthread_t threads[THREADS];
    struct timespec *until = mmap(0, sizeof *until, PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    *until = in(400);
    CHECK(mprotect(until, sizeof *until, PROT_READ) == 0);
    for (int i = 0; i < THREADS; i++) threads[i] = spawn(wait_until, until);
    for (int i = 0; i < THREADS; i++) pthread_join(threads[i], 0);
}

static void *take_turns(void *argument) {
    long own = (long)argument;
    struct timespec until = in(HOUR_MS);
    for (int round = 0; round < ROUNDS; round++) {
        while (sem_timedwait(&turns[own], &until) != 0) CHECK(errno == EINTR);
        sem_post(&turns[1 - own]);
    }
    return 0;
}

static void ignore(int signal) {}
static void signal_every(long micros) { setitimer(ITIMER_REAL, &(struct itimerval){{0, micros}, {0, micros}}, 0); }

static void no_wake_up_is_lost_among_signals(void) {
    pthread_t other = spawn(take_turns, (void *)1);
    signal_every(3000);
    sem_post(&turns[0]);
    take_turns(0);
    pthread_join(other, 0);
    signal_every(0);
}

static void a_signal_leaves_the_rest_of_a_sleep(void) {
    struct timespec rest = {3600, 0};
    signal_every(130000);
    while (rest.tv_sec == 3600) CHECK(nanosleep(&rest, &rest) == -1 && errno == EINTR);
    CHECK(rest.tv_sec > 3500 && rest.tv_sec < 3600);
    signal_every(0);
}

static void select_keeps_its_sets(void) {
    int ends[2];
    fd_set readable = {0};
    struct timeval rest = {3600, 0};
    CHECK(pipe(ends) == 0);
    if (fork() == 0) _exit(usleep(200000) || write(ends[1], "", 1) != 1);
    FD_SET(ends[0], &readable);
    CHECK(select(ends[0] + 1, &readable, 0, 0, &rest) == 1 && rest.tv_sec > 3500 && rest.tv_sec < 3600);
    wait(0);
}

static void clean_up(void *unused) { cleaned = 1; }

static void *wait_for_cancellation(void *unused) {
    struct timespec until = in(HOUR_MS);
    pthread_cleanup_push(clean_up, 0);
    sem_timedwait(&never, &until);
    pthread_cleanup_pop(0);
    return 0;
}

static void a_waiting_thread_can_be_cancelled(void) {
    pthread_t thread = spawn(wait_for_cancellation, 0);
    usleep(120000);
    CHECK(pthread_cancel(thread) == 0 && pthread_join(thread, 0) == 0 && cleaned);
}

static void *wait_briefly(void *unused) {
    for (;;) {
        struct timespec until = in(0);
        sem_timedwait(&never, &until);
    }
}

static void waiting_processes_can_be_stopped_and_killed(void) {
    for (int round = 0, status; round < 20; round++) {
        pid_t child = fork();
        if (child == 0) wait_briefly((void *)spawn(wait_briefly, 0));
        usleep(5000);
        CHECK(kill(child, SIGSTOP) == 0 && waitpid(child, &status, WUNTRACED) == child && WIFSTOPPED(status));
        kill(child, SIGCONT);
        usleep(3000);
        CHECK(kill(child, SIGKILL) == 0 && waitpid(child, &status, 0) == child && status == SIGKILL);
    }
}

static void registers_stay(void) {
    int word = 0;
    struct timespec until = in(70);
    const long wanted = FUTEX_WAIT_BITSET | FUTEX_CLOCK_REALTIME;
#ifdef __x86_64__
    register long result __asm__("rax") = SYS_futex, first __asm__("rdi") = (long)&word;
    register long operation __asm__("rsi") = wanted, value __asm__("rdx") = 0;
    register long timeout __asm__("r10") = (long)&until, bits __asm__("r9") = -1, other __asm__("r8") = 7;
#define CALL "syscall"
#define CLOBBERED "rcx", "r11", "memory"
#else
    register long result __asm__("x0") = (long)&word, first __asm__("x8") = SYS_futex;
    register long operation __asm__("x1") = wanted, value __asm__("x2") = 0;
    register long timeout __asm__("x3") = (long)&until, bits __asm__("x5") = -1, other __asm__("x17") = 7;
#define CALL "svc #0"
#define CLOBBERED "memory"
#endif
    __asm__ volatile(CALL : "+r"(result), "+r"(first), "+r"(operation), "+r"(value), "+r"(timeout), "+r"(bits),
                     "+r"(other) : : CLOBBERED);
    CHECK(result == -ETIMEDOUT && operation == wanted && timeout == (long)&until && bits == -1 && other == 7);
}

static void a_program_can_start_another_while_a_thread_waits(void) {
    int status;
    pid_t child = fork();
    if (child == 0) {
        spawn(wait_for_cancellation, 0);
        usleep(50000);
        execlp("true", "true", (char *)0);
    }
    CHECK(waitpid(child, &status, 0) == child && status == 0);
}

int main(void) {
    sigaction(SIGALRM, &(struct sigaction){.sa_handler = ignore}, 0);
    sem_init(&never, 0, 0);
    sem_init(&turns[0], 0, 0);
    sem_init(&turns[1], 0, 0);
    registers_stay();
    threads_share_a_read_only_deadline();
    no_wake_up_is_lost_among_signals();
    a_signal_leaves_the_rest_of_a_sleep();
    select_keeps_its_sets();
    a_waiting_thread_can_be_cancelled();
    waiting_processes_can_be_stopped_and_killed();
    a_program_can_start_another_while_a_thread_waits();
    puts("ok");
    return 0;
}
