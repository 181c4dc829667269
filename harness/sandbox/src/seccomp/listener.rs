//! [`Listener`]: receives the calls that a filter has stopped, and answers them.

use std::io;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::unistd::Pid;

/// `SECCOMP_USER_NOTIF_FLAG_CONTINUE`.
const FLAG_CONTINUE: u32 = 1;
/// `SECCOMP_USER_NOTIF_FD_SYNC_WAKE_UP`.
const SYNC_WAKE_UP: u64 = 1;
const SHORTEST_SLICE_NS: u64 = 100_000;
const READ: u32 = 2;
const WRITE: u32 = 1;
const NOTIF_RECV: libc::Ioctl = request(READ | WRITE, 0, size_of::<Notification>());
const NOTIF_SEND: libc::Ioctl = request(READ | WRITE, 1, size_of::<Response>());
const NOTIF_ID_VALID: libc::Ioctl = request(WRITE, 2, size_of::<u64>());
const NOTIF_SET_FLAGS: libc::Ioctl = request(WRITE, 4, size_of::<u64>());

/// `_IOC(direction, '!', number, size)`.
const fn request(direction: u32, number: u32, size: usize) -> libc::Ioctl {
    (direction << 30 | (size as u32) << 16 | (b'!' as u32) << 8 | number) as libc::Ioctl
}

/// A stopped call: `struct seccomp_notif`.
#[repr(C)]
#[derive(Debug, Default)]
pub(crate) struct Notification {
    pub(crate) id: u64,
    pid: u32,
    flags: u32,
    number: i32,
    arch: u32,
    /// The address after the instruction of the call.
    pub(crate) instruction: u64,
    pub(crate) args: [u64; 6],
}

impl Notification {
    /// The calling thread.
    pub(crate) fn thread(&self) -> Pid {
        Pid::from_raw(self.pid.cast_signed())
    }

    /// The number of the system call.
    pub(crate) fn number(&self) -> libc::c_long {
        self.number.into()
    }
}

/// `struct seccomp_notif_resp`.
#[repr(C)]
struct Response {
    id: u64,
    value: i64,
    error: i32,
    flags: u32,
}

/// See the [module](self). When its last copy is closed, all stopped and all later calls fail with
/// ENOSYS.
#[derive(Debug)]
pub(crate) struct Listener(OwnedFd);

impl AsFd for Listener {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

impl Listener {
    pub(crate) fn new(fd: OwnedFd) -> Listener {
        Listener(fd)
    }

    /// Shortens the wait of stopped calls. To be called by the thread that answers them, which
    /// starts no further processes. Older kernels ignore either request.
    pub(crate) fn lower_latency(&self) {
        // Caller and listener wake each other on the same processor. Since Linux 6.6.
        // SAFETY: this request takes its argument by value.
        unsafe { libc::ioctl(self.0.as_raw_fd(), NOTIF_SET_FLAGS, SYNC_WAKE_UP) };
        // A thread with a short time slice runs sooner after it wakes, but gets no larger share. On
        // a busy machine this halves the wait. Since Linux 6.12.
        // SAFETY: all zero is a valid `sched_attr`, and the kernel only reads it.
        unsafe {
            let mut scheduling: libc::sched_attr = std::mem::zeroed();
            scheduling.sched_flags = libc::SCHED_FLAG_KEEP_POLICY as u64;
            scheduling.sched_nice = libc::getpriority(libc::PRIO_PROCESS, 0);
            scheduling.sched_runtime = SHORTEST_SLICE_NS;
            libc::syscall(libc::SYS_sched_setattr, 0, &raw const scheduling, 0);
        }
    }

    /// The next stopped call, if there is one.
    ///
    /// # Errors
    /// `UnexpectedEof` if no process with the filter is left.
    pub(crate) fn receive(&self) -> io::Result<Option<Notification>> {
        let mut ready = [PollFd::new(self.0.as_fd(), PollFlags::POLLIN)];
        match poll(&mut ready, PollTimeout::ZERO) {
            Ok(_) => self.receive_after(ready[0].revents().unwrap_or(PollFlags::empty())),
            Err(Errno::EINTR) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Whether a stopped call has not yet been received.
    pub(crate) fn has_call(&self) -> bool {
        let mut ready = [PollFd::new(self.0.as_fd(), PollFlags::POLLIN)];
        poll(&mut ready, PollTimeout::ZERO).is_ok() && ready[0].all() == Some(true)
    }

    /// Like [`Listener::receive`], after a poll that has returned these events.
    pub(crate) fn receive_after(&self, events: PollFlags) -> io::Result<Option<Notification>> {
        // Some kernels block forever in the receive call if no process is left.
        if !events.contains(PollFlags::POLLIN) {
            let has_ended = events.contains(PollFlags::POLLHUP);
            return if has_ended { Err(io::ErrorKind::UnexpectedEof.into()) } else { Ok(None) };
        }
        let mut call = Notification::default();
        match self.ioctl(NOTIF_RECV, &mut call) {
            Ok(()) => Ok(Some(call)),
            // A signal has cancelled the call in the meantime.
            Err(Errno::ENOENT | Errno::EINTR | Errno::EAGAIN) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Whether a call still waits for its answer.
    pub(crate) fn is_stopped(&self, mut id: u64) -> bool {
        self.ioctl(NOTIF_ID_VALID, &mut id).is_ok()
    }

    /// Lets the kernel perform a stopped call.
    pub(crate) fn resume(&self, id: u64) -> io::Result<()> {
        self.answer(Response { id, value: 0, error: 0, flags: FLAG_CONTINUE })
    }

    /// Makes a stopped call return this error, or 0, without any effect.
    pub(crate) fn fail(&self, id: u64, errno: i32) -> io::Result<()> {
        self.answer(Response { id, value: 0, error: -errno, flags: 0 })
    }

    /// Makes a stopped call return this value, without any effect.
    pub(crate) fn succeed(&self, id: u64, value: i64) -> io::Result<()> {
        self.answer(Response { id, value, error: 0, flags: 0 })
    }

    fn answer(&self, mut response: Response) -> io::Result<()> {
        loop {
            match self.ioctl(NOTIF_SEND, &mut response) {
                // The caller was killed, or has its answer already.
                Ok(()) | Err(Errno::ENOENT | Errno::EINPROGRESS) => return Ok(()),
                Err(Errno::EINTR) => {}
                Err(error) => return Err(error.into()),
            }
        }
    }

    fn ioctl<T>(&self, request: libc::Ioctl, argument: &mut T) -> Result<(), Errno> {
        let argument = std::ptr::from_mut(argument);
        // SAFETY: the request encodes the size of its argument, which is valid until the call
        // returns.
        Errno::result(unsafe { libc::ioctl(self.0.as_raw_fd(), request, argument) }).map(drop)
    }
}
