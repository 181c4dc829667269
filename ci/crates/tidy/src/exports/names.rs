//! Name resolution: from a path in a module to the item that it names.

use std::collections::BTreeSet;

use syn::{Attribute, Ident, Item, Visibility};

use super::crates::{Crates, Import, crate_name, is_hidden};

/// A module and a function may have the same name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Namespace {
    Types,
    Values,
}

/// Where an item is defined.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Definition {
    /// In the workspace, at a path such as `danso_vocab::history::History`.
    Local(String, Namespace),
    /// In another crate, such as `std::time::Duration`.
    Foreign(String),
}

impl Definition {
    pub(super) fn new(module: &str, header: &Header) -> Self {
        Self::Local(format!("{module}::{}", header.name), header.namespace)
    }
}

/// The meaning of a name in a module.
pub(super) struct Binding {
    pub(super) definition: Definition,
    pub(super) is_public: bool,
    /// Whether the name or the item itself is hidden.
    pub(super) is_hidden: bool,
    /// Whether only the module and its descendants can use the name.
    is_private: bool,
    is_item_hidden: bool,
}

/// The parts that all named items have.
pub(super) struct Header<'a> {
    pub(super) name: &'a Ident,
    pub(super) attributes: &'a [Attribute],
    visibility: &'a Visibility,
    namespace: Namespace,
}

impl<'a> Header<'a> {
    pub(super) fn new(item: &'a Item) -> Option<Self> {
        use Namespace::{Types, Values};
        let (name, attributes, visibility, namespace) = match item {
            Item::Const(item) => (&item.ident, &item.attrs, &item.vis, Values),
            Item::Enum(item) => (&item.ident, &item.attrs, &item.vis, Types),
            Item::Fn(item) => (&item.sig.ident, &item.attrs, &item.vis, Values),
            Item::Mod(item) => (&item.ident, &item.attrs, &item.vis, Types),
            Item::Static(item) => (&item.ident, &item.attrs, &item.vis, Values),
            Item::Struct(item) => (&item.ident, &item.attrs, &item.vis, Types),
            Item::Trait(item) => (&item.ident, &item.attrs, &item.vis, Types),
            Item::Type(item) => (&item.ident, &item.attrs, &item.vis, Types),
            Item::Union(item) => (&item.ident, &item.attrs, &item.vis, Types),
            _ => return None,
        };
        Some(Self { name, attributes, visibility, namespace })
    }
}

pub(super) fn is_public(visibility: &Visibility) -> bool {
    matches!(visibility, Visibility::Public(_))
}

/// Resolves names. Imports may refer to each other in cycles, so it records the open lookups.
pub(super) struct Resolver<'a> {
    crates: &'a Crates,
    open: Vec<(String, String, Namespace)>,
}

impl<'a> Resolver<'a> {
    pub(super) fn new(crates: &'a Crates) -> Self {
        Self { crates, open: Vec::new() }
    }

