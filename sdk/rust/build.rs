//! Compiles librpcnet-app into the crate. That needs only a C compiler.

use std::{env, fs, path::Path};

fn main() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let list = root.join("sdk/app/meson.build");
    let text = fs::read_to_string(&list).unwrap_or_else(|why| panic!("{}: {why}", list.display()));
    // That file names the sources of this one library, each in single quotes.
    let sources = text.split('\'').filter(|word| word.ends_with(".c")).map(|name| root.join("sdk/app").join(name));
    let mut build = cc::Build::new();
    // The same hardening as in ../../meson.build. rustc links with full RELRO by itself.
    let on_x86 = env::var("CARGO_CFG_TARGET_ARCH").is_ok_and(|arch| arch == "x86_64");
    let branches = if on_x86 { "-fcf-protection" } else { "-mbranch-protection=standard" };
    for flag in ["-fstack-protector-strong", "-fstack-clash-protection", branches] {
        build.flag_if_supported(flag);
    }
    let is_chosen = build.get_compiler().args().iter().any(|flag| flag.to_string_lossy().contains("_FORTIFY_SOURCE"));
    if !is_chosen && env::var("OPT_LEVEL").is_ok_and(|level| level != "0") {
        build.flag("-U_FORTIFY_SOURCE").flag("-D_FORTIFY_SOURCE=3");
    }
    build
        .files(sources)
        .includes([root.clone(), root.join("sdk"), root.join("lib"), root.join("include")])
        .std("gnu17")
        .define("_GNU_SOURCE", None)
        .flag("-fno-strict-aliasing")
        .flag("-fsigned-char")
        .warnings(false)
        .compile("rpcnet-app");
    for folder in ["sdk/app", "include", "lib"] {
        println!("cargo::rerun-if-changed={}", root.join(folder).display());
    }
}
