//! Peers on the published crate, all in one program, so that the crate's code is compiled once. The
//! program's name selects one: interop-client, interop-server, interop-cluster, interop-bench or
//! interop-gen.
mod bench;
mod client;
mod cluster;
mod methods;
mod plain;
mod server;

/// Whether claims about speed are checked, as in the suite `long`.
fn timed() -> bool {
    std::env::var_os("RPCNET_TIMED").is_some_and(|value| !value.is_empty())
}

/// usage: interop-gen DIRECTORY DEFINITION... Runs the crate's generator.
fn generate() {
    let mut args = std::env::args().skip(1);
    let builder = rpcnet::codegen::Builder::new().output(args.next().expect("a directory"));
    args.fold(builder, |builder, definition| builder.input(definition)).build().expect("good definitions")
}

fn main() {
    let name = std::env::args().next().unwrap_or_default();
    match name.rsplit('-').next() {
        Some("client") => client::main(),
        Some("server") => server::main(),
        Some("cluster") => cluster::main(),
        Some("bench") => bench::main(),
        Some("gen") => generate(),
        _ => {
            eprintln!("{name}: call it as interop-client, interop-server, interop-cluster, interop-bench or interop-gen");
            std::process::exit(2)
        }
    }
}
