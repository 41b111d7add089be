//! From a `Service` to a module for the Python package rpcnet: classes, a table of the types, and the
//! clients and the server. The table lets librpcnet-codec encode the values, so no codec is generated.

/// Adds a line to a `String`, as `format!` makes it.
macro_rules! line {
    ($text:expr, $($format:tt)*) => {{ $text.push_str(&format!($($format)*)); $text.push('\n'); }};
}

mod classes;
mod names;
mod service;
mod table;

use crate::model::Service;
use crate::write::Parts;
use names::Names;

/// Returns the name of the file, and its text.
pub fn module(s: &Service, parts: Parts) -> (String, String) {
    let names = Names::new(s);
    let mut body = String::new();
    classes::all(&mut body, &names);
    table::types(&mut body, &names);
    if parts.client || parts.server {
        table::methods(&mut body, &names);
    }
    if parts.client {
        service::client(&mut body, &names, false);
        service::client(&mut body, &names, true);
    }
    if parts.server {
        service::server(&mut body, &names);
    }
    let about = format!("The service {}. Made by rpcnet-gen from {}. Do not edit.", s.name, s.file_name);
    let mut text = String::new();
    docstring(&mut text, 0, &[about]);
    line!(text, "# mypy: no-warn-return-any\n\nfrom __future__ import annotations\n\n{}", names.imports());
    (names::identifier(&s.prefix, &["rpcnet"]) + ".py", text + &body)
}

/// A string literal of Python, in ASCII.
fn quoted(text: &str) -> String {
    let quote = if text.contains('"') { '\'' } else { '"' };
    let escaped = |c: char| match c {
        _ if c == quote || c == '\\' => format!("\\{c}"),
        ' '..='~' => c.into(),
        _ => format!("\\U{:08x}", u32::from(c)),
    };
    format!("{quote}{}{quote}", text.chars().map(escaped).collect::<String>())
}

fn docstring(t: &mut String, indent: usize, lines: &[String]) {
    let is_hidden = |c: char| c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    for (i, line) in lines.iter().enumerate() {
        let safe = line.replace(is_hidden, "").replace('\\', "\\\\").replace('"', "\\\"");
        let quotes = |here: bool| if here { "\"\"\"" } else { "" };
        let whole = format!("{:indent$}{}{safe}{}", "", quotes(i == 0), quotes(i + 1 == lines.len()));
        line!(t, "{}", whole.trim_end());
    }
}
