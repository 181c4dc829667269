//! The memory of a decoder does not grow with its input.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;

use crate::postgres::{logged_in, parse};
use crate::redis::commands;
use crate::talk::Talk;

const LIMIT: isize = 64 << 10;
const GIGABYTE: usize = 1 << 30;

thread_local! {
    /// The bytes that this thread has allocated and not freed.
    static USED: Cell<isize> = const { Cell::new(0) };
}

struct Counting;

// SAFETY: every call is passed on to the system's allocator.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        USED.set(USED.get() + layout.size().cast_signed());
        // SAFETY: the caller meets the same requirements.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        USED.set(USED.get() - layout.size().cast_signed());
        // SAFETY: the caller meets the same requirements.
        unsafe { System.dealloc(pointer, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

#[test]
fn a_huge_body_is_skipped() {
    let piece = vec![b'a'; 1 << 20];
    let http = format!("PUT / HTTP/1.1\r\nContent-Length: {}\r\n\r\n", GIGABYTE + 2);
    let redis = format!("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n${GIGABYTE}\r\n");
    for (mut talk, start, name) in [
        (Talk::default(), http.as_bytes(), "0! PUT /"),
        (Talk::default(), redis.as_bytes(), "0! SET k"),
        (logged_in(), b"Q\x40\0\0\x0eCALL f('", "0! CALL f …"),
    ] {
        let before = USED.get();
        talk.client(start);
        for _ in 0..GIGABYTE / piece.len() {
            assert!(talk.client(&piece).is_empty() && USED.get() - before < LIMIT);
        }
        assert_eq!(talk.client("\r\n"), [name]);
    }
}

#[test]
fn prepared_statements_are_forgotten() {
    let (mut talk, before) = (logged_in(), USED.get());
    for n in 0..3_000 {
        talk.client(parse(&format!("s{n}"), "UPDATE a SET b = $1"));
    }
    assert!(USED.get() - before < LIMIT);
}

#[test]
fn too_many_pending_requests_lead_to_bursts() {
    for request in [commands("GET a"), "GET / HTTP/1.1\r\n\r\n".to_owned()] {
        let (mut talk, before) = (Talk::default(), USED.get());
        assert_eq!(talk.client(request.repeat(1024)).len(), 1024);
        assert!(!talk.decoder.is_opaque() && USED.get() - before < LIMIT);
        talk.client(request);
        assert!(talk.decoder.is_opaque());
    }
}
