use super::*;

fn described(dump: &str) -> Vec<String> {
    let describe =
        |it: ThreadGroup| format!("{} {}: {}", it.count, it.state, it.frames.join(" < "));
    threads([dump]).into_iter().map(describe).collect()
}

#[test]
fn the_goroutine_that_holds_a_lock_precedes_those_that_wait_for_it() {
    let goroutine = |state: &str, calls: &str| {
        format!(
            "goroutine 7 gp=0xc0 m=nil [{state}]:\nruntime.gopark(0x0?)\n\
             \t/go/src/runtime/proc.go:435 +0xce fp=0xc0\n{calls}\
             created by main.main in goroutine 1\n\t/app/main.go:40 +0x1d\n\n"
        )
    };
    let put = "example.com/app/store.(*Store).put(0xc0, {0x1, 0x2})\n\t/app/store/s.go:20 +0x1d\n";
    let dump = [
        goroutine("IO wait", "main.main()\n\t/app/main.go:41 +0x1d\n"),
        goroutine("sync.Mutex.Lock, 1 minutes", put).repeat(2),
        goroutine("sync.Mutex.Lock", &format!("main.compact(...)\n\t/app/main.go:5\n{put}")),
        goroutine("GC worker (idle)", ""),
    ];
    let wanted = [
        "1 waiting for a lock: main.go:5 in compact < s.go:20 in put",
        "2 waiting for a lock: s.go:20 in put",
        "1 : main.go:41 in main",
    ];
    assert_eq!(described(&dump.concat()), wanted);
    assert_eq!(described(&dump.concat().replace("/go/src/", "")), wanted);
    assert_eq!(described(&dump.concat().replace("]:", "] {tenant: a}:")), wanted, "with labels");
}

#[test]
fn threads_of_the_jvm_in_a_deadlock_come_first() {
    let thread = |name: &str, line: u32| {
        format!(
            "\"{name}\" #14 prio=5 tid=0x7f waiting for monitor entry\n   \
             java.lang.Thread.State: BLOCKED (on object monitor)\n\
             \tat com.example.Store.put(Store.java:{line})\n\t- waiting to lock <0x1>\n\
             \tat com.example.Store$$Lambda$1/0x0001.handle(Unknown Source)\n\
             \tat java.lang.Thread.run(java.base@17/Thread.java:840)\n\n"
        )
    };
    let report = "Found one Java-level deadlock:\n=====\n\"b\":\n  waiting to lock monitor\n\n\
                  \"b\":\n\tat com.example.Store.put(Store.java:30)\n";
    assert_eq!(
        described(&(thread("a", 12) + &thread("b", 30) + report)),
        ["1 in a deadlock: Store.java:30 in put", "1 waiting for a lock: Store.java:12 in put"]
    );
}

#[test]
fn a_thread_of_python_that_waits_in_a_library_comes_last() {
    let dump = "Fatal Python error: Aborted\n\nCurrent thread 0x1 (most recent call first):\n  \
                File \"/usr/lib/python3.11/selectors.py\", line 415 in select\n  \
                File \"/app/store.py\", line 23 in <module>\n\n\
                Thread 0x2 (most recent call first):\n  File \"/app/store.py\", line 5 in compact\n";
    assert_eq!(described(dump), ["1 : store.py:5 in compact", "1 : store.py:23 in <module>"]);
}

#[test]
fn an_exception_is_found_with_its_place_and_an_access_log_is_not() {
    let access = "10.0.0.1 - \"POST /a HTTP/1.1\" 500 Internal Server Error";
    for (trace, message, place) in [
        (
            "Traceback (most recent call last):\n  File \"/app/a.py\", line 9, in put\n    loads(x)\n  \
             File \"/usr/lib/python3.11/json/__init__.py\", line 3, in loads\nTypeError: no text",
            "TypeError: no text",
            "a.py:9 in put",
        ),
        (
            "java.io.IOException: full\n\tat java.base/java.io.File.write(File.java:1)\n\
             \tat com.example.A.put(A.java:9) ~[app.jar:1.0]",
            "java.io.IOException: full",
            "A.java:9 in put",
        ),
        ("Error: full\n    at write (node:fs:1:2)\n    at /app/a.js:9:5", "Error: full", "a.js:9"),
        (
            "http: panic serving 10.0.0.1: nil map\ngoroutine 7 [running]:\npanic({0x1})\n\
             \t/go/src/runtime/panic.go:7 +0x1\nmain.put({0x1})\n\t/app/a.go:9 +0x1",
            "http: panic serving 10.0.0.1: nil map",
            "a.go:9 in put",
        ),
    ] {
        let output: Vec<_> = trace.lines().chain([access]).collect();
        assert_eq!(last_exception(&output), Some((message.to_owned(), Some(place.to_owned()))));
    }
    assert_eq!(last_exception(&[access]), None);
}

#[test]
fn a_dump_that_is_cut_anywhere_is_read() {
    let dump = "goroutine 1 [é]:\né(é)\n\té\n\n\"é\" tid=1\n\tat é.é(é)\n\n\
                (most recent call first):\n  File \"é\", line 1 in é\néError";
    let counts = dump.char_indices().map(|(end, _)| threads([&dump[..end]]).len());
    assert_eq!(counts.max(), Some(2));
}

#[test]
fn the_writer_of_a_lock_precedes_further_readers() {
    let goroutine = |calls: &[&str]| {
        let frames = calls.iter().map(|name| format!("main.{name}()\n\t/app/{name}.go:1\n"));
        format!("goroutine 7 [sync.RWMutex.Lock]:\n{}\n", String::from_iter(frames))
    };
    let dump = [goroutine(&["find", "get"]), goroutine(&["find", "put"]), goroutine(&["remove"])];
    let wanted = [
        "1 waiting for a lock: find.go:1 in find < get.go:1 in get",
        "1 waiting for a lock: remove.go:1 in remove",
        "1 waiting for a lock: find.go:1 in find < put.go:1 in put",
    ];
    assert_eq!(described(&dump.concat()), wanted);
}
