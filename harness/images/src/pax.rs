//! The PAX records of a tar entry.
//!
//! The tar crate ends a record at the first newline, but file capabilities are binary and may
//! contain one. So the headers are recorded while it reads them, and parsed again.

use std::cell::RefCell;
use std::io::{self, Read};

use crate::limits;

/// A key and its value.
pub(crate) type Record = (Vec<u8>, Vec<u8>);

/// A reader that appends what it reads to `headers`, unless that is `None`.
pub(crate) struct Recorder<'a, R> {
    pub(crate) inner: R,
    pub(crate) headers: &'a RefCell<Option<Vec<u8>>>,
}

impl<R: Read> Read for Recorder<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.inner.read(buffer)?;
        if let Some(headers) = self.headers.borrow_mut().as_mut() {
            headers.extend_from_slice(&buffer[..count]);
            if headers.len() as u64 > limits::HEADER {
                return Err(limits::headers_too_large());
            }
        }
        Ok(count)
    }
}

/// The records in `headers`, the bytes between the contents of two entries.
pub(crate) fn records(headers: &[u8]) -> io::Result<Vec<Record>> {
    // They begin with the padding of the previous entry.
    let mut archive = tar::Archive::new(&headers[headers.len() % 512..]);
    for entry in archive.entries()?.raw(true) {
        let mut entry = entry?;
        let kind = entry.header().entry_type();
        if kind.is_pax_local_extensions() {
            let mut data = Vec::new();
            entry.read_to_end(&mut data)?;
            return parse(&data).ok_or_else(|| io::Error::other("invalid PAX header"));
        } else if !kind.is_gnu_longname() && !kind.is_gnu_longlink() {
            break;
        }
    }
    Ok(Vec::new())
}

/// Each record is `LENGTH KEY=VALUE` and a newline.
fn parse(mut data: &[u8]) -> Option<Vec<Record>> {
    let mut records = Vec::new();
    while !data.is_empty() {
        let space = data.iter().position(|byte| *byte == b' ')?;
        let length = str::from_utf8(&data[..space]).ok()?.parse().ok()?;
        let record = data.get(space + 1..length)?.strip_suffix(b"\n")?;
        let equals = record.iter().position(|byte| *byte == b'=')?;
        records.push((record[..equals].to_vec(), record[equals + 1..].to_vec()));
        data = &data[length..];
    }
    Some(records)
}
