//! [`VersionAccesses`]: which transactions read and write each version of a register.

use danso_checkers_common::index::OptionIdx;

use super::RegisterVersions;
use crate::ids::{Indices, KeyId, TxnId, VersionId};
use crate::index_rows::IndexRows;

/// The initial version of each register has a number after those of all other versions.
pub(super) struct VersionAccesses<'r> {
    pub(super) registers: &'r RegisterVersions<'r, 'r>,
    /// The transactions that read each version. One is removed if it cannot have read it at the instant
    /// at which it took effect.
    readers: IndexRows<VersionId, OptionIdx<TxnId>>,
    /// The versions of each register, without the initial one.
    pub(super) of_key: IndexRows<KeyId, VersionId>,
}

impl<'r> VersionAccesses<'r> {
    pub(super) fn new(registers: &'r RegisterVersions<'_, '_>) -> VersionAccesses<'r> {
        let (txns, versions) = (registers.txns, &registers.versions);
        let initial = versions.next_idx();
        let reads = txns.ids().flat_map(|txn| {
            // What it reads later contradicts that, or is the same.
            let reads =
                registers.reads(txn).iter().filter(|read| read.first && read.shows_version());
            reads.map(move |read| {
                (read.version.get().unwrap_or(initial + read.key.index()), txn.into())
            })
        });
        let readers = IndexRows::new(versions.len() + txns.key_count(), reads);
        let keys = versions.iter_enumerated().map(|(id, version)| (version.key, id));
        VersionAccesses { registers, readers, of_key: IndexRows::new(txns.key_count(), keys) }
    }

    /// All versions, the initial ones included.
    pub(super) fn versions(&self) -> Indices<VersionId> {
        self.readers.indices()
    }

    /// The transaction that wrote a version, which must not be an initial one.
    pub(super) fn writer(&self, version: VersionId) -> TxnId {
        self.registers.versions[version].writer
    }

    pub(super) fn key(&self, version: VersionId) -> KeyId {
        let versions = &self.registers.versions;
        match versions.get(version) {
            Some(version) => version.key,
            None => KeyId::new(version.index() - versions.len()),
        }
    }

    /// The initial version of a register.
    pub(super) fn initial(&self, key: KeyId) -> VersionId {
        self.registers.versions.next_idx() + key.index()
    }

    pub(super) fn readers(&self, version: VersionId) -> impl Iterator<Item = TxnId> + Clone + '_ {
        self.readers[version].iter().filter_map(|txn| txn.get())
    }

    /// Forgets that a transaction read a version.
    pub(super) fn forget(&mut self, version: VersionId, txn: TxnId) {
        let readers = self.readers[version].iter_mut();
        readers.filter(|reader| **reader == txn).for_each(|reader| *reader = OptionIdx::NONE);
    }

    /// The versions that each transaction read.
    pub(super) fn reads(&self) -> IndexRows<TxnId, VersionId> {
        let pairs = self
            .versions()
            .flat_map(|version| self.readers(version).map(move |txn| (txn, version)));
        IndexRows::new(self.registers.txns.len(), pairs)
    }
}
