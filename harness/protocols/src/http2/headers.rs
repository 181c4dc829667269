//! [`HeaderBlocks`]: decompresses the headers of one direction.

use std::fmt;

use crate::protocol::Stop;
use crate::values::{MAX_VALUES, first};

/// The maximum size of a compressed block, and of the table of HPACK, in bytes.
const MAX_BYTES: usize = 64 << 10;

/// The headers that calls need. Absent ones are empty.
#[derive(Debug, Default)]
pub(super) struct Headers {
    pub(super) method: Vec<u8>,
    pub(super) path: Vec<u8>,
    pub(super) content_type: Vec<u8>,
    pub(super) content_encoding: Vec<u8>,
    pub(super) traceparent: Vec<u8>,
    pub(super) status: Option<u16>,
    pub(super) grpc_status: Option<u16>,
}

pub(super) struct HeaderBlocks {
    hpack: loona_hpack::Decoder<'static>,
    block: Vec<u8>,
}

impl Default for HeaderBlocks {
    fn default() -> HeaderBlocks {
        let mut hpack = loona_hpack::Decoder::new();
        hpack.set_max_allowed_table_size(MAX_BYTES);
        HeaderBlocks { hpack, block: Vec::new() }
    }
}

impl fmt::Debug for HeaderBlocks {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        formatter.debug_struct("HeaderBlocks").finish_non_exhaustive()
    }
}

impl HeaderBlocks {
    pub(super) fn extend(&mut self, fragment: &[u8]) -> Result<(), Stop> {
        if self.block.len() + fragment.len() > MAX_BYTES {
            return Err(Stop::Lost);
        }
        self.block.extend_from_slice(fragment);
        Ok(())
    }

    /// Decodes the fragments since the previous block.
    pub(super) fn finish(&mut self) -> Result<Headers, Stop> {
        let mut headers = Headers::default();
        let result = self.hpack.decode_with_cb(&std::mem::take(&mut self.block), |name, value| {
            let value = first(&value, MAX_VALUES);
            let number = || std::str::from_utf8(value).ok()?.parse().ok();
            match &*name {
                b":method" => value.clone_into(&mut headers.method),
                b":path" => value.clone_into(&mut headers.path),
                b"content-type" => value.clone_into(&mut headers.content_type),
                b"content-encoding" => value.clone_into(&mut headers.content_encoding),
                b"traceparent" => value.clone_into(&mut headers.traceparent),
                b":status" => headers.status = number(),
                b"grpc-status" => headers.grpc_status = number(),
                _ => {}
            }
        });
        result.map(|()| headers).map_err(|_| Stop::Lost)
    }
}
