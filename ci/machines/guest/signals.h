/* How timed waits react to signals. Each line has a call, a signal, whether the call ended, and what the handler saw. */
#include <sys/mman.h>
#include <sys/wait.h>
#include <ucontext.h>

enum { HOUR = 3600 };
/* musl lacks the headers of the kernel. */
enum { FUTEX_WAIT = 0, FUTEX_LOCK_PI = 6, FUTEX_WAIT_BITSET = 9, FUTEX_CLOCK_REALTIME = 256 };

/* Makes a system call unless *flag is set, as glibc does at a cancellation point. */
long flagged_call(const volatile int *flag, const long *number_and_args);
extern const char flagged_begin[], flagged_instruction[], flagged_end[];
/* On aarch64, the address of a local label would be that of its section. */
__asm__(".globl flagged_call, flagged_begin, flagged_instruction, flagged_end");
#ifdef __x86_64__
#define PC(context) ((context)->uc_mcontext.gregs[REG_RIP])
__asm__(".text; flagged_call: mov %rdi, %rcx; mov %rsi, %r11\n"
        "flagged_begin: mov $-4, %rax; cmpl $0, (%rcx); jne flagged_end\n"
        "mov (%r11), %rax; mov 8(%r11), %rdi; mov 16(%r11), %rsi; mov 24(%r11), %rdx\n"
        "mov 32(%r11), %r10; mov 40(%r11), %r8; mov 48(%r11), %r9\n"
        "flagged_instruction: syscall\nflagged_end: ret");
#else
#define PC(context) ((context)->uc_mcontext.pc)
__asm__(".text; .balign 4; flagged_call: mov x9, x0; mov x10, x1\n"
        "flagged_begin: mov x0, #-4; ldr w11, [x9]; cbnz w11, flagged_end\n"
        "ldp x8, x0, [x10]; ldp x1, x2, [x10, #16]; ldp x3, x4, [x10, #32]; ldr x5, [x10, #48]\n"
        "flagged_instruction: svc #0\nflagged_end: ret");
#endif

static const char *const CALLS[] = {"futex", "futex-until", "futex-priority", "message-queue", "sleep", "sleep-until",
                                    "ppoll", "ppoll-with-mask", "pselect", "epoll", "sigtimedwait"};

static const struct reaction {
    const char *name;
    int signal, has_handler, flags;
} REACTIONS[] = {
    {"handler", SIGUSR1, 1},
    {"restarting-handler", SIGUSR1, 1, SA_RESTART},
    {"real-time-handler", 40, 1, SA_RESTART},
    {"ignored", SIGWINCH},
    {"pause", SIGSTOP},
};

/* Shared with the process that waits. */
static volatile struct outcome {
    long result, pc, has_rest;
} *outcome;

static void note_pc(int signal, siginfo_t *info, void *context) { outcome->pc = PC((ucontext_t *)context); }

/* Waits for an hour. *rest is where the call may leave the rest of that time. */
static long wait_in(size_t call, const volatile int *flag, struct timespec *rest) {
    static int word, owner;
    struct timespec span = {HOUR}, until;
    struct epoll_event event;
    sigset_t none, other;
    char name[64], byte;
    long file = -1;
    sigemptyset(&none);
    sigemptyset(&other);
    sigaddset(&other, SIGUSR2);
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += HOUR;
    *rest = span;
    owner = getppid();
    if (!strcmp(CALLS[call], "epoll")) file = epoll_create1(0);
    if (!strcmp(CALLS[call], "message-queue")) {
        snprintf(name, sizeof name, "/danso-signals-%d-%ld", getpid(), until.tv_nsec);
        file = mq_open(name, O_CREAT | O_RDONLY, 0600, &(struct mq_attr){.mq_maxmsg = 1, .mq_msgsize = 1});
        CHECK(file != -1 && mq_unlink(name) == 0);
    }
    const long calls[COUNT(CALLS)][7] = {
        {SYS_futex, (long)&word, FUTEX_WAIT, 0, (long)&span},
        {SYS_futex, (long)&word, FUTEX_WAIT_BITSET | FUTEX_CLOCK_REALTIME, 0, (long)&until, 0, -1},
        {SYS_futex, (long)&owner, FUTEX_LOCK_PI, 0, (long)&until},
        {SYS_mq_timedreceive, file, (long)&byte, 1, 0, (long)&until},
        {SYS_nanosleep, (long)&span, (long)rest},
        {SYS_clock_nanosleep, CLOCK_REALTIME, TIMER_ABSTIME, (long)&until, (long)rest},
        {SYS_ppoll, 0, 0, (long)rest},
        {SYS_ppoll, 0, 0, (long)rest, (long)&none, 8},
        {SYS_pselect6, 0, 0, 0, 0, (long)rest},
        {SYS_epoll_pwait, file, (long)&event, 1, HOUR * 1000},
        {SYS_rt_sigtimedwait, (long)&other, 0, (long)&span, 8},
    };
    long result = flagged_call(flag, calls[call]);
    if (file != -1) close(file);
    return result;
}

