//! Writes the lines of each exported item and of its `impl` blocks.

use std::collections::BTreeSet;

use syn::punctuated::Punctuated;
use syn::visit_mut::VisitMut;
use syn::{Attribute, Fields, ImplItem, Item, Token, TraitItem};

use super::crates::{Crates, crate_name, is_hidden};
use super::macros;
use super::names::{Definition, Header, Namespace, Resolver, is_public};
use super::paths::PublicPaths;
use super::signature::{Scope, text};

pub(super) fn describe(crates: &Crates, paths: &PublicPaths) -> BTreeSet<String> {
    let mut lines = Lines::default();
    // By the orphan rule, only these crates can implement anything that consists of exported items.
    let mut defining_crates = BTreeSet::new();
    for (definition, public) in paths.iter() {
        let (described, original) = match definition {
            Definition::Foreign(original) => (0, original),
            Definition::Local(path, Namespace::Types) if crates.module(path).is_some() => {
                // A module has no identity: a list of imports can replace it.
                lines.0.extend(public.iter().map(|path| format!("{path}: mod")));
                continue;
            }
            Definition::Local(path, _) => {
                defining_crates.insert(crate_name(path));
                (1, &public[0])
            }
        };
        for alias in &public[described..] {
            lines.add(alias, &format!("use {original}"));
        }
    }
    for (path, module) in defining_crates.into_iter().flat_map(|name| crates.modules(name)) {
        let scope = Scope::new(crates, paths, path);
        for item in &module.items {
            if let Some(header) = Header::new(item)
                && let Some(main) = paths.main(&Definition::new(path, &header))
            {
                lines.add_item(main, item, &scope);
                lines.add_derives(main, header.attributes);
            } else if let Item::Impl(block) = item {
                lines.add_impl(block, &scope);
            } else if let Some(call) = macros::invocation(item) {
                reject_exporting_macro(call, crates, paths, path);
            }
        }
    }
    lines.0
}

fn reject_exporting_macro(call: &syn::Macro, crates: &Crates, paths: &PublicPaths, module: &str) {
    let is_exported = |name: &str| {
        let binding = Resolver::new(crates).lookup(module, name, Namespace::Types);
        binding.is_some_and(|binding| paths.main(&binding.definition).is_some())
    };
    let is_module_exported =
        paths.main(&Definition::Local(module.to_owned(), Namespace::Types)).is_some();
    assert!(
        !macros::may_export(call, is_module_exported, is_exported),
        "cannot expand {}! in {module}, which may generate exported items: write them out",
        text(&call.path)
    );
}

#[derive(Default)]
struct Lines(BTreeSet<String>);

impl Lines {
    fn add(&mut self, path: &str, description: &str) {
        self.0.insert(format!("{path}: {description}"));
    }

    fn add_item(&mut self, path: &str, item: &Item, scope: &Scope) {
        let description = match item {
            Item::Const(item) => format!("const {}", scope.clone().write_type(&item.ty)),
            Item::Static(item) => format!("static {}", scope.clone().write_type(&item.ty)),
            Item::Fn(item) => scope.write_function(&item.sig),
            Item::Type(item) => {
                let mut scope = scope.with_generics(&item.generics);
                let (parameters, clause) = scope.write_generics(&item.generics);
                format!("type{parameters}{clause} = {}", scope.write_type(&item.ty))
            }
            Item::Struct(item) => {
                let mut scope = scope.with_generics(&item.generics);
                let (parameters, clause) = scope.write_generics(&item.generics);
                let fields = self.add_fields(path, &item.fields, &item.attrs, false, &mut scope);
                format!("struct{parameters}{clause}{fields}")
            }
            Item::Enum(item) => self.add_variants(path, item, scope),
            Item::Trait(item) => self.add_trait_items(path, item, scope),
            Item::Mod(_) => return,
            _ => panic!("cannot describe {path}: unions are not supported"),
        };
        self.add(path, &description);
    }

    /// Adds the public fields of a struct or variant, and returns what a literal of it must name.
    fn add_fields(
        &mut self,
        path: &str,
        fields: &Fields,
        attributes: &[Attribute],
        is_variant: bool,
        scope: &mut Scope,
    ) -> String {
        let mut names = BTreeSet::new();
        for (index, field) in fields.iter().enumerate() {
            if !is_variant && !is_public(&field.vis) {
                continue;
            }
            let name = field.ident.as_ref().map_or(index.to_string(), ToString::to_string);
            if !is_hidden(&field.attrs) {
                let description = format!("field {}", scope.write_type(&field.ty));
                self.add(&format!("{path}::{name}"), &description);
            }
            names.insert(name);
        }
        if is_non_exhaustive(attributes) {
            return " non_exhaustive".to_owned();
        }
        match fields {
            _ if names.len() < fields.len() => " with private fields".to_owned(),
            Fields::Named(_) => format!(" {{{}}}", joined(names)),
            Fields::Unnamed(_) => format!(" ({})", joined(names)),
            Fields::Unit => String::new(),
        }
    }

    /// Adds the variants of an enum, and returns its own description.
    fn add_variants(&mut self, path: &str, item: &syn::ItemEnum, scope: &Scope) -> String {
        let mut scope = scope.with_generics(&item.generics);
        for variant in item.variants.iter().filter(|variant| !is_hidden(&variant.attrs)) {
            let path = format!("{path}::{}", variant.ident);
            let fields = self.add_fields(&path, &variant.fields, &variant.attrs, true, &mut scope);
            self.add(&path, &format!("variant{fields}"));
        }
        let (parameters, clause) = scope.write_generics(&item.generics);
        if is_non_exhaustive(&item.attrs) {
            return format!("enum{parameters}{clause} non_exhaustive");
        }
        let names = item.variants.iter().map(|variant| variant.ident.to_string()).collect();
        format!("enum{parameters}{clause} {{{}}}", joined(names))
    }

