//! The APIs that are calls, and their layouts as of Kafka 4.4, up to the last field that is needed.
//!
//! All others are skipped: negotiations, heartbeats, telemetry, descriptions of the cluster, and the
//! requests between brokers.

use self::Field::{Array, Between, Fixed, Integers, Records, Since, Skip, Tags, Text, Topic};
use super::summary::Meaning;

pub(super) const METADATA: u8 = 3;
pub(super) const SASL_HANDSHAKE: u8 = 17;
pub(super) const API_VERSIONS: u8 = 18;
const ADD_PARTITIONS_TO_TXN: u8 = 24;
/// Unlike a `Fetch`, it acquires and acknowledges records.
pub(super) const SHARE_FETCH: u8 = 78;

#[derive(Clone, Copy, Debug)]
pub(super) enum Field {
    /// Numbers that are not needed, with the sum of their sizes.
    Skip(usize),
    Fixed(usize, Meaning),
    Text(Meaning),
    /// A name, or an id from this version on.
    Topic(u8),
    Records,
    /// An array of numbers of this size.
    Integers(usize),
    /// An array of structures, which must have a field in every version.
    Array(&'static [Field]),
    /// Tagged fields, with the meaning of tag 1. Those of the elements of an array are implied.
    Tags(Meaning),
    /// Fields that exist from this version on.
    Since(u8, &'static [Field]),
    /// Fields with their first and last version.
    Between(u8, u8, &'static [Field]),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Class {
    /// Also a step of a rebalance or a transaction, which changes no records or offsets on its own.
    Read,
    Write,
    /// It is idle without records.
    Poll,
    /// A step of a login.
    Login,
    /// Not a call, but its reply has the ids of topics.
    Metadata,
}

#[derive(Debug)]
pub(super) struct Api {
    pub(super) key: u8,
    pub(super) name: &'static str,
    pub(super) class: Class,
    /// The first version with varints and tagged fields.
    pub(super) flexible: u8,
    /// The fields of later versions are not read.
    pub(super) latest: u8,
    pub(super) request: &'static [Field],
    pub(super) reply: &'static [Field],
}

pub(super) fn find(key: u8, version: u8) -> Option<&'static Api> {
    let is_from_broker = key == ADD_PARTITIONS_TO_TXN && version >= 4;
    APIS.iter().find(|api| api.key == key && !is_from_broker)
}

/// A write of which no fields are read.
const fn write(key: u8, name: &'static str) -> Api {
    Api { key, name, class: Class::Write, flexible: 0, latest: 0, request: &[], reply: &[] }
}

const STRING: Field = Text(Meaning::None);
const NAME: Field = Text(Meaning::TopicName);
const ERROR: Field = Fixed(2, Meaning::Error);
const REPLICA: Field = Fixed(4, Meaning::ReplicaId);
const SESSION_EPOCH: Field = Fixed(4, Meaning::SessionEpoch);
const THROTTLE: Field = Skip(4);
const TIME_LIMIT: Field = Skip(4);
const PARTITION: Field = Skip(4);
const EPOCH: Field = Skip(4);
const OFFSET: Field = Skip(8);
const TIME: Field = Skip(8);
/// Its id and its epoch.
const PRODUCER: Field = Skip(8 + 2);
const ERRORS: Field = Array(&[PARTITION, ERROR]);
const COMMITTED: Field = Array(&[PARTITION, OFFSET, Since(5, &[EPOCH]), STRING, ERROR]);
const ACKNOWLEDGEMENTS: Field = Array(&[OFFSET, OFFSET, Integers(1)]);
const LEADER: Field = Since(0, &[Skip(4), EPOCH, Tags(Meaning::None)]);

static APIS: &[Api] = &[
    Api {
        key: 0,
        name: "Produce",
        class: Class::Write,
        flexible: 9,
        latest: 13,
        request: &[
            Since(3, &[STRING]),
            Fixed(2, Meaning::Acks),
            TIME_LIMIT,
            Array(&[Topic(13), Array(&[PARTITION, Records])]),
        ],
        reply: &[Array(&[
            Topic(13),
            Array(&[
                PARTITION,
                ERROR,
                OFFSET,
                Since(2, &[TIME]),
                Since(5, &[OFFSET]),
                Since(8, &[Array(&[Skip(4), STRING]), STRING]),
            ]),
        ])],
    },
    Api {
        key: 1,
        name: "Fetch",
        class: Class::Poll,
        flexible: 12,
        latest: 18,
        request: &[
            Between(0, 14, &[REPLICA]),
            TIME_LIMIT,
            Skip(4),
            Since(3, &[Skip(4)]),
            Since(4, &[Skip(1)]),
            Since(7, &[Skip(4), SESSION_EPOCH]),
            Array(&[
                Topic(13),
                Array(&[
                    PARTITION,
                    Since(9, &[EPOCH]),
                    OFFSET,
                    Since(12, &[EPOCH]),
                    Since(5, &[OFFSET]),
                    Skip(4),
                ]),
            ]),
            Since(15, &[Array(&[Skip(16), Integers(4)]), STRING, Tags(Meaning::ReplicaId)]),
        ],
        reply: &[
            Since(1, &[THROTTLE]),
            Since(7, &[ERROR, Skip(4)]),
            Array(&[
                Topic(13),
                Array(&[
                    PARTITION,
                    ERROR,
                    OFFSET,
                    Since(4, &[OFFSET, Since(5, &[OFFSET]), Array(&[Skip(8), OFFSET])]),
                    Since(11, &[Skip(4)]),
                    Records,
                ]),
            ]),
        ],
    },
    Api {
        key: 2,
        name: "ListOffsets",
        class: Class::Read,
        flexible: 6,
        latest: 11,
        request: &[
            REPLICA,
            Since(2, &[Skip(1)]),
            Array(&[
                NAME,
                Array(&[PARTITION, Since(4, &[EPOCH]), TIME, Between(0, 0, &[Skip(4)])]),
            ]),
        ],
        reply: &[
            Since(2, &[THROTTLE]),
            Array(&[
                STRING,
                Array(&[
                    PARTITION,
                    ERROR,
                    Between(0, 0, &[Integers(8)]),
                    Since(1, &[TIME, OFFSET]),
                    Since(4, &[EPOCH]),
                ]),
            ]),
        ],
    },
    Api {
        key: METADATA,
        name: "Metadata",
        class: Class::Metadata,
        flexible: 9,
        latest: 13,
        request: &[],
        reply: &[Since(
            10,
            &[
                THROTTLE,
                Array(&[Skip(4), STRING, Skip(4), STRING]),
                STRING,
                Skip(4),
                Array(&[
                    ERROR,
                    Text(Meaning::DefinedName),
                    Fixed(16, Meaning::DefinedId),
                    Skip(1),
                    Array(&[
                        ERROR,
                        PARTITION,
                        Skip(4),
                        EPOCH,
                        Integers(4),
                        Integers(4),
                        Integers(4),
                    ]),
                    Skip(4),
                ]),
            ],
        )],
    },
    Api {
        key: 8,
        name: "OffsetCommit",
        class: Class::Write,
        flexible: 8,
        latest: 10,
        request: &[
            STRING,
            Since(1, &[EPOCH, STRING]),
            Since(7, &[STRING]),
            Between(2, 4, &[TIME]),
            Array(&[
                Topic(10),
                Array(&[PARTITION, OFFSET, Since(6, &[EPOCH]), Between(1, 1, &[TIME]), STRING]),
            ]),
        ],
        reply: &[Since(3, &[THROTTLE]), Array(&[Topic(10), ERRORS])],
    },
    Api {
        key: 9,
        name: "OffsetFetch",
        class: Class::Read,
        flexible: 6,
        latest: 10,
        request: &[
            Between(0, 7, &[STRING, Array(&[NAME, Integers(4)])]),
            Since(
                8,
                &[Array(&[STRING, Since(9, &[STRING, EPOCH]), Array(&[Topic(10), Integers(4)])])],
            ),
        ],
        reply: &[
            Since(3, &[THROTTLE]),
            Between(0, 7, &[Array(&[STRING, COMMITTED]), Since(2, &[ERROR])]),
            Since(8, &[Array(&[STRING, Array(&[Topic(10), COMMITTED]), ERROR])]),
        ],
    },
    Api {
        key: 11,
        name: "JoinGroup",
        class: Class::Read,
        flexible: 6,
        latest: 9,
        request: &[],
        reply: &[Since(2, &[THROTTLE]), ERROR],
    },
    Api {
        key: 13,
        name: "LeaveGroup",
        class: Class::Read,
        flexible: 4,
        latest: 5,
        request: &[],
        reply: &[Since(1, &[THROTTLE]), ERROR],
    },
    Api {
        key: 14,
        name: "SyncGroup",
        class: Class::Read,
        flexible: 4,
        latest: 5,
        request: &[],
        reply: &[Since(1, &[THROTTLE]), ERROR],
    },
    Api {
        key: 19,
        name: "CreateTopics",
        class: Class::Write,
        flexible: 5,
        latest: 7,
        request: &[Array(&[
            NAME,
            Skip(4 + 2),
            Array(&[PARTITION, Integers(4)]),
            Array(&[STRING, STRING]),
        ])],
        reply: &[
            Since(2, &[THROTTLE]),
            Array(&[
                STRING,
                Since(7, &[Skip(16)]),
                ERROR,
                Since(1, &[STRING]),
                Since(5, &[Skip(4 + 2), Array(&[STRING, STRING, Skip(3)])]),
            ]),
        ],
    },
    write(20, "DeleteTopics"),
    Api {
        key: 21,
        name: "DeleteRecords",
        class: Class::Write,
        flexible: 2,
        latest: 2,
        request: &[Array(&[NAME, Array(&[PARTITION, OFFSET])])],
        reply: &[THROTTLE, Array(&[STRING, Array(&[PARTITION, OFFSET, ERROR])])],
    },
    Api {
        key: 22,
        name: "InitProducerId",
        class: Class::Write,
        flexible: 2,
        latest: 6,
        request: &[],
        reply: &[THROTTLE, ERROR],
    },
    Api {
        key: ADD_PARTITIONS_TO_TXN,
        name: "AddPartitionsToTxn",
        class: Class::Read,
        flexible: 3,
        latest: 3,
        request: &[STRING, PRODUCER, Array(&[NAME, Integers(4)])],
        reply: &[THROTTLE, Array(&[STRING, ERRORS])],
    },
    Api {
        key: 25,
        name: "AddOffsetsToTxn",
        class: Class::Read,
        flexible: 3,
        latest: 4,
        request: &[],
        reply: &[THROTTLE, ERROR],
    },
    Api {
        key: 26,
        name: "EndTxn",
        class: Class::Write,
        flexible: 3,
        latest: 5,
        request: &[STRING, PRODUCER, Fixed(1, Meaning::Committed)],
        reply: &[THROTTLE, ERROR],
    },
    Api {
        key: 28,
        name: "TxnOffsetCommit",
        class: Class::Read,
        flexible: 3,
        latest: 6,
        request: &[
            STRING,
            STRING,
            PRODUCER,
            Since(3, &[EPOCH, STRING, STRING]),
            Array(&[Topic(6), Array(&[PARTITION, OFFSET, Since(2, &[EPOCH]), STRING])]),
        ],
        reply: &[THROTTLE, Array(&[Topic(6), ERRORS])],
    },
    write(30, "CreateAcls"),
    write(31, "DeleteAcls"),
    write(33, "AlterConfigs"),
    Api {
        key: 36,
        name: "SaslAuthenticate",
        class: Class::Login,
        flexible: 2,
        latest: 2,
        request: &[],
        reply: &[ERROR],
    },
    write(37, "CreatePartitions"),
    write(42, "DeleteGroups"),
    write(44, "IncrementalAlterConfigs"),
    write(47, "OffsetDelete"),
    Api {
        key: SHARE_FETCH,
        name: "ShareFetch",
        class: Class::Poll,
        flexible: 0,
        latest: 2,
        request: &[
            STRING,
            STRING,
            SESSION_EPOCH,
            TIME_LIMIT,
            Skip(4 + 4),
            Since(1, &[Skip(4 + 4)]),
            Since(2, &[Skip(1 + 1)]),
            Array(&[Topic(0), Array(&[PARTITION, Between(0, 0, &[Skip(4)]), ACKNOWLEDGEMENTS])]),
        ],
        reply: &[
            THROTTLE,
            ERROR,
            STRING,
            Since(1, &[TIME_LIMIT]),
            Array(&[
                Topic(0),
                Array(&[
                    PARTITION,
                    ERROR,
                    STRING,
                    ERROR,
                    STRING,
                    LEADER,
                    Records,
                    Array(&[OFFSET, OFFSET, Skip(2)]),
                ]),
            ]),
        ],
    },
    Api {
        key: 79,
        name: "ShareAcknowledge",
        class: Class::Write,
        flexible: 0,
        latest: 2,
        request: &[
            STRING,
            STRING,
            SESSION_EPOCH,
            Since(2, &[Skip(1)]),
            Array(&[Topic(0), Array(&[PARTITION, ACKNOWLEDGEMENTS])]),
        ],
        reply: &[
            THROTTLE,
            ERROR,
            STRING,
            Since(2, &[TIME_LIMIT]),
            Array(&[Topic(0), Array(&[PARTITION, ERROR, STRING, LEADER])]),
        ],
    },
];
