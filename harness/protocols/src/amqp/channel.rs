//! [`Channel`]: the calls of one AMQP channel.
//!
//! A delivery is a request of the server, and the ack of the consumer is its reply. A message from
//! `basic.get` is a reply already, so its ack is a request.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use super::Context;
use super::consumers::Consumers;
use super::methods::{self, Method, Source};
use crate::event::{Reply, Request, Side};
use crate::name::{Members, bounded};
use crate::values::{self, MAX_VALUES, first};

/// The number of bytes of a fetched message that are kept as the values of its ack.
const ACK_VALUES: usize = 256;

/// See the [module](self).
#[derive(Debug, Default)]
pub(super) struct Channel {
    /// The incomplete message of each side.
    contents: [Option<Content>; 2],
    /// The id of the synchronous call that has no reply, and its queue if it is a `basic.get`.
    waiting: Option<(u64, Option<Source>)>,
    /// The number of publishes since `confirm.select`.
    published: Option<u64>,
    /// The ids of publishes by these numbers.
    unconfirmed: BTreeMap<u64, u64>,
    /// The messages from the server by their delivery tags.
    unacked: BTreeMap<u64, Unacked>,
    consumers: Consumers,
    /// The number and the writes of the current transaction.
    transaction: Option<(u64, Members)>,
}

#[derive(Debug)]
struct Content {
    kind: ContentKind,
    values: Vec<u8>,
    /// The number of bytes that the body lacks; `None` before the content header.
    left: Option<u64>,
}

#[derive(Debug)]
enum ContentKind {
    Published { name: String },
    Delivered { tag: u64, source: Source },
    Fetched { tag: u64 },
}

#[derive(Debug)]
enum Unacked {
    Delivered { id: u64 },
    Fetched { queue: String, values: Vec<u8> },
}

fn effect(name: String, values: Vec<u8>) -> Request {
    Request { name: bounded(name), has_effect: true, values, ..Request::default() }
}

fn reply(id: u64, status: &str) -> Reply {
    Reply { id, status: status.to_owned(), ..Reply::default() }
}

impl Channel {
    /// The number of consumers and messages that it remembers.
    pub(super) fn entries(&self) -> usize {
        self.unconfirmed.len() + self.unacked.len() + self.consumers.len()
    }

    pub(super) fn client_method(&mut self, method: Method, context: &mut Context) {
        match method {
            Method::Publish { name, key } => {
                self.begin_content(Side::Client, ContentKind::Published { name }, key);
            }
            Method::Get(source) => {
                let request = effect(format!("basic.get {}", source.queue), Vec::new());
                self.waiting = Some((context.events.request(request), Some(source)));
            }
            Method::Remove { name } => {
                self.waiting = Some((context.events.request(effect(name, Vec::new())), None));
            }
            Method::Consume { source, consumer } if context.has_room => {
                self.consumers.add(consumer, source);
            }
            Method::Canceled { consumer } => self.consumers.remove(consumer),
            Method::Settle { verb, tags } => self.settle(verb, tags, context),
            Method::Recover => self.unacked.clear(),
            Method::ConfirmSelect => self.published = self.published.or(Some(0)),
            Method::TxSelect if self.transaction.is_none() => self.begin_transaction(context),
            Method::Rollback => self.begin_transaction(context),
            Method::Commit => self.commit(context),
            _ => {}
        }
    }

    pub(super) fn server_method(&mut self, method: Method, context: &mut Context) {
        match method {
            Method::Deliver { consumer, tag, key } => {
                let source = self.consumers.source(consumer);
                self.begin_content(Side::Server, ContentKind::Delivered { tag, source }, key);
            }
            Method::GetOk { tag, key } => {
                self.begin_content(Side::Server, ContentKind::Fetched { tag }, key);
            }
            Method::GetEmpty => self.answer("empty", true, context),
            Method::Done => self.answer("ok", false, context),
            Method::ConsumeOk { consumer } => self.consumers.confirm(consumer),
            Method::Canceled { consumer } => self.consumers.remove(consumer),
            Method::Settle { verb, tags } => self.confirm(verb, tags, context),
            Method::Close { code } => {
                let status = format!("error {code}");
                self.confirm(&status, 0..=u64::MAX, context);
                self.answer(&status, false, context);
            }
            _ => {}
        }
    }

