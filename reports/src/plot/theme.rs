//! Adapts the SVG of the drawing library to the page: marker colours become classes of its themes.
//!
//! Only the attributes of tags change, never text, which may come from the system under test. No XML
//! crate is needed: the input is the library's own output, which escapes `<`, `>` and `"` in text.

use std::fmt::Write as _;

use plotters::style::RGBColor;

use super::{CLASSES, WIDTH};

/// Attributes that the style sheet or the defaults of SVG provide anyway.
const REDUNDANT: [(&str, &str); 4] =
    [("stroke", "none"), ("stroke-width", "1"), ("opacity", "1"), ("font-family", "sans-serif")];

/// The plot `svg` as an element of the page, with this accessible label, class and height.
pub(super) fn apply(svg: &str, label: &str, class: &str, height: u32) -> String {
    let mut out = format!(
        "<svg class=\"plot {class}\" viewBox=\"0 0 {WIDTH} {height}\" role=\"img\" aria-label=\"{label}\">"
    );
    let (_, body) = svg.split_once('>').unwrap_or_default();
    for piece in body.split_inclusive('>') {
        let (text, tag) = piece.split_at(piece.find('<').unwrap_or(piece.len()));
        out.push_str(text);
        push_tag(&mut out, tag);
    }
    out
}

/// Appends a tag with its marker colours replaced by classes, and without redundant attributes.
fn push_tag(out: &mut String, tag: &str) {
    let (start, mut rest) = tag.split_at(tag.find(' ').unwrap_or(tag.len()));
    out.push_str(start);
    let mut classes = Vec::new();
    while let Some((name, value, after)) = attribute(rest) {
        match (name, marker_class(value)) {
            ("fill", Some(class)) => classes.push(format!("f-{class}")),
            ("stroke", Some(class)) => classes.push(format!("s-{class}")),
            _ if REDUNDANT.contains(&(name, value)) => {}
            _ => out.push_str(&rest[..rest.len() - after.len()]),
        }
        rest = after;
    }
    if !classes.is_empty() {
        let _ = write!(out, " class=\"{}\"", classes.join(" "));
    }
    out.push_str(rest);
}

/// The name and the value of the first attribute, and the rest of the tag.
fn attribute(text: &str) -> Option<(&str, &str, &str)> {
    let (name, rest) = text.split_once("=\"")?;
    let (value, rest) = rest.split_once('"')?;
    Some((name.trim_start(), value, rest))
}

/// The class of a marker colour, given as `#RRGGBB`.
fn marker_class(value: &str) -> Option<&'static str> {
    let [_, r, g, b] = u32::from_str_radix(value.strip_prefix('#')?, 16).ok()?.to_be_bytes();
    CLASSES.iter().find(|(colour, _)| *colour == RGBColor(r, g, b)).map(|(_, class)| *class)
}

#[cfg(test)]
mod tests {
    use plotters::element::Text;

    use super::super::{INK, render_svg, text_style};
    use super::*;

    #[test]
    fn attributes_become_classes_and_text_stays() {
        let text = r##"a fill="#010203" opacity="1""##;
        let svg = format!(
            r##"<svg><text x="1" opacity="1" fill="#010203" stroke="#040506">{text}</text><rect fill="#FFFFFF"/></svg>"##
        );
        let themed = apply(&svg, "plot", "", 10);
        let expected = format!(
            r##"><text x="1" class="f-ink s-grid">{text}</text><rect fill="#FFFFFF"/></svg>"##
        );
        assert!(themed.ends_with(&expected), "{themed}");
    }

    #[test]
    fn the_library_escapes_text() {
        let text = Text::new(r##"<a fill="#010203">"##, (0, 0), text_style(INK, 11.0));
        let svg = render_svg("plot", "", 10, |area| area.draw(&text)).unwrap();
        assert!(svg.contains("&lt;a fill=&quot;#010203&quot;&gt;"), "{svg}");
        assert!(svg.contains(r#"class="f-ink""#), "{svg}");
    }
}
