//! Compiles librpcnet-app into the crate. That needs only a C compiler.

use std::{fs, path::Path};

fn main() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let list = root.join("app/meson.build");
    let text = fs::read_to_string(&list).unwrap_or_else(|why| panic!("{}: {why}", list.display()));
    // That file names the sources of this one library, each in single quotes.
    let sources = text.split('\'').filter(|word| word.ends_with(".c")).map(|name| root.join("app").join(name));
    cc::Build::new()
        .files(sources)
        .includes([root.clone(), root.join("lib"), root.join("include")])
        .std("gnu17")
        .define("_GNU_SOURCE", None)
        .flag("-fno-strict-aliasing")
        .flag("-fsigned-char")
        .warnings(false)
        .compile("rpcnet-app");
    for folder in ["app", "include", "lib"] {
        println!("cargo::rerun-if-changed={}", root.join(folder).display());
    }
}
