//! Finds all public paths of a crate, and chooses the one at which each item is described.

use std::collections::{BTreeMap, BTreeSet};

use syn::{Item, Type};

use super::Library;
use super::crates::Crates;
use super::names::{Definition, Namespace, Resolver};

/// The public paths of each exported item. The first is its main path.
pub(super) struct PublicPaths(BTreeMap<Definition, Vec<String>>);

impl PublicPaths {
    pub(super) fn new(crates: &Crates, library: &Library, stored: &BTreeSet<String>) -> Self {
        let mut paths = Self(BTreeMap::new());
        paths.add_children(crates, library, library.name, &mut vec![library.name.to_owned()]);
        paths.add_types_of_constants(crates);
        let described: BTreeSet<&str> = stored
            .iter()
            .filter_map(|line| line.split_once(": "))
            .filter(|(_, description)| !description.starts_with("use "))
            .map(|(path, _)| path)
            .collect();
        for candidates in paths.0.values_mut() {
            candidates.sort_by_cached_key(|path| {
                let is_new = !described.contains(path.as_str());
                (is_new, path.contains("::prelude::"), path.matches("::").count(), path.clone())
            });
        }
        paths
    }

    /// Adds the names of the last of `modules`, which users reach as `prefix` through the others.
    fn add_children(
        &mut self,
        crates: &Crates,
        library: &Library,
        prefix: &str,
        modules: &mut Vec<String>,
    ) {
        let module = modules[modules.len() - 1].clone();
        let mut resolver = Resolver::new(crates);
        for name in resolver.names(&module) {
            let path = format!("{prefix}::{name}");
            if library.internal.contains(&path.as_str()) {
                continue;
            }
            let bindings = [Namespace::Types, Namespace::Values]
                .map(|namespace| resolver.lookup(&module, &name, namespace));
            assert!(bindings.iter().any(Option::is_some), "cannot find the definition of {path}");
            for binding in bindings.into_iter().flatten() {
                if !binding.is_public || binding.is_hidden {
                    continue;
                }
                if let Definition::Local(child, Namespace::Types) = &binding.definition
                    && crates.module(child).is_some()
                    && !modules.contains(child)
                {
                    modules.push(child.clone());
                    self.add_children(crates, library, &path, modules);
                    modules.pop();
                }
                self.0.entry(binding.definition).or_default().push(path.clone());
            }
        }
    }

    /// Users reach the members of a constant even if they cannot name its type.
    fn add_types_of_constants(&mut self, crates: &Crates) {
        let types: Vec<_> =
            self.0.keys().filter_map(|definition| type_of_constant(crates, definition)).collect();
        for definition in types {
            if let Definition::Local(path, _) = &definition
                && let Some((_, name)) = path.rsplit_once("::")
            {
                let unnamed = format!("_::{name}");
                self.0.entry(definition).or_insert(vec![unnamed]);
            }
        }
    }

    pub(super) fn main(&self, definition: &Definition) -> Option<&str> {
        self.0.get(definition).map(|paths| paths[0].as_str())
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&Definition, &Vec<String>)> {
        self.0.iter()
    }
}

fn type_of_constant(crates: &Crates, definition: &Definition) -> Option<Definition> {
    let Definition::Local(path, Namespace::Values) = definition else { return None };
    let (module, name) = path.rsplit_once("::")?;
    let declared = crates.module(module)?.items.iter().find_map(|item| match item {
        Item::Const(constant) if constant.ident == name => Some(&*constant.ty),
        _ => None,
    });
    let Type::Path(named) = declared? else { return None };
    Resolver::new(crates).resolve_type(module, &named.path)
}
