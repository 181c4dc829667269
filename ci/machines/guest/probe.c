/* Records what a program observes of its clocks, its waits and its connections, one line each.

       probe once MILLISECONDS        makes each kind of wait once, all at the same time
       probe all MILLISECONDS         the same with further waits, which only follow skipped time
       probe signals CANCELLATIONS    sends signals to each kind of wait, and then cancels waits
       probe serve IP                 echoes what it receives on port 7000
       probe clocks IP MILLISECONDS   also repeats all waits and signals, and reads the clocks
       probe connect IP PEER          also keeps connections to PEER, and reports how they end
*/
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <mqueue.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/select.h>
#include <sys/sem.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define COUNT(array) (sizeof(array) / sizeof(*(array)))
#define CHECK(condition) do if (!(condition)) { perror(#condition); exit(1); } while (0)

#include "signals.h"

enum { PORT = 7000, WATCH_MS = 12000, WALL = CLOCK_REALTIME, MONOTONIC = CLOCK_MONOTONIC };

static int length_ms, repeats;
static const char *peer;
/* Held by the main thread, and never readable. */
static pthread_mutex_t held, held_with_priority;
static int silent[2];

static double millis(struct timespec time) { return time.tv_sec * 1e3 + time.tv_nsec / 1e6; }

static double reading(clockid_t clock) {
    struct timespec time;
    CHECK(clock_gettime(clock, &time) == 0);
    return millis(time);
}

static double by_system_call(clockid_t clock) {
    struct timespec time;
    CHECK(syscall(SYS_clock_gettime, clock, &time) == 0);
    return millis(time);
}

/* Neither danso nor adjtimex(2) changes it. */
static double true_time(void) { return by_system_call(CLOCK_MONOTONIC_RAW); }

static struct timespec after(struct timespec time) {
    long nanos = time.tv_nsec + length_ms * 1000000L;
    return (struct timespec){time.tv_sec + nanos / 1000000000, nanos % 1000000000};
}

static struct timespec length(void) { return after((struct timespec){0, 0}); }
static struct timeval length_in_micros(void) { return (struct timeval){length_ms / 1000, length_ms % 1000 * 1000}; }

static struct timespec deadline(clockid_t clock) {
    struct timespec now;
    CHECK(clock_gettime(clock, &now) == 0);
    return after(now);
}

static void on_condition(clockid_t clock) {
    pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    pthread_condattr_t attributes;
    pthread_cond_t condition;
    struct timespec until = deadline(clock);
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, clock);
    pthread_cond_init(&condition, &attributes);
    pthread_mutex_lock(&mutex);
    CHECK(pthread_cond_timedwait(&condition, &mutex, &until) == ETIMEDOUT);
}

static void on_semaphore(clockid_t clock) {
    sem_t semaphore;
    struct timespec until = deadline(clock);
    sem_init(&semaphore, 0, 0);
    CHECK(sem_timedwait(&semaphore, &until) == -1 && errno == ETIMEDOUT);
}

static void on_mutex(clockid_t clock) {
    struct timespec until = deadline(clock);
    CHECK(pthread_mutex_timedlock(&held, &until) == ETIMEDOUT);
}

static void on_priority_mutex(clockid_t clock) {
    struct timespec until = deadline(clock);
    CHECK(pthread_mutex_timedlock(&held_with_priority, &until) == ETIMEDOUT);
}

static void on_queue(clockid_t clock) {
    char name[64], byte;
    struct timespec until = deadline(clock);
    snprintf(name, sizeof name, "/danso-probe-%d-%f", getpid(), true_time());
    mqd_t queue = mq_open(name, O_CREAT | O_RDONLY, 0600, &(struct mq_attr){.mq_maxmsg = 1, .mq_msgsize = 1});
    CHECK(queue != -1 && mq_unlink(name) == 0);
    CHECK(mq_timedreceive(queue, &byte, 1, 0, &until) == -1 && errno == ETIMEDOUT);
    mq_close(queue);
}

