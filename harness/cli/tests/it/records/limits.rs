//! Records of any size are rejected within a limited address space.

use crate::harness::{DANSO, shell};

#[test]
fn rows_without_an_end_are_rejected() {
    let dir = tempfile::tempdir().unwrap();
    let header = "process,f,value,start,end\\n";
    for (start, byte, message) in [
        ("0,write,\"", "a", "this row is longer than"),
        ("0,write,1,1,2", ",", "this row has more than 16384 cells"),
    ] {
        let input = format!("printf '{header}{start}'; tr '\\0' '{byte}' < /dev/zero");
        let check = "check - --model register --timeout 10m";
        let script = format!("ulimit -v 4000000; ({input}) | '{DANSO}' {check}");
        shell(dir.path(), &script).exits(254).says("-:2:1:").says(message);
    }
}
