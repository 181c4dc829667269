//! The addresses on which the processes of a node listen.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use nix::unistd::Pid;

use crate::procfs;
use crate::sockets::{self, State};

/// The TCP addresses of a process and its descendants; `None` if they cannot be read.
pub fn listening(root: Pid) -> Option<BTreeSet<SocketAddr>> {
    let open = sockets::descriptors(&[procfs::below(root), vec![root]].concat()).ok()?;
    let mut own = sockets::table(&root.to_string(), "tcp").ok()?;
    own.retain(|socket| socket.state == State::Listening && open.contains_key(&socket.inode));
    Some(own.iter().map(|socket| socket.local).collect())
}