    /// `None` if it is malformed. The content of a `basic.return` is skipped.
    pub(super) fn content_header(
        &mut self,
        side: Side,
        payload: &[u8],
        context: &mut Context,
    ) -> Option<()> {
        if let Some(content) = &mut self.contents[side as usize] {
            content.left = Some(methods::content_header(payload, &mut content.values)?);
            values::extend(&mut content.values, b" ", MAX_VALUES);
        }
        self.end_content(side, context);
        Some(())
    }

    /// Takes the `start` of `length` more bytes. `None` if no header has announced them.
    pub(super) fn body(
        &mut self,
        side: Side,
        start: &[u8],
        length: usize,
        context: &mut Context,
    ) -> Option<()> {
        if let Some(content) = &mut self.contents[side as usize] {
            content.left = Some(content.left?.checked_sub(length as u64)?);
            values::extend(&mut content.values, start, MAX_VALUES);
        }
        self.end_content(side, context);
        Some(())
    }

    fn begin_content(&mut self, side: Side, kind: ContentKind, key: &[u8]) {
        self.contents[side as usize] = Some(Content { kind, values: key.to_vec(), left: None });
    }

    /// Reports the message of `side` if it is complete.
    fn end_content(&mut self, side: Side, context: &mut Context) {
        let content = self.contents[side as usize].take_if(|it| it.left == Some(0));
        let Some(Content { kind, values, .. }) = content else { return };
        match kind {
            ContentKind::Published { name } => {
                self.add_write(&name);
                let id = context.events.request(self.transactional(name, values));
                self.published = self.published.map(|count| count + 1);
                if let Some(number) = self.published.filter(|_| context.has_room) {
                    self.unconfirmed.insert(number, id);
                }
            }
            ContentKind::Delivered { tag, source: Source { queue, needs_ack } } => {
                let id = context.events.request(effect(format!("basic.deliver {queue}"), values));
                if needs_ack && context.has_room {
                    self.unacked.insert(tag, Unacked::Delivered { id });
                }
            }
            ContentKind::Fetched { tag } => {
                let Some((id, Some(source))) = self.waiting.take() else { return };
                if source.needs_ack && context.has_room {
                    let values = first(&values, ACK_VALUES).to_vec();
                    self.unacked.insert(tag, Unacked::Fetched { queue: source.queue, values });
                }
                context.events.reply(Reply { values, ..reply(id, "message") });
            }
        }
    }

    /// Replies to the synchronous call.
    fn answer(&mut self, status: &str, is_idle: bool, context: &mut Context) {
        if let Some((id, _)) = self.waiting.take() {
            context.events.reply(Reply { is_idle, ..reply(id, status) });
        }
    }

    /// Replies to publishes.
    fn confirm(&mut self, status: &str, numbers: RangeInclusive<u64>, context: &mut Context) {
        for (_, id) in self.unconfirmed.extract_if(numbers, |_, _| true) {
            context.events.reply(reply(id, status));
        }
    }

    /// Replies to deliveries, and makes one request for all fetched messages.
    fn settle(&mut self, verb: &str, tags: RangeInclusive<u64>, context: &mut Context) {
        self.add_write(&format!("basic.{verb}"));
        let (mut name, mut all) = (None, Vec::new());
        for (_, message) in self.unacked.extract_if(tags, |_, _| true) {
            match message {
                Unacked::Delivered { id } => context.events.reply(reply(id, verb)),
                Unacked::Fetched { queue, values } => {
                    name = Some(format!("basic.{verb} {queue}"));
                    values::push(&mut all, &values);
                }
            }
        }
        if let Some(name) = name {
            context.events.request(self.transactional(name, all));
        }
    }

    /// A request that has an effect of its own only outside of a transaction.
    fn transactional(&self, name: String, values: Vec<u8>) -> Request {
        let transaction = self.transaction.as_ref().map(|(number, _)| *number);
        Request { has_effect: transaction.is_none(), transaction, ..effect(name, values) }
    }

    fn add_write(&mut self, name: &str) {
        if let Some((_, writes)) = &mut self.transaction {
            writes.add(name);
        }
    }

    fn begin_transaction(&mut self, context: &mut Context) {
        *context.transactions += 1;
        self.transaction = Some((*context.transactions, Members::default()));
    }

    fn commit(&mut self, context: &mut Context) {
        let Some((_, writes)) = &self.transaction else { return };
        let mut request = self.transactional(writes.name("tx.commit"), Vec::new());
        request.has_effect = !writes.is_empty();
        self.waiting = Some((context.events.request(request), None));
        self.begin_transaction(context);
    }
}
