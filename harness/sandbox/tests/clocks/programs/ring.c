/* ring epoll|timeout|write: submits one such operation to io_uring. Exits with 77 if there is none. */
#include <assert.h>
#include <linux/io_uring.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

int main(int count, char **args) {
    struct io_uring_params ring = {0};
    struct __kernel_timespec span = {0, 1000};
    int file = syscall(SYS_io_uring_setup, 1, &ring);
    if (file < 0) return 77;
    char *queue = mmap(0, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, file, IORING_OFF_SQ_RING);
    struct io_uring_sqe *entry = mmap(0, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, file, IORING_OFF_SQES);
    if (!strcmp(args[1], "timeout"))
        *entry = (struct io_uring_sqe){.opcode = IORING_OP_TIMEOUT, .addr = (long)&span, .len = 1};
    else if (!strcmp(args[1], "write"))
        *entry = (struct io_uring_sqe){.opcode = IORING_OP_WRITE, .fd = 2, .addr = (long)"", .off = -1};
    else
        *entry = (struct io_uring_sqe){.opcode = IORING_OP_EPOLL_CTL, .fd = epoll_create1(0), .len = EPOLL_CTL_DEL};
    *(unsigned *)(queue + ring.sq_off.tail) = 1;
    assert(syscall(SYS_io_uring_enter, file, 1, 1, IORING_ENTER_GETEVENTS, 0, 0) == 1);
    return 0;
}