static int file_has(pid_t process, const char *name, const char *text) {
    char path[64], content[4096] = "";
    snprintf(path, sizeof path, "/proc/%d/%s", process, name);
    int file = open(path, O_RDONLY);
    CHECK(file != -1 && read(file, content, sizeof content - 1) >= 0 && close(file) == 0);
    return strstr(content, text) != 0;
}

/* Returns when a process has ended, or is asleep in the kernel's own wait without a pending signal. */
static void await_sleep(pid_t process) {
    for (int seen = 0; seen < 3 && !file_has(process, "status", "State:\tZ"); usleep(500)) {
        int is_asleep = file_has(process, "status", "ShdPnd:\t0000000000000000") &&
                        file_has(process, "status", "State:\tS") && !file_has(process, "wchan", "seccomp");
        seen = is_asleep ? seen + 1 : 0;
    }
}

static void react(size_t call, const struct reaction *how) {
    *outcome = (struct outcome){0};
    pid_t child = fork();
    if (child == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        struct timespec rest;
        sigset_t blocked;
        sigemptyset(&blocked);
        if (!strcmp(CALLS[call], "ppoll-with-mask")) sigaddset(&blocked, how->signal);
        sigprocmask(SIG_SETMASK, &blocked, 0);
        if (how->has_handler)
            sigaction(how->signal, &(struct sigaction){.sa_sigaction = note_pc, .sa_flags = SA_SIGINFO | how->flags}, 0);
        outcome->result = wait_in(call, &(int){0}, &rest);
        outcome->has_rest = rest.tv_sec > HOUR - 600 && rest.tv_sec < HOUR;
        _exit(0);
    }
    await_sleep(child);
    kill(child, how->signal);
    if (how->signal == SIGSTOP) {
        CHECK(waitpid(child, 0, WUNTRACED) == child);
        kill(child, SIGCONT);
    }
    await_sleep(child);
    kill(child, SIGKILL);
    waitpid(child, 0, 0);
    const char *pc = (const char *)outcome->pc;
    printf("signal %s/%s %s,%s,%s\n", CALLS[call], how->name,
           outcome->result == -EINTR ? "EINTR" : outcome->result ? "error" : "continues",
           !pc ? "no-handler" : pc == flagged_end ? "after-call" : pc == flagged_instruction ? "at-call" : "elsewhere",
           outcome->has_rest ? "rest" : "no-rest");
}

static void react_to_all(void) {
    outcome = mmap(0, sizeof *outcome, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    for (size_t call = 0; call < COUNT(CALLS); call++)
        for (size_t i = 0; i < COUNT(REACTIONS); i++) react(call, &REACTIONS[i]);
}

static volatile int is_cancelled;

/* As glibc does since 2.41: a thread that has passed its check of the flag must see EINTR, or the handler diverts it. */
static void cancel(int signal, siginfo_t *info, void *context) {
    const char *pc = (const char *)PC((ucontext_t *)context);
    is_cancelled = 1;
    if (pc >= flagged_begin && pc < flagged_end) PC((ucontext_t *)context) = (long)flagged_end;
}

static void *wait_until_cancelled(void *call) {
    struct timespec rest;
    while (!is_cancelled) wait_in((size_t)call, &is_cancelled, &rest);
    return 0;
}

/* Cancels waits at random moments. One that is lost lasts an hour. */
static void cancel_waits(int count) {
    sigaction(SIGUSR1, &(struct sigaction){.sa_sigaction = cancel, .sa_flags = SA_SIGINFO | SA_RESTART}, 0);
    for (int round = 0; round < count; round++) {
        pthread_t thread;
        is_cancelled = 0;
        CHECK(pthread_create(&thread, 0, wait_until_cancelled, (void *)(round % COUNT(CALLS))) == 0);
        usleep(random() % 300);
        pthread_kill(thread, SIGUSR1);
        for (int waited = 0; pthread_tryjoin_np(thread, 0) != 0; usleep(100)) CHECK(++waited < 300000);
    }
    printf("cancelled %d\n", count);
}
