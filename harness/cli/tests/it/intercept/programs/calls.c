/* Makes every kind of call that is a point, and some that are none, in the working directory `n3`.
 * The first argument is a port of 127.0.0.2 that accepts connections. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <assert.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

int main(int argc, char **argv) {
    struct iovec byte = {"x", 1};
    assert(argc == 2 && mkdir("wal", 0755) == 0);
    int wal = open("wal", O_RDONLY), log = openat(wal, "./00a1.log", O_RDWR | O_CREAT, 0644);
    assert(write(log, "x", 1) == 1 && pwrite(log, "x", 1, 0) == 1 && writev(log, &byte, 1) == 1);
    assert(pwritev(log, &byte, 1, 0) == 1 && sendfile(log, log, &(off_t){0}, 1) == 1);
    assert(fsync(log) == 0 && fdatasync(log) == 0 && fsync(wal) == 0 && fsync(open(".", 0)) == 0);
    fallocate(log, 0, 0, 4096);
    assert(ftruncate(log, 4096) == 0 && truncate("wal/00a1.log", 4096) == 0);
    assert(mmap(0, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, log, 0) != MAP_FAILED);
    assert(link("wal/00a1.log", "hard") == 0 && symlinkat("hard", wal, "../soft") == 0);
    assert(mmap(0, 4096, PROT_READ, MAP_SHARED, open("hard", O_RDONLY), 0) != MAP_FAILED);
    assert(open("hard", O_WRONLY | O_TRUNC) >= 0 && renameat(wal, "00a1.log", AT_FDCWD, "old") == 0);
    assert(unlink("old") == 0 && write(log, "x", 1) == 1 && rmdir("wal/") == 0);
    uint64_t how[3] = {O_WRONLY | O_CREAT, 0644, 0};
    assert(syscall(SYS_openat2, AT_FDCWD, "how", how, sizeof how) >= 0);
    for (int i = 0; i < 200; i++) {
        char name[] = "state.XXXXXX", first[] = "state.aXb3Qz";
        int file = i ? mkstemp(name) : open(first, O_RDWR | O_CREAT | O_EXCL, 0600);
        assert(close(file) == 0 && rename(i ? name : first, "state") == 0);
    }
    int map = open("a map", O_RDWR | O_CREAT, 0644);
    aio_context_t aio = 0;
    struct iocb put = {.aio_lio_opcode = IOCB_CMD_PWRITE, .aio_fildes = map};
    struct iocb get = {.aio_lio_opcode = IOCB_CMD_PREAD, .aio_fildes = log};
    struct iocb flush = {.aio_lio_opcode = IOCB_CMD_FDSYNC, .aio_fildes = map};
    assert(syscall(SYS_io_setup, 4, &aio) == 0);
    assert(syscall(SYS_io_submit, aio, 4, (struct iocb *[]){&get, &put, &put, &flush}) == 4);
    char *shared = mmap(0, 8192, PROT_READ | PROT_WRITE, MAP_SHARED, map, 0);
    char *private = mmap(0, 8192, PROT_READ | PROT_WRITE, MAP_PRIVATE, map, 0);
    assert(msync(shared + 4096, 1, MS_SYNC) == 0 && msync(shared, 1, MS_ASYNC) == 0);
    assert(msync(private, 8192, MS_SYNC) == 0);
    /* What this ring receives cannot be seen, since a thread of the kernel polls it. */
    syscall(SYS_io_uring_setup, 0, (unsigned[30]){[2] = 1 << 1});

    /* Outside the data directory, until it is moved there. */
    assert(write(open("../n3.log", O_WRONLY | O_CREAT, 0644), "x", 1) == 1);
    assert(rename("../n3.log", "moved") == 0);
    assert(write(-1, "x", 1) == -1 && syscall(SYS_unlinkat, AT_FDCWD, 8, 0) == -1);

    struct sockaddr_in to = {AF_INET, htons(atoi(argv[1])), {inet_addr("127.0.0.2")}};
    struct msghdr message = {&to, sizeof to, &byte, 1};
    int tcp = socket(AF_INET, SOCK_STREAM, 0), udp = socket(AF_INET, SOCK_DGRAM, 0), pair[2];
    assert(connect(tcp, (void *)&to, sizeof to) == 0);
    assert(write(tcp, "x", 1) == 1 && send(tcp, "x", 1, 0) == 1);
    assert(sendto(udp, "x", 1, 0, (void *)&to, sizeof to) == 1 && sendmsg(udp, &message, 0) == 1);
    assert(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0 && write(pair[0], "x", 1) == 1);
}