    /// The names that a module defines or imports, including those of its globs.
    pub(super) fn names(&mut self, module: &str) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        let mut visited = BTreeSet::new();
        let mut pending = vec![module.to_owned()];
        while let Some(path) = pending.pop() {
            let Some(module) = self.crates.module(&path) else {
                panic!("cannot list the names of {path}::*: export them one by one");
            };
            if !visited.insert(path.clone()) {
                continue;
            }
            let headers = module.items.iter().filter_map(Header::new);
            let public = headers.filter(|header| is_public(header.visibility));
            names.extend(public.map(|header| header.name.to_string()));
            for import in module.imports.iter().filter(|import| is_public(&import.visibility)) {
                match (&import.name, self.glob_source(&path, import)) {
                    (Some(name), _) => names.extend([name.clone()]),
                    (None, Some(source)) => pending.push(source),
                    (None, None) => panic!("cannot list the names of {:?} in {path}", import.path),
                }
            }
        }
        names
    }

    pub(super) fn resolve_type(&mut self, module: &str, path: &syn::Path) -> Option<Definition> {
        let names: Vec<_> = path.segments.iter().map(|segment| segment.ident.to_string()).collect();
        Some(self.resolve(module, &names, Namespace::Types)?.definition)
    }

    /// The item that `path` names in `module`. A first segment that is unknown names another crate.
    fn resolve(&mut self, module: &str, path: &[String], namespace: Namespace) -> Option<Binding> {
        let (name, parents) = path.split_last()?;
        if parents.is_empty() {
            let start = || Some(Binding::from_definition(self.start(module, name)));
            let fallback = if namespace == Namespace::Types { start() } else { None };
            return self.lookup(module, name, namespace).or(fallback);
        }
        match self.resolve(module, parents, Namespace::Types)?.definition {
            Definition::Local(parent, _) if name == "super" => {
                Some(Binding::from_definition(self.start(&parent, name)))
            }
            Definition::Local(parent, _) => self.lookup(&parent, name, namespace),
            Definition::Foreign(parent) => {
                Some(Binding::from_definition(Definition::Foreign(format!("{parent}::{name}"))))
            }
        }
    }

    /// The meaning of a first segment that the module does not bind.
    fn start(&self, module: &str, name: &str) -> Definition {
        let path = match name {
            "crate" => crate_name(module),
            "self" => module,
            "super" => module.rsplit_once("::").map_or(module, |(parent, _)| parent),
            _ if self.crates.contains(name) => name,
            _ => return Definition::Foreign(name.to_owned()),
        };
        Definition::Local(path.to_owned(), Namespace::Types)
    }

    pub(super) fn lookup(
        &mut self,
        module: &str,
        name: &str,
        namespace: Namespace,
    ) -> Option<Binding> {
        let key = (module.to_owned(), name.to_owned(), namespace);
        if self.open.contains(&key) || ["crate", "self", "super"].contains(&name) {
            return None;
        }
        self.open.push(key);
        let binding = self
            .defined(module, name, namespace)
            .or_else(|| self.imported(module, name, namespace))
            .or_else(|| self.imported_by_glob(module, name, namespace));
        self.open.pop();
        binding
    }

    fn defined(&self, module: &str, name: &str, namespace: Namespace) -> Option<Binding> {
        let mut headers = self.crates.module(module)?.items.iter().filter_map(Header::new);
        let header = headers.find(|header| header.namespace == namespace && header.name == name)?;
        Some(Binding {
            definition: Definition::new(module, &header),
            is_public: is_public(header.visibility),
            is_hidden: is_hidden(header.attributes),
            is_private: matches!(header.visibility, Visibility::Inherited),
            is_item_hidden: is_hidden(header.attributes),
        })
    }

    fn imported(&mut self, module: &str, name: &str, namespace: Namespace) -> Option<Binding> {
        let imports = self.crates.module(module)?.imports.iter();
        imports.filter(|import| import.name.as_deref() == Some(name)).find_map(|import| {
            let source = self.resolve(module, &import.path, namespace)?;
            Some(Binding { is_hidden: source.is_item_hidden, ..source }.through(import))
        })
    }

    fn imported_by_glob(
        &mut self,
        module: &str,
        name: &str,
        namespace: Namespace,
    ) -> Option<Binding> {
        let imports = self.crates.module(module)?.imports.iter();
        imports.filter(|import| import.name.is_none()).find_map(|import| {
            let source = self.glob_source(module, import)?;
            let binding = self.lookup(&source, name, namespace)?;
            let is_visible = !binding.is_private || module.starts_with(&format!("{source}::"));
            is_visible.then(|| binding.through(import))
        })
    }

    /// The path before the `*` of an import, if it is a glob of the workspace.
    fn glob_source(&mut self, module: &str, import: &Import) -> Option<String> {
        if import.name.is_some() {
            return None;
        }
        match self.resolve(module, &import.path, Namespace::Types)?.definition {
            Definition::Local(source, _) => Some(source),
            Definition::Foreign(_) => None,
        }
    }
}

impl Binding {
    fn from_definition(definition: Definition) -> Self {
        Self {
            definition,
            is_public: true,
            is_hidden: false,
            is_private: false,
            is_item_hidden: false,
        }
    }

    fn through(self, import: &Import) -> Self {
        Self {
            is_public: self.is_public && is_public(&import.visibility),
            is_hidden: self.is_hidden || import.is_hidden,
            is_private: matches!(import.visibility, Visibility::Inherited),
            ..self
        }
    }
}