static void sleep_until(clockid_t clock) {
    struct timespec until = deadline(clock);
    CHECK(clock_nanosleep(clock, TIMER_ABSTIME, &until, 0) == 0);
}

static void on_timerfd(clockid_t clock, int flags, struct timespec value) {
    long expiries;
    int timer = timerfd_create(clock, 0);
    CHECK(timerfd_settime(timer, flags, &(struct itimerspec){.it_value = value}, 0) == 0);
    CHECK(read(timer, &expiries, sizeof expiries) > 0);
    close(timer);
}

static void timerfd_until(clockid_t clock) { on_timerfd(clock, TFD_TIMER_ABSTIME, deadline(clock)); }
static void timerfd_for(clockid_t clock) { on_timerfd(clock, 0, length()); }

static sigset_t only(int signal) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, signal);
    return set;
}

static void on_posix_timer(clockid_t clock) {
    timer_t timer;
    sigset_t set = only(SIGALRM);
    CHECK(timer_create(clock, 0, &timer) == 0);
    CHECK(timer_settime(timer, TIMER_ABSTIME, &(struct itimerspec){.it_value = deadline(clock)}, 0) == 0);
    CHECK(sigwaitinfo(&set, 0) == SIGALRM);
    timer_delete(timer);
}

static void on_signal(clockid_t clock) {
    sigset_t set = only(SIGUSR1);
    struct timespec span = length();
    CHECK(sigtimedwait(&set, 0, &span) == -1 && errno == EAGAIN);
}

static void sleep_for(clockid_t clock) { CHECK(nanosleep((struct timespec[]){length()}, 0) == 0); }
static void on_poll(clockid_t clock) { CHECK(poll(&(struct pollfd){silent[0], POLLIN}, 1, length_ms) == 0); }

static void on_select(clockid_t clock) {
    struct timeval span = length_in_micros();
    CHECK(select(0, 0, 0, 0, &span) == 0);
}

static void on_epoll(clockid_t clock) {
    struct epoll_event event;
    int set = epoll_create1(0);
    CHECK(epoll_wait(set, &event, 1, length_ms) == 0);
    close(set);
}

