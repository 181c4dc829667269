use super::*;

#[test]
fn only_listed_errors_are_definite() {
    let undone = |code| match Trouble::from(Error::Refused(code, "no".to_owned())) {
        Trouble::Refused { undone, .. } => undone,
        Trouble::Broken(_) => panic!("the session continues"),
    };
    assert!(undone(1213) && undone(1047));
    // A constraint, an error of a commit, a statement that was killed.
    assert!(!undone(1062) && !undone(1180) && !undone(1317));
    let closed = Error::from(io::Error::from(io::ErrorKind::UnexpectedEof));
    assert_eq!(Trouble::from(closed), Trouble::Broken("connection-lost".to_owned()));
}

#[test]
fn errors_come_with_and_without_a_state() {
    for packet in
        [&b"\xff\x10\x04#08004Too many connections"[..], b"\xff\x10\x04Too many connections"]
    {
        let Err(Error::Refused(code, why)) = refused(packet.to_vec()) else { panic!("an error") };
        assert_eq!((code, &*why), (1040, "Too many connections"));
    }
    assert_eq!(refused(vec![0]).unwrap(), [0]);
    assert!(matches!(refused(vec![0xff, 1]), Err(Error::Broken(_))));
}
