use std::collections::BTreeSet;

use tempfile::TempDir;

use super::Library;

/// A workspace whose crate `api` is described. Each top-level folder is a crate.
struct Workspace(TempDir);

impl Workspace {
    fn new(files: &[(&str, &str)]) -> Self {
        let workspace = Self(tempfile::tempdir().unwrap());
        for (name, source) in files {
            workspace.write(name, source);
        }
        workspace
    }

    fn write(&self, name: &str, source: &str) {
        let file = self.0.path().join(name);
        std::fs::create_dir_all(file.parent().unwrap()).unwrap();
        std::fs::write(file, source).unwrap();
    }

    fn library(&self) -> Library<'static> {
        let entries = std::fs::read_dir(self.0.path()).unwrap().map(Result::unwrap);
        let roots = entries
            .map(|entry| (entry.file_name().into_string().unwrap(), entry.path().join("lib.rs")))
            .collect();
        Library { name: "api", roots, internal: &["api::internal"] }
    }

    fn exports(&self) -> BTreeSet<String> {
        self.library().exports(&BTreeSet::new())
    }
}

fn exports(source: &str) -> BTreeSet<String> {
    Workspace::new(&[("api/lib.rs", source)]).exports()
}

fn lines(text: &str) -> BTreeSet<String> {
    text.trim().lines().map(|line| line.trim().to_owned()).collect()
}

#[test]
fn each_kind_of_item_has_its_lines() {
    let source = "
        use std::fmt;
        use std::time::Duration as Span;
        #[derive(Clone)]
        pub struct Open { pub b: Span, pub a: fn(name: u8) }
        pub struct Closed<X>(pub X, u8);
        #[non_exhaustive]
        pub enum Growing { One(u8), #[non_exhaustive] Two { x: Unnamed } }
        pub enum Fixed { B, A }
        pub trait Model: Send {
            type State: Clone;
            fn step(&self, state: &Self::State);
            fn name(&self) -> &str { \"\" }
        }
        pub const LIMIT: usize = 1;
        pub static NAMES: &[&str] = &[];
        pub type Pair<'a, X> = (&'a X, Open);
        pub async fn run<M>(model: M) -> <M as Model>::State where M: Model {}
        impl Open { pub const ZERO: u8 = 0; pub fn with(mut self, _: u8) -> Self {} fn private() {} }
        impl<X: Copy> Closed<X> { pub fn get(&self) -> X {} }
        impl fmt::Display for Open {}
        impl Iterator for Fixed { type Item = u8; }
        impl From<Open> for String {}
        impl From<Unnamed> for Open {}
        impl<M: Model> Model for Box<M> { type State = M::State; }
        mod private { pub struct Unnamed; }
        use private::Unnamed;
    ";
    let expected = "
        api::Open: struct {a, b}
        api::Open: impl Clone
        api::Open: impl Display
        api::Open: impl From<api::Open> for String
        api::Open::a: field fn(u8)
        api::Open::b: field std::time::Duration
        api::Open::ZERO: const u8
        api::Open::with: fn(self, u8) -> api::Open
        api::Closed: struct<T1> with private fields
        api::Closed::0: field T1
        api::Closed::get: fn(&self) -> T1 in impl<T1: Copy> api::Closed<T1>
        api::Growing: enum non_exhaustive
        api::Growing::One: variant (0)
        api::Growing::One::0: field u8
        api::Growing::Two: variant non_exhaustive
        api::Growing::Two::x: field _::Unnamed
        api::Fixed: enum {A, B}
        api::Fixed: impl Iterator {Item = u8}
        api::Fixed::A: variant
        api::Fixed::B: variant
        api::Model: trait: Send {State, step}
        api::Model: impl<T1: api::Model> api::Model for Box<T1> {State = T1::State}
        api::Model::State: required type: Clone
        api::Model::step: required fn(&self, &Self::State)
        api::Model::name: provided fn(&self) -> &str
        api::LIMIT: const usize
        api::NAMES: static &[&str]
        api::Pair: type<'l1, T1> = (&'l1 T1, api::Open)
        api::run: async fn<T1>(T1) -> <T1 as api::Model>::State where T1: api::Model
    ";
    assert_eq!(exports(source), lines(expected));
}