static void on_socket(clockid_t clock) {
    int ends[2];
    struct timeval span = length_in_micros();
    CHECK(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
    CHECK(setsockopt(ends[0], SOL_SOCKET, SO_RCVTIMEO, &span, sizeof span) == 0);
    CHECK(read(ends[0], &(char){0}, 1) == -1 && errno == EAGAIN);
}

static void on_system_v_semaphore(clockid_t clock) {
    int set = semget(IPC_PRIVATE, 1, 0600);
    struct timespec span = length();
    CHECK(semtimedop(set, &(struct sembuf){0, -1}, 1, &span) == -1 && errno == EAGAIN);
    semctl(set, 0, IPC_RMID);
}

static void on_periodic_timerfd(clockid_t clock) {
    long expiries, quarter = length_ms / 4;
    struct timespec period = {quarter / 1000, quarter % 1000 * 1000000};
    int timer = timerfd_create(clock, 0);
    CHECK(timerfd_settime(timer, 0, &(struct itimerspec){period, period}, 0) == 0);
    for (long sum = 0; sum < 4; sum += expiries) CHECK(read(timer, &expiries, sizeof expiries) > 0);
    close(timer);
}

/* A process has only one such timer. Halfway, it reads the rest. */
static void on_alarm(clockid_t clock) {
    int status;
    pid_t child = fork();
    if (child == 0) {
        sigset_t set = only(SIGALRM);
        struct itimerval rest;
        CHECK(setitimer(ITIMER_REAL, &(struct itimerval){.it_value = length_in_micros()}, 0) == 0);
        poll(0, 0, length_ms / 2);
        CHECK(getitimer(ITIMER_REAL, &rest) == 0 && rest.it_value.tv_sec <= length_ms / 2000);
        _exit(sigwaitinfo(&set, 0) != SIGALRM);
    }
    CHECK(waitpid(child, &status, 0) == child && status == 0);
}

static void ignore(int signal) {}

static void *interrupt_halfway(void *thread) {
    poll(0, 0, length_ms / 2);
    pthread_kill(*(pthread_t *)thread, SIGUSR2);
    return 0;
}

static void resume_sleep(clockid_t clock) {
    struct timespec rest = length();
    pthread_t own = pthread_self(), other;
    sigaction(SIGUSR2, &(struct sigaction){.sa_handler = ignore}, 0);
    CHECK(pthread_create(&other, 0, interrupt_halfway, &own) == 0);
    while (nanosleep(&rest, &rest) != 0) CHECK(errno == EINTR);
    pthread_join(other, 0);
}

static const struct wait {
    const char *name;
    void (*perform)(clockid_t);
    clockid_t clock;
} WAITS[] = {
    {"condition", on_condition, WALL},
    {"condition-monotonic", on_condition, MONOTONIC},
    {"semaphore", on_semaphore, WALL},
    {"mutex", on_mutex, WALL},
    {"priority-mutex", on_priority_mutex, WALL},
    {"message-queue", on_queue, WALL},
    {"sleep-until", sleep_until, WALL},
    {"sleep-until-monotonic", sleep_until, MONOTONIC},
    {"sleep", sleep_for, MONOTONIC},
    {"timerfd", timerfd_until, WALL},
    {"timerfd-monotonic", timerfd_until, MONOTONIC},
    {"timerfd-relative", timerfd_for, MONOTONIC},
    {"posix-timer", on_posix_timer, WALL},
    {"signal", on_signal, MONOTONIC},
    {"poll", on_poll, MONOTONIC},
    {"select", on_select, MONOTONIC},
    {"epoll", on_epoll, MONOTONIC},
    {"socket", on_socket, MONOTONIC},
    {"system-v-semaphore", on_system_v_semaphore, MONOTONIC},
    {"periodic-timerfd", on_periodic_timerfd, MONOTONIC},
    {"alarm", on_alarm, MONOTONIC},
    {"resumed-sleep", resume_sleep, MONOTONIC},
};
/* Those at the end, which only `probe all` makes. */
enum { FURTHER_WAITS = 5 };

/* Prints its length on its own clock, and its true beginning and end. */
static void *measure(void *argument) {
    const struct wait *wait = argument;
    do {
        double began = true_time(), own = reading(wait->clock);
        wait->perform(wait->clock);
        printf("wait %s %.1f %.1f %.1f\n", wait->name, reading(wait->clock) - own, began, true_time());
    } while (repeats);
    return 0;
}

/* Prints the true time, and how far each source of time is ahead of it. */
static void *read_clocks(void *unused) {
    struct stat status;
    for (int file = fileno(tmpfile());; usleep(50000)) {
        double now = true_time();
        CHECK(futimens(file, 0) == 0 && fstat(file, &status) == 0);
        double wall = reading(WALL), monotonic = reading(MONOTONIC), direct = by_system_call(WALL);
        if (true_time() - now < 5)
            printf("clocks %.1f wall %.1f monotonic %.1f system-call %.1f file-time %.1f\n", now, wall - now,
                   monotonic - now, direct - now, millis(status.st_mtim) - now);
    }
}

static const struct connection {
    const char *name;
    /* When it sends, if ever; the number of its keepalives, one a second; TCP_USER_TIMEOUT. */
    int send_ms, keepalives, timeout_ms;
} CONNECTIONS[] = {
    {"idle"},
    {"keepalive", .keepalives = 9},
    {"impatient-keepalive", .keepalives = 1},
    {"sends-during", .send_ms = 3500},
    {"sends-during-with-timeout", .send_ms = 3500, .timeout_ms = 500},
    {"sends-after", .send_ms = 9000},
};

static struct sockaddr_in address(const char *ip) {
    return (struct sockaddr_in){AF_INET, htons(PORT), {inet_addr(ip)}};
}

static void set(int socket, int level, int option, int value) {
    CHECK(setsockopt(socket, level, option, &value, sizeof value) == 0);
}

static void *watch(void *argument) {
    const struct connection *how = argument;
    const char *end = 0;
    char byte = '\n';
    struct sockaddr_in to = address(peer);
    int stream = socket(AF_INET, SOCK_STREAM, 0), must_send = how->send_ms;
    CHECK(connect(stream, (struct sockaddr *)&to, sizeof to) == 0);
    set(stream, IPPROTO_TCP, TCP_USER_TIMEOUT, how->timeout_ms);
    if (how->keepalives) {
        set(stream, IPPROTO_TCP, TCP_KEEPIDLE, 1);
        set(stream, IPPROTO_TCP, TCP_KEEPINTVL, 1);
        set(stream, IPPROTO_TCP, TCP_KEEPCNT, how->keepalives);
        set(stream, SOL_SOCKET, SO_KEEPALIVE, 1);
    }
    for (double began = true_time(); !end && true_time() - began < WATCH_MS; usleep(20000)) {
        ssize_t count = recv(stream, &byte, 1, MSG_DONTWAIT);
        if (count >= 0) end = count ? "reply" : "fin";
        else if (errno != EAGAIN) end = errno == ECONNRESET ? "reset" : "timeout";
        else if (must_send && true_time() - began > how->send_ms) must_send = send(stream, &byte, 1, 0) != 1;
    }
    printf("connection %s %s\n", how->name, end ? end : "open");
    return 0;
}

static void *echo(void *argument) {
    char bytes[64];
    int stream = (long)argument;
    for (ssize_t count; (count = read(stream, bytes, sizeof bytes)) > 0;) send(stream, bytes, count, MSG_NOSIGNAL);
    close(stream);
    return 0;
}

static pthread_t spawn(void *(*work)(void *), const void *argument) {
    pthread_t thread;
    CHECK(pthread_create(&thread, 0, work, (void *)argument) == 0);
    return thread;
}

static void start_waits(const char *milliseconds, size_t count) {
    pthread_t threads[COUNT(WAITS)];
    pthread_mutexattr_t attributes;
    sigset_t alarm = only(SIGALRM);
    length_ms = atoi(milliseconds);
    CHECK(pipe(silent) == 0 && pthread_sigmask(SIG_BLOCK, &alarm, 0) == 0);
    pthread_mutexattr_init(&attributes);
    pthread_mutexattr_setprotocol(&attributes, PTHREAD_PRIO_INHERIT);
    pthread_mutex_init(&held_with_priority, &attributes);
    pthread_mutex_lock(&held_with_priority);
    pthread_mutex_lock(&held);
    for (size_t i = 0; i < count; i++) threads[i] = spawn(measure, &WAITS[i]);
    for (size_t i = 0; i < count && !repeats; i++) pthread_join(threads[i], 0);
}

int main(int count, char **args) {
    CHECK(count >= 3);
    setlinebuf(stdout);
    if (!strcmp(args[1], "once") || !strcmp(args[1], "all")) {
        start_waits(args[2], COUNT(WAITS) - (strcmp(args[1], "all") ? FURTHER_WAITS : 0));
        return 0;
    }
    if (!strcmp(args[1], "signals")) {
        react_to_all();
        cancel_waits(atoi(args[2]));
        return 0;
    }
    if (!strcmp(args[1], "clocks")) {
        if (fork() == 0) {
            prctl(PR_SET_PDEATHSIG, SIGKILL);
            for (;;) react_to_all();
        }
        repeats = 1;
        start_waits(args[3], COUNT(WAITS) - FURTHER_WAITS);
        spawn(read_clocks, 0);
    } else if (!strcmp(args[1], "connect")) {
        peer = args[3];
        for (size_t i = 0; i < COUNT(CONNECTIONS); i++) spawn(watch, &CONNECTIONS[i]);
    }
    struct sockaddr_in own = address(args[2]);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    set(listener, SOL_SOCKET, SO_REUSEADDR, 1);
    CHECK(bind(listener, (struct sockaddr *)&own, sizeof own) == 0 && listen(listener, 64) == 0);
    puts("listening");
    for (;;) pthread_detach(spawn(echo, (void *)(long)accept(listener, 0, 0)));
}
