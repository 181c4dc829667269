//! Reads the modules of a crate when it is first needed, without tests and function bodies.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};
use syn::{Attribute, Item, UseTree, Visibility};

use super::macros;

/// The items of a module, and the names that it imports.
#[derive(Default)]
pub(super) struct Module {
    pub(super) items: Vec<Item>,
    pub(super) imports: Vec<Import>,
}

/// One name or glob of a `use` declaration.
pub(super) struct Import {
    /// `None` for a glob.
    pub(super) name: Option<String>,
    pub(super) path: Vec<String>,
    pub(super) visibility: Visibility,
    pub(super) is_hidden: bool,
}

/// The modules of a crate, by paths such as `danso_vocab::codec`.
pub(super) type Modules = BTreeMap<String, Module>;

/// The crates of the workspace.
pub(super) struct Crates(BTreeMap<String, (PathBuf, OnceCell<Modules>)>);

impl Crates {
    pub(super) fn new(roots: &BTreeMap<String, PathBuf>) -> Self {
        let unread =
            |(name, root): (&String, &PathBuf)| (name.clone(), (root.clone(), OnceCell::new()));
        Self(roots.iter().map(unread).collect())
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    pub(super) fn modules(&self, name: &str) -> &Modules {
        let (root, modules) = &self.0[name];
        modules.get_or_init(|| {
            let mut modules = Modules::new();
            add_module(&mut modules, name, &root.with_file_name(""), read_items(root));
            macros::expand(&mut modules);
            modules
        })
    }

    pub(super) fn module(&self, path: &str) -> Option<&Module> {
        self.modules(crate_name(path)).get(path)
    }
}

pub(super) fn crate_name(path: &str) -> &str {
    path.split_once("::").map_or(path, |(name, _)| name)
}

/// Whether one of the attributes is `#[name(argument)]`.
fn has_attribute(attributes: &[Attribute], name: &str, argument: &str) -> bool {
    let mut lists = attributes.iter().filter_map(|attribute| attribute.meta.require_list().ok());
    lists.any(|list| list.path.is_ident(name) && list.tokens.to_string() == argument)
}

/// Whether the item is `#[doc(hidden)]`, or only exists in tests.
pub(super) fn is_hidden(attributes: &[Attribute]) -> bool {
    has_attribute(attributes, "doc", "hidden") || has_attribute(attributes, "cfg", "test")
}

/// Adds a module and its descendants, whose files are in `folder`.
fn add_module(modules: &mut Modules, path: &str, folder: &Path, items: Vec<Item>) {
    let mut module = Module::default();
    for item in items {
        match item {
            Item::Mod(child) if has_attribute(&child.attrs, "cfg", "test") => {}
            Item::Mod(mut child) => {
                let folder = folder.join(child.ident.to_string());
                let items = match child.content.take() {
                    Some((_, items)) => items,
                    None if folder.join("mod.rs").exists() => read_items(&folder.join("mod.rs")),
                    None => read_items(&folder.with_extension("rs")),
                };
                add_module(modules, &format!("{path}::{}", child.ident), &folder, items);
                module.items.push(Item::Mod(child));
            }
            Item::Use(declaration) => {
                for (name, path) in flatten(&declaration.tree, Vec::new()) {
                    let visibility = declaration.vis.clone();
                    let is_hidden = is_hidden(&declaration.attrs);
                    module.imports.push(Import { name, path, visibility, is_hidden });
                }
            }
            item => module.items.push(item),
        }
    }
    modules.insert(path.to_owned(), module);
}

/// The name and the path of each leaf of a `use` declaration.
fn flatten(tree: &UseTree, mut path: Vec<String>) -> Vec<(Option<String>, Vec<String>)> {
    let (last, alias) = match tree {
        UseTree::Path(inner) => {
            path.push(inner.ident.to_string());
            return flatten(&inner.tree, path);
        }
        UseTree::Group(group) => {
            return group.items.iter().flat_map(|tree| flatten(tree, path.clone())).collect();
        }
        UseTree::Glob(_) => return vec![(None, path)],
        UseTree::Name(leaf) => (&leaf.ident, None),
        UseTree::Rename(leaf) => (&leaf.ident, Some(leaf.rename.to_string())),
    };
    if last != "self" {
        path.push(last.to_string());
    }
    vec![(alias.or_else(|| path.last().cloned()), path)]
}

fn read_items(file: &Path) -> Vec<Item> {
    let parse = || -> Result<syn::File, Box<dyn std::error::Error>> {
        // Each doc comment would become an attribute, which triples the time.
        let source = std::fs::read_to_string(file)?;
        let is_code = |line: &&str| !line.trim_start().starts_with("//") || line.contains('"');
        let code = source.lines().filter(is_code).collect::<Vec<_>>().join("\n");
        Ok(syn::parse2(without_bodies(code.parse()?))?)
    };
    parse().unwrap_or_else(|error| panic!("cannot read {}: {error}", file.display())).items
}

/// Empties the bodies of functions, which would take most of the parser's time.
fn without_bodies(tokens: TokenStream) -> TokenStream {
    let mut is_after_fn = false;
    let mut is_in_signature = false;
    let shorten = |token: TokenTree| {
        is_in_signature |= is_after_fn && matches!(token, TokenTree::Ident(_));
        is_after_fn = matches!(&token, TokenTree::Ident(word) if word == "fn");
        match token {
            TokenTree::Group(group) if group.delimiter() == Delimiter::Brace => {
                let is_body = std::mem::take(&mut is_in_signature);
                let kept =
                    if is_body { TokenStream::new() } else { without_bodies(group.stream()) };
                Group::new(Delimiter::Brace, kept).into()
            }
            TokenTree::Punct(mark) if mark.as_char() == ';' => {
                is_in_signature = false;
                mark.into()
            }
            token => token,
        }
    };
    tokens.into_iter().map(shorten).collect()
}