#[test]
fn imports_are_followed_through_globs_aliases_and_crates() {
    let api = "
        pub use base::{check, types::{self as data, Id as Key}};
        pub use std::time::Duration;
        pub mod prelude { pub use base::types::*; pub fn shadowed(_: u8) {} }
    ";
    let types =
        "pub use crate::types::*; pub struct Id; pub fn shadowed() {} pub(crate) fn no() {}";
    let workspace = Workspace::new(&[
        ("api/lib.rs", api),
        ("base/lib.rs", "pub mod check; pub mod types; pub use check::check;"),
        ("base/check/mod.rs", "use super::types::*; pub fn check(id: Id) {}"),
        ("base/types.rs", types),
    ]);
    let expected = "
        api::Duration: use std::time::Duration
        api::Key: struct
        api::check: mod
        api::check: fn(api::Key)
        api::check::check: use api::check
        api::data: mod
        api::data::Id: use api::Key
        api::data::shadowed: fn()
        api::prelude: mod
        api::prelude::Id: use api::Key
        api::prelude::shadowed: fn(u8)
    ";
    assert_eq!(workspace.exports(), lines(expected));
}

#[test]
fn hidden_internal_and_private_items_are_left_out() {
    let source = "
        #[doc(hidden)] pub mod hidden { pub struct Shown; pub struct Other; }
        pub use hidden::Shown;
        #[doc(hidden)] pub use hidden::Other;
        pub mod internal { pub fn search() {} }
        #[cfg(test)] pub mod tests;
        pub(crate) fn restricted() {}
        impl Shown { #[doc(hidden)] pub fn a() {} #[cfg(test)] pub fn b() {} pub(crate) fn c() {} }
        #[cfg(test)] impl Default for Shown {}
        impl Default for Other {}
    ";
    assert_eq!(exports(source), lines("api::Shown: struct"));
}

#[test]
fn moving_items_and_renaming_parameters_changes_no_line() {
    let before = "
        pub mod codec {
            #[derive(Debug)]
            pub struct Reader { pub strict: bool, pub limit: u8 }
            impl Reader { pub fn read<'a, R: std::io::Read>(input: &'a R) -> Self {} }
        }
    ";
    let moved = "
        use std::io::Read;
        use crate::Reader;
        impl core::fmt::Debug for Reader {}
        impl Reader { pub fn read<'s, S: Read>(mut source: &'s S) -> Reader {} }
    ";
    let after = Workspace::new(&[
        ("api/lib.rs", "pub mod codec { pub use import::Reader; }"),
        ("import/lib.rs", "mod methods; pub struct Reader { pub limit: u8, pub strict: bool }"),
        ("import/methods.rs", moved),
    ]);
    assert_eq!(after.exports(), exports(before));
}

