//! lib/codec/escaped.rs: prints the ranges of characters that Rust's `{:?}` writes as `\u{...}`.
//! debug.c includes them. They depend on the version of Unicode, so the compiler's library is asked.

fn main() {
    let is_escaped = |c: u32| char::from_u32(c).is_none_or(|c| c.escape_debug().nth(1) == Some('u'));
    let mut first = None;
    for c in 0..=u32::from(char::MAX) {
        match (first, is_escaped(c)) {
            (None, true) => first = Some(c),
            (Some(from), false) => {
                println!("{{ {from:#x}, {:#x} }},", c - 1);
                first = None;
            }
            _ => {}
        }
    }
    println!("{{ {:#x}, 0xffffffff }},", first.expect("Unicode ends with two noncharacters"));
}
