//! Writes types and signatures with public paths, and without the names of parameters.

use proc_macro2::{Span, TokenStream};
use quote::{ToTokens, format_ident, quote};
use syn::visit_mut::{self, VisitMut};
use syn::{FnArg, GenericParam, Generics, Ident, Path, ReceiverKind, Signature, Type};

use super::crates::Crates;
use super::names::{Definition, Resolver};
use super::paths::PublicPaths;

/// The place of a signature: its module, its generic parameters, and the meaning of `Self`.
#[derive(Clone)]
pub(super) struct Scope<'a> {
    crates: &'a Crates,
    paths: &'a PublicPaths,
    module: &'a str,
    /// The names of type parameters, which become `T1`, `T2`, ….
    types: Vec<Ident>,
    /// The names of lifetimes, which become `'l1`, `'l2`, ….
    lifetimes: Vec<Ident>,
    self_type: Option<Type>,
    /// The main paths of the exported items that were written.
    pub(super) exported: Vec<&'a str>,
    /// Whether an item of the workspace without a public path was written.
    pub(super) has_unexported: bool,
}

impl<'a> Scope<'a> {
    pub(super) fn new(crates: &'a Crates, paths: &'a PublicPaths, module: &'a str) -> Self {
        Self {
            crates,
            paths,
            module,
            types: Vec::new(),
            lifetimes: Vec::new(),
            self_type: None,
            exported: Vec::new(),
            has_unexported: false,
        }
    }

    /// The scope inside an item with these parameters.
    pub(super) fn with_generics(&self, generics: &Generics) -> Self {
        let mut scope = self.clone();
        for parameter in &generics.params {
            match parameter {
                GenericParam::Lifetime(name) => scope.lifetimes.push(name.lifetime.ident.clone()),
                GenericParam::Type(name) => scope.types.push(name.ident.clone()),
                GenericParam::Const(name) => scope.types.push(name.ident.clone()),
            }
        }
        scope
    }

    /// Writes the type of an `impl` block, and makes it the meaning of `Self`.
    pub(super) fn enter_impl(&mut self, self_type: &Type) -> String {
        let mut self_type = self_type.clone();
        self.visit_type_mut(&mut self_type);
        text(self.self_type.insert(self_type))
    }

    /// Writes a node of the syntax tree; `visit` is its method of [`VisitMut`].
    pub(super) fn write<T: Clone + ToTokens>(
        &mut self,
        node: &T,
        visit: fn(&mut Self, &mut T),
    ) -> String {
        let mut node = node.clone();
        visit(self, &mut node);
        text(&node)
    }

    pub(super) fn write_type(&mut self, node: &Type) -> String {
        self.write(node, Self::visit_type_mut)
    }

    /// The parameters in angle brackets, and the `where` clause after a space.
    pub(super) fn write_generics(&mut self, generics: &Generics) -> (String, String) {
        let mut generics = generics.clone();
        self.visit_generics_mut(&mut generics);
        let clause = generics.where_clause.as_ref().map(|clause| format!(" {}", text(clause)));
        (text(&generics), clause.unwrap_or_default())
    }

    /// A foreign trait has only its name, as in `#[derive]`.
    pub(super) fn write_trait(&mut self, path: &Path) -> String {
        let mut written = path.clone();
        self.visit_path_mut(&mut written);
        let is_foreign = matches!(self.definition(path), Some(Definition::Foreign(_)));
        if is_foreign { text(&written.segments.last()) } else { text(&written) }
    }