#[test]
fn only_incompatible_changes_remove_a_line() {
    let source = "
        #[derive(Clone)] pub struct Open { pub a: u8 }
        #[non_exhaustive] pub struct Growing { pub b: u8 }
        pub struct Closed { c: u8 }
        pub enum Fixed { A { d: u8 } }
        #[non_exhaustive] pub enum Kinds { B }
        pub trait Model { fn step(&self); fn name(&self) {} }
        pub fn run(open: &Open) {}
    ";
    let before = exports(source);
    for (old, new, is_compatible) in [
        ("pub a: u8", "pub a: u8, pub z: u8", false),
        ("pub a: u8", "pub a: u8, z: u8", false),
        ("pub a: u8", "pub a: u8, #[doc(hidden)] pub z: u8", false),
        ("pub a: u8", "pub a: u16", false),
        ("#[derive(Clone)]", "", false),
        ("#[derive(Clone)]", "#[derive(Clone)] #[non_exhaustive]", false),
        ("d: u8 }", "d: u8 }, Z", false),
        ("d: u8", "d: u8, z: u8", false),
        ("fn step(&self);", "fn step(&self); fn z();", false),
        ("fn step(&self);", "fn step(&self); #[doc(hidden)] fn z();", false),
        ("fn step(&self);", "fn step(&mut self);", false),
        ("fn name(&self) {}", "fn name(&self);", false),
        ("trait Model", "trait Model: Send", false),
        ("&Open", "&Closed", false),
        ("pub fn run", "pub(crate) fn run", false),
        ("pub fn run", "#[doc(hidden)] pub fn run", false),
        ("#[derive(Clone)]", "#[derive(Clone, Debug)]", true),
        ("pub b: u8", "pub b: u8, pub z: u8", true),
        ("c: u8", "z: u16", true),
        ("{ B }", "{ B, Z }", true),
        ("fn step(&self);", "fn step(&self); fn z() {}", true),
    ] {
        let after = exports(&source.replace(old, new));
        assert_eq!(before.is_subset(&after), is_compatible, "{old} -> {new}");
    }
}

#[test]
fn the_type_of_a_constant_is_described_without_a_public_path() {
    let source = "mod spec { pub struct Spec(pub u8); } pub const SET: spec::Spec = spec::Spec(1);";
    let expected = "api::SET: const _::Spec\n_::Spec: struct (0)\n_::Spec::0: field u8";
    assert_eq!(exports(source), lines(expected));
}

#[test]
fn a_simple_macro_is_expanded() {
    let source = "
        macro_rules! named { ($name:ident, $id:ty) => {
            pub struct $name;
            impl From<$id> for $crate::$name {}
        }; }
        named!(Stack, u8);
    ";
    assert_eq!(exports(source), lines("api::Stack: struct\napi::Stack: impl From<u8>"));
}

#[test]
#[should_panic(expected = "cannot expand ids! in api::ids")]
fn a_macro_that_declares_a_public_item_is_rejected() {
    exports("pub fn f() {} pub mod ids { ids! { pub struct Id; } }");
}

#[test]
#[should_panic(expected = "cannot expand ordered! in api")]
fn a_macro_that_names_an_exported_type_is_rejected() {
    exports("pub struct Id; ordered!(Id);");
}

#[test]
#[should_panic(expected = "cannot find the definition of api::Id")]
fn an_export_without_a_definition_is_rejected() {
    exports("mod ids { ids! { pub struct Id; } } pub use ids::Id;");
}

#[test]
fn an_update_adds_lines_and_never_removes_one() {
    let workspace = Workspace::new(&[("api/lib.rs", "pub mod a { pub fn f() {} }"), ("list", "")]);
    let list = workspace.0.path().join("list");
    let check = |may_add| workspace.library().check_list(&list, may_add);
    assert!(check(false).unwrap_err().contains("+ api::a::f: fn()\n"));
    assert_eq!((check(true), check(false)), (Ok(()), Ok(())));

    // The shorter path does not replace the stored one.
    workspace.write("api/lib.rs", "pub mod a { pub fn f() {} } pub use a::f;");
    assert!(check(false).unwrap_err().starts_with("+ api::f: use api::a::f\n"));
    assert_eq!((check(true), check(false)), (Ok(()), Ok(())));

    let stored = std::fs::read_to_string(&list).unwrap();
    workspace.write("api/lib.rs", "pub mod a { pub fn f(_: u8) {} } pub use a::f;");
    for may_add in [false, true] {
        assert!(check(may_add).unwrap_err().starts_with("- api::a::f: fn()\n"));
        assert_eq!(std::fs::read_to_string(&list).unwrap(), stored);
    }
}
