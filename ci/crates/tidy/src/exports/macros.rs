//! Expands the macros that have one rule of the form `($a:ty, $b:literal) => {…}`.
//!
//! Other macros remain in their modules, and [`may_export`] says whether that could hide an export.

use std::collections::BTreeMap;

use proc_macro2::{Group, TokenStream, TokenTree};
use syn::{Item, ItemMacro};

use super::crates::Modules;

struct MacroRule {
    parameters: Vec<String>,
    body: TokenStream,
}

/// Replaces the invocations of a crate's own macros by their items.
pub(super) fn expand(modules: &mut Modules) {
    let mut rules = BTreeMap::new();
    for item in modules.values().flat_map(|module| &module.items) {
        if let Item::Macro(ItemMacro { ident: Some(name), mac, .. }) = item {
            rules.extend(MacroRule::parse(mac.tokens.clone()).map(|rule| (name.clone(), rule)));
        }
    }
    for module in modules.values_mut() {
        for item in std::mem::take(&mut module.items) {
            let expanded = invocation(&item).and_then(|call| {
                rules.get(&call.path.segments.last()?.ident)?.apply(call.tokens.clone())
            });
            module.items.extend(expanded.unwrap_or_else(|| vec![item]));
        }
    }
}

/// The item as the invocation of a macro.
pub(super) fn invocation(item: &Item) -> Option<&syn::Macro> {
    match item {
        Item::Macro(ItemMacro { ident: None, mac, .. }) => Some(mac),
        _ => None,
    }
}

/// Whether the arguments of a macro name an exported item, or declare a public one in a module that
/// is exported.
pub(super) fn may_export(
    call: &syn::Macro,
    is_module_exported: bool,
    is_exported: impl Fn(&str) -> bool,
) -> bool {
    let tokens = Vec::from_iter(call.tokens.clone());
    tokens.iter().enumerate().any(|(index, token)| match token {
        TokenTree::Ident(word) if word == "pub" => {
            is_module_exported && !matches!(tokens.get(index + 1), Some(TokenTree::Group(_)))
        }
        TokenTree::Ident(word) => is_exported(&word.to_string()),
        _ => false,
    })
}

impl MacroRule {
    fn parse(definition: TokenStream) -> Option<Self> {
        let tokens = Vec::from_iter(definition);
        let ([TokenTree::Group(pattern), _, _, TokenTree::Group(body)]
        | [TokenTree::Group(pattern), _, _, TokenTree::Group(body), _]) = tokens.as_slice()
        else {
            return None;
        };
        let name = |parameter: &Vec<TokenTree>| match parameter.as_slice() {
            [dollar, TokenTree::Ident(name), _, _] if is_mark(dollar, '$') => {
                Some(name.to_string())
            }
            _ => None,
        };
        let parameters =
            split_at_commas(pattern.stream()).iter().map(name).collect::<Option<_>>()?;
        Some(Self { parameters, body: body.stream() })
    }

    fn apply(&self, arguments: TokenStream) -> Option<Vec<Item>> {
        let arguments = split_at_commas(arguments);
        if arguments.len() != self.parameters.len() {
            return None;
        }
        let values = self.parameters.iter().cloned().zip(arguments).collect();
        let file: syn::File = syn::parse2(substitute(self.body.clone(), &values)).ok()?;
        Some(file.items)
    }
}

fn is_mark(token: &TokenTree, mark: char) -> bool {
    matches!(token, TokenTree::Punct(found) if found.as_char() == mark)
}

fn split_at_commas(tokens: TokenStream) -> Vec<Vec<TokenTree>> {
    let tokens = Vec::from_iter(tokens);
    let parts = tokens.split(|token| is_mark(token, ','));
    parts.filter(|part| !part.is_empty()).map(<[_]>::to_vec).collect()
}

/// Replaces each `$name` by its value, and `$crate` by `crate`.
fn substitute(body: TokenStream, values: &BTreeMap<String, Vec<TokenTree>>) -> TokenStream {
    let mut result = Vec::new();
    for token in body {
        if result.pop_if(|last| is_mark(last, '$')).is_some() {
            result.extend(values.get(&token.to_string()).cloned().unwrap_or_else(|| vec![token]));
        } else if let TokenTree::Group(group) = token {
            result.push(Group::new(group.delimiter(), substitute(group.stream(), values)).into());
        } else {
            result.push(token);
        }
    }
    result.into_iter().collect()
}