    /// Adds the items of a trait, and returns its own description.
    fn add_trait_items(&mut self, path: &str, item: &syn::ItemTrait, scope: &Scope) -> String {
        let mut scope = scope.with_generics(&item.generics);
        let mut required = BTreeSet::new();
        for member in &item.items {
            let (name, attributes, is_provided, description) = match member {
                TraitItem::Fn(member) => {
                    let description = scope.write_function(&member.sig);
                    (&member.sig.ident, &member.attrs, member.default.is_some(), description)
                }
                TraitItem::Const(member) => {
                    let description = format!("const {}", scope.write_type(&member.ty));
                    (&member.ident, &member.attrs, member.default.is_some(), description)
                }
                TraitItem::Type(member) => {
                    let mut scope = scope.with_generics(&member.generics);
                    let (parameters, clause) = scope.write_generics(&member.generics);
                    let bounds = bounds(&member.bounds, &mut scope);
                    let description = format!("type{parameters}{bounds}{clause}");
                    (&member.ident, &member.attrs, member.default.is_some(), description)
                }
                _ => panic!("cannot expand a macro in {path}: write its items out"),
            };
            if !is_provided {
                required.insert(name.to_string());
            }
            if !is_hidden(attributes) {
                let kind = if is_provided { "provided" } else { "required" };
                self.add(&format!("{path}::{name}"), &format!("{kind} {description}"));
            }
        }
        let (parameters, clause) = scope.write_generics(&item.generics);
        let keyword = if item.unsafety.is_some() { "unsafe trait" } else { "trait" };
        let bounds = bounds(&item.supertraits, &mut scope);
        format!("{keyword}{parameters}{bounds}{clause} {{{}}}", joined(required))
    }

    fn add_derives(&mut self, path: &str, attributes: &[Attribute]) {
        for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident("derive")) {
            let traits = attribute
                .parse_args_with(Punctuated::<syn::Path, Token![,]>::parse_terminated)
                .unwrap_or_else(|error| panic!("cannot read the derives of {path}: {error}"));
            for name in traits.iter().filter_map(|derived| derived.segments.last()) {
                self.add(path, &format!("impl {}", name.ident));
                // The derive of thiserror implements both.
                if name.ident == "Error" {
                    self.add(path, "impl Display");
                }
            }
        }
    }

    /// Adds a block at the first exported item that its type or its trait names.
    fn add_impl(&mut self, block: &syn::ItemImpl, scope: &Scope) {
        let mut scope = scope.with_generics(&block.generics);
        let self_type = scope.enter_impl(&block.self_ty);
        let implemented = block.trait_.as_ref().map(|(path, _)| scope.write_trait(path));
        let Some(&owner) = scope.exported.first() else { return };
        if scope.has_unexported || is_hidden(&block.attrs) {
            return;
        }
        let (parameters, clause) = scope.write_generics(&block.generics);
        let is_plain = self_type == owner && parameters.is_empty();
        let Some(implemented) = implemented else {
            let context = format!(" in impl{parameters} {self_type}{clause}");
            return self.add_methods(
                owner,
                block,
                if is_plain { "" } else { &context },
                &mut scope,
            );
        };
        let mut description = format!("impl{parameters} {implemented}");
        if !is_plain {
            description += &format!(" for {self_type}{clause}");
        }
        let mut associated = BTreeSet::new();
        for member in &block.items {
            if let ImplItem::Type(member) = member {
                associated.insert(format!("{} = {}", member.ident, scope.write_type(&member.ty)));
            }
        }
        if !associated.is_empty() {
            description += &format!(" {{{}}}", joined(associated));
        }
        self.add(owner, &description);
    }

    fn add_methods(
        &mut self,
        owner: &str,
        block: &syn::ItemImpl,
        context: &str,
        scope: &mut Scope,
    ) {
        for member in &block.items {
            let (name, description) = match member {
                ImplItem::Fn(member) if is_public(&member.vis) && !is_hidden(&member.attrs) => {
                    (&member.sig.ident, scope.write_function(&member.sig))
                }
                ImplItem::Const(member) if is_public(&member.vis) && !is_hidden(&member.attrs) => {
                    (&member.ident, format!("const {}", scope.write_type(&member.ty)))
                }
                ImplItem::Macro(_) => {
                    panic!("cannot expand a macro in {owner}: write its items out")
                }
                _ => continue,
            };
            self.add(&format!("{owner}::{name}"), &format!("{description}{context}"));
        }
    }
}

fn is_non_exhaustive(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| attribute.path().is_ident("non_exhaustive"))
}

fn joined(names: BTreeSet<String>) -> String {
    Vec::from_iter(names).join(", ")
}

/// The bounds in alphabetical order after a colon, or nothing.
fn bounds(bounds: &Punctuated<syn::TypeParamBound, Token![+]>, scope: &mut Scope) -> String {
    let write = |bound| scope.write(bound, Scope::visit_type_param_bound_mut);
    let bounds: BTreeSet<_> = bounds.iter().map(write).collect();
    if bounds.is_empty() {
        String::new()
    } else {
        format!(": {}", Vec::from_iter(bounds).join(" + "))
    }
}