    pub(super) fn write_function(&self, signature: &Signature) -> String {
        let mut scope = self.with_generics(&signature.generics);
        let (parameters, clause) = scope.write_generics(&signature.generics);
        let write_input = |input: &FnArg| match input {
            FnArg::Receiver(syn::Receiver { kind: ReceiverKind::Value, .. }) => "self".to_owned(),
            FnArg::Receiver(receiver) => scope.write(receiver, Self::visit_receiver_mut),
            FnArg::Typed(input) => scope.write_type(&input.ty),
        };
        let inputs = signature.inputs.iter().map(write_input).collect::<Vec<_>>().join(", ");
        let output = match &signature.output {
            syn::ReturnType::Default => String::new(),
            syn::ReturnType::Type(_, output) => format!(" -> {}", scope.write_type(output)),
        };
        let Signature { constness, asyncness, safety, abi, .. } = signature;
        let keywords = text(&quote!(#constness #asyncness #safety #abi fn));
        format!("{keywords}{parameters}({inputs}){output}{clause}")
    }

    fn definition(&self, path: &Path) -> Option<Definition> {
        Resolver::new(self.crates).resolve_type(self.module, path)
    }

    /// The path of an item that does not depend on the imports of the module.
    fn stable_path(&mut self, path: &Path, name: &Ident) -> String {
        let definition = self.definition(path);
        if let Some(Definition::Foreign(foreign)) = definition {
            return foreign;
        }
        if let Some(main) = definition.and_then(|definition| self.paths.main(&definition)) {
            self.exported.push(main);
            return main.to_owned();
        }
        self.has_unexported = true;
        format!("_::{name}")
    }

    fn rename_type(&self, name: &mut Ident) -> bool {
        let position = self.types.iter().position(|parameter| parameter == name);
        if let Some(position) = position {
            *name = format_ident!("T{}", position + 1);
        }
        position.is_some()
    }
}

impl VisitMut for Scope<'_> {
    fn visit_type_mut(&mut self, node: &mut Type) {
        match (&*node, &self.self_type) {
            (Type::Path(named), Some(meaning)) if named.path.is_ident("Self") => {
                *node = meaning.clone();
            }
            _ => visit_mut::visit_type_mut(self, node),
        }
    }

    fn visit_type_path_mut(&mut self, node: &mut syn::TypePath) {
        // In `<T as Trait>::Item`, only `Trait` is a path.
        let Some(qualifier) = &mut node.qself else { return self.visit_path_mut(&mut node.path) };
        self.visit_type_mut(&mut qualifier.ty);
        let mut segments = Vec::from_iter(std::mem::take(&mut node.path.segments));
        let members = segments.split_off(qualifier.position);
        node.path.segments.extend(segments);
        self.visit_path_mut(&mut node.path);
        qualifier.position = node.path.segments.len();
        node.path.segments.extend(members);
    }

    fn visit_path_mut(&mut self, path: &mut Path) {
        visit_mut::visit_path_mut(self, path);
        let Some(last) = path.segments.last().cloned() else { return };
        let first = &mut path.segments[0].ident;
        if first == "Self" || self.rename_type(first) {
            return;
        }
        let stable = self.stable_path(path, &last.ident);
        let segment = |name| syn::PathSegment::from(Ident::new(name, Span::call_site()));
        *path = Path { leading_colon: None, segments: stable.split("::").map(segment).collect() };
        if let Some(segment) = path.segments.last_mut() {
            segment.arguments = last.arguments;
        }
    }

    fn visit_type_param_mut(&mut self, parameter: &mut syn::TypeParam) {
        self.rename_type(&mut parameter.ident);
        visit_mut::visit_type_param_mut(self, parameter);
    }

    fn visit_const_param_mut(&mut self, parameter: &mut syn::ConstParam) {
        self.rename_type(&mut parameter.ident);
        visit_mut::visit_const_param_mut(self, parameter);
    }

    fn visit_lifetime_mut(&mut self, lifetime: &mut syn::Lifetime) {
        if let Some(position) = self.lifetimes.iter().position(|name| *name == lifetime.ident) {
            lifetime.ident = format_ident!("l{}", position + 1);
        }
    }

    fn visit_named_arg_mut(&mut self, argument: &mut syn::NamedArg) {
        argument.name = None;
        visit_mut::visit_named_arg_mut(self, argument);
    }
}

/// The tokens on one line, with spaces about where rustfmt puts them, and no trailing commas.
pub(super) fn text(node: &impl ToTokens) -> String {
    let tokens: TokenStream = node.to_token_stream();
    let mut text = tokens.to_string();
    for (spaced, compact) in [
        (" :: ", "::"),
        (" :", ":"),
        (" ,", ","),
        (" ;", ";"),
        (" <", "<"),
        ("< ", "<"),
        (" >", ">"),
        ("& ", "&"),
        ("? ", "?"),
        ("fn (", "fn("),
        ("Fn (", "Fn("),
        ("FnMut (", "FnMut("),
        ("FnOnce (", "FnOnce("),
        (",>", ">"),
    ] {
        text = text.replace(spaced, compact);
    }
    text.trim_end_matches(',').to_owned()
}
