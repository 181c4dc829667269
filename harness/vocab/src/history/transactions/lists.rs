//! [`Lists`]: the lists that transactions read. Most are the beginning of a longer one.

use rustc_hash::FxHashMap;

use crate::history::Interner;
use crate::history::ints;
use crate::history::plain::{PlainValues, is_inline};
use crate::history::token::{Token, Tokens};

/// A list that was read of some key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ReadList {
    /// The beginning of the longest list of the key, with this length.
    Prefix(u32),
    /// A list that contradicts the longest one: the number of the list.
    Other(u32),
}

/// Lists by key. Equal lists of a key are the same [`ReadList`]: once two lists contradict each
/// other, the longer lists that begin with them do, too.
#[derive(Clone, Debug, Default)]
pub(super) struct Lists {
    /// By key: the longest list, as value ids.
    longest: Vec<Vec<u32>>,
    /// By key: lists that contradict the longest one and each other.
    branches: FxHashMap<u32, Vec<Vec<u32>>>,
    others: Interner<DivergentList>,
    /// By key: the text of the longest list, as far as it was read as text.
    texts: Vec<Text>,
}

/// The text of the first integers of a list.
#[derive(Clone, Debug, Default)]
struct Text {
    text: String,
    len: u32,
}

/// A list that contradicts the longest one of its key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum DivergentList {
    /// The beginning of one of the branches of its key.
    Prefix {
        key: u32,
        branch: u32,
        length: u32,
    },
    Whole(Box<[u32]>),
}

/// The number of branches of a key. More would have to be compared with every list.
const MAX_BRANCHES: usize = 8;

impl Lists {
    /// Stores a list, given the tokens of its elements. `None` if there are too many values.
    pub(super) fn add(
        &mut self,
        key: u32,
        tokens: &[Token<'_>],
        plain: &mut PlainValues,
    ) -> Option<ReadList> {
        let at = key as usize;
        if at >= self.longest.len() {
            self.longest.resize(at + 1, Vec::new());
        }
        let longest = &self.longest[at];
        let same = |(token, id): &(&Token<'_>, &u32)| match token {
            Token::Int(int) => is_inline(**id, *int),
            _ => false,
        };
        let known = tokens.iter().zip(longest).take_while(same).count();
        if known == tokens.len() {
            return u32::try_from(known).ok().map(ReadList::Prefix);
        }
        // Up to there, each element is one token.
        let mut rest = &tokens[known..];
        let mut next = || {
            let (element, after) = rest.split_at(Tokens(rest).first());
            rest = after;
            (!element.is_empty()).then(|| plain.lent(Tokens(element)))
        };
        let longest = &mut self.longest[at];
        if known == longest.len() {
            while let Some(id) = next() {
                longest.push(id?);
            }
            return u32::try_from(longest.len()).ok().map(ReadList::Prefix);
        }
        let mut ids = longest[..known].to_vec();
        while let Some(id) = next() {
            ids.push(id?);
        }
        self.place(key, &ids)
    }

    /// Stores a list of `len` integers, given as text.
    pub(super) fn add_text(
        &mut self,
        key: u32,
        text: &str,
        len: u32,
        plain: &mut PlainValues,
    ) -> Option<ReadList> {
        let at = key as usize;
        if at >= self.texts.len() {
            self.texts.resize(at + 1, Text::default());
        }
        if at >= self.longest.len() {
            self.longest.resize(at + 1, Vec::new());
        }
        let (known, longest) = (&mut self.texts[at], &mut self.longest[at]);
        if ints::after(&known.text, text).is_some() {
            return Some(ReadList::Prefix(len));
        }
        let mut id = |int| plain.lent(Tokens(&[Token::Int(int)]));
        if let Some(rest) = ints::after(text, &known.text) {
            let ids = ints::numbers(rest).map(&mut id).collect::<Option<Vec<u32>>>()?;
            let old = &longest[known.len as usize..];
            let both = old.len().min(ids.len());
            if old[..both] == ids[..both] {
                longest.extend(&ids[both..]);
                known.text.push_str(rest);
                known.len = len;
                return Some(ReadList::Prefix(len));
            }
        }
        let ids = ints::numbers(text).map(id).collect::<Option<Vec<u32>>>()?;
        self.place(key, &ids)
    }

    fn place(&mut self, key: u32, list: &[u32]) -> Option<ReadList> {
        let length = u32::try_from(list.len()).ok()?;
        if extends(&mut self.longest[key as usize], list) {
            return Some(ReadList::Prefix(length));
        }
        let branches = self.branches.entry(key).or_default();
        let branch = branches.iter_mut().position(|branch| extends(branch, list));
        let other = match branch {
            Some(branch) => DivergentList::Prefix { key, branch: branch as u32, length },
            None if branches.len() < MAX_BRANCHES => {
                branches.push(list.to_vec());
                DivergentList::Prefix { key, branch: branches.len() as u32 - 1, length }
            }
            None => DivergentList::Whole(list.into()),
        };
        self.others.intern(other).map(ReadList::Other)
    }

    /// The list, if it is stored.
    pub(super) fn find(&self, key: u32, list: &[u32]) -> Option<ReadList> {
        let length = u32::try_from(list.len()).ok()?;
        if self.longest(key).starts_with(list) {
            return Some(ReadList::Prefix(length));
        }
        let mut branches = self.branches.get(&key)?.iter();
        let other = match branches.position(|branch| branch.starts_with(list)) {
            Some(branch) => DivergentList::Prefix { key, branch: branch as u32, length },
            None => DivergentList::Whole(list.into()),
        };
        self.others.find(&other).map(ReadList::Other)
    }

    pub(super) fn get(&self, key: u32, list: ReadList) -> &[u32] {
        match list {
            ReadList::Prefix(length) => &self.longest(key)[..length as usize],
            ReadList::Other(number) => match self.others.get(number) {
                DivergentList::Prefix { key, branch, length } => {
                    &self.branches[key][*branch as usize][..*length as usize]
                }
                DivergentList::Whole(list) => list,
            },
        }
    }

    pub(super) fn longest(&self, key: u32) -> &[u32] {
        self.longest.get(key as usize).map_or(&[], Vec::as_slice)
    }

    pub(super) fn shrink(&mut self) {
        self.longest.iter_mut().for_each(Vec::shrink_to_fit);
        self.longest.shrink_to_fit();
        self.texts = Vec::new();
        self.branches.values_mut().flatten().for_each(Vec::shrink_to_fit);
        self.others.shrink();
    }

    pub(super) fn bytes(&self) -> usize {
        let lists = self.longest.iter().chain(self.branches.values().flatten());
        let whole = |other: &DivergentList| match other {
            DivergentList::Whole(list) => list.len() * 4,
            DivergentList::Prefix { .. } => 0,
        };
        lists.map(|list| size_of::<Vec<u32>>() + list.capacity() * 4).sum::<usize>()
            + self.texts.iter().map(|text| size_of::<Text>() + text.text.capacity()).sum::<usize>()
            + self.others.bytes()
            + self.others.iter().map(whole).sum::<usize>()
    }
}

/// Whether one of the lists begins with the other. If so, `longest` is the longer one afterwards.
fn extends(longest: &mut Vec<u32>, list: &[u32]) -> bool {
    let both = longest.len().min(list.len());
    let fits = longest[..both] == list[..both];
    if fits {
        longest.extend(&list[both..]);
    }
    fits
}
