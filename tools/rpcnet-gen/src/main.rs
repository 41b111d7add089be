//! rpcnet-gen: makes C of a service that is defined in Rust.
//!
//! `source` turns the file into tokens, and `read` these into a `model::Service`. The two find every
//! error. `write` turns the service into files, and cannot fail. So a wrong definition changes no file.

mod compatible;
mod description;
mod model;
mod names;
mod python;
mod read;
mod source;
mod write;

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use model::{Codec, Service};
use source::{Note, Source};

/// More warnings than these are only counted.
const WARNINGS_MAX: usize = 20;

const HELP: &str = "\
usage: rpcnet-gen --input FILE [OPTION...]
       rpcnet-gen --check-compatible OLD NEW [--codec CODEC]

Generates C for a service defined in Rust: one trait with #[rpcnet::service], and the structs and
enums of its methods. The C code interoperates with Rust programs built from the same file.

Options:
  -i, --input FILE   the definition, such as greeting.rpc.rs
  -o, --output DIR   writes to DIR/NAME, where NAME is the trait's name in lower case
                     (default: src/generated)
  --lang LANGUAGE    c (default) or python. Python gets one module, DIR/NAME.py, for the package
                     rpcnet; NAME is the trait's name in snake case there
  --codec CODEC      bincode (default), msgpack or json. The crate's own generator has only bincode.
                     Messages do not name their codec: client and server need the same
  --server-only      write only the server's files
  --client-only      write only the client's files
  --types-only       write only the files of the types, which server and client need
  --describe         write no files, and print the description of each method as a line of JSON
  --check-compatible OLD NEW
                     print each change from the definition OLD to NEW that breaks the clients of
                     OLD in the codec. Exit status: 0 if there is none, 1 if there are any, 2 if a
                     file cannot be read
  -h, --help         print this text
  -V, --version      print the version

Files:
  NAME.h             includes the other headers
  types.h, types.c   a struct for each type; functions that print them
  server.h, server.c to serve the methods, in an application or a plugin
  client.h, client.c to call the methods, blocking or not
  skeleton.c         a service with empty handlers: copy it, and fill it in
  meson.build        for subdir()

Methods:
  async fn NAME(&self, request: REQUEST) -> Result<RESPONSE, ERROR>;

REQUEST, RESPONSE or both may be Pin<Box<dyn Stream<Item = T> + Send>>. A method with
#[rpcnet::idempotent] may run again if its server dies.

Types:
  of Rust            numbers, bool, char, tuples, arrays, String, Option, Result, Box
  of std             the collections, Rc, Arc, Cow, Duration, SystemTime, IpAddr, SocketAddr and
                     their V4 and V6, PathBuf, CString, NonZero, Wrapping, Saturating, Reverse,
                     the ranges, Bound, Cell, RefCell, Mutex, RwLock, the atomics, PhantomData
  of other crates    uuid: Uuid. bytes: Bytes, BytesMut. serde_bytes: ByteBuf, ByteArray. chrono:
                     DateTime, NaiveDateTime, NaiveDate, NaiveTime, TimeDelta. indexmap, hashbrown
  of the file        structs, enums and aliases, also in modules, and with type parameters

Paths and imports mean what they mean in Rust, but no other file is read. rpcnet/codec.h shows what
the types are in C. Of serde's attributes, these are followed: rename, rename_all,
rename_all_fields, alias, default, skip, transparent, deny_unknown_fields; and with, for serde_bytes
and for chrono's ts_seconds and its like.

Example:
  rpcnet-gen --input greeting.rpc.rs --output generated
";

struct Options {
    input: PathBuf,
    output: PathBuf,
    codec: Codec,
    parts: write::Parts,
    python: bool,
}

enum Wanted {
    Text(String),
    Files(Options),
    Descriptions(PathBuf, Codec),
    Comparison([PathBuf; 2], Codec),
}

fn parse_args(mut args: impl Iterator<Item = String>) -> Result<Wanted, String> {
    let (mut input, mut output, mut codec) = (None, PathBuf::from("src/generated"), Codec::Bincode);
    let (mut only, mut python) = (Vec::new(), false);
    let (mut describe, mut compared) = (false, None);
    while let Some(arg) = args.next() {
        let (name, given) = arg.split_once('=').map_or((&*arg, None), |(n, v)| (n, Some(v.to_string())));
        let value = || given.or_else(|| args.next()).ok_or(format!("{name} needs a value"));
        match name {
            "-h" | "--help" => return Ok(Wanted::Text(HELP.into())),
            "-V" | "--version" => return Ok(Wanted::Text(format!("rpcnet-gen {}\n", env!("RPCNET_VERSION")))),
            "-i" | "--input" => input = Some(value()?.into()),
            "-o" | "--output" => output = value()?.into(),
            "--lang" => match value()?.as_str() {
                known @ ("c" | "python") => python = known == "python",
                other => return Err(format!("unknown language {other}: use c or python")),
            },
            "--codec" => codec = value()?.parse()?,
            "--server-only" | "--client-only" | "--types-only" => only.push(name.to_string()),
            "--describe" => describe = true,
            "--check-compatible" => {
                let old = value().ok().filter(|old| !old.starts_with("--"));
                let files = old.zip(args.next().filter(|new| !new.starts_with("--")));
                compared = Some(files.ok_or("--check-compatible needs two files, OLD and NEW")?);
            }
            _ => return Err(format!("unknown option {arg}")),
        }
    }
    match compared {
        Some(_) if describe || input.is_some() => {
            return Err("--check-compatible takes no --input or --describe".into())
        }
        Some((old, new)) => return Ok(Wanted::Comparison([old.into(), new.into()], codec)),
        None if describe => return Ok(Wanted::Descriptions(input.ok_or("--input is missing")?, codec)),
        None => {}
    }
    only.dedup();
    if let [first, second, ..] = &only[..] {
        return Err(format!("{first} and {second} leave nothing to write"));
    }
    let has = |option| only.iter().all(|given| given == option);
    let parts = write::Parts { types: has("--types-only"), server: has("--server-only"), client: has("--client-only") };
    Ok(Wanted::Files(Options { input: input.ok_or("--input is missing")?, output, codec, parts, python }))
}

/// Prints the warnings.
fn read(input: &Path, codec: Codec) -> Result<Service, String> {
    let source = Source::read(input).map_err(|why| format!("rpcnet-gen: {}: {why}", input.display()))?;
    let (file_name, mut warnings) = (input.file_name().unwrap_or_default().to_string_lossy(), Vec::new());
    let service = source.tokens(&mut warnings).and_then(|tokens| {
        syn::parse2(tokens).and_then(|file| read::service(&file, &file_name, codec, &mut warnings)).map_err(Note::from)
    });
    warnings.iter().take(WARNINGS_MAX).for_each(|warning| eprintln!("{}", source.show("warning", warning)));
    if warnings.len() > WARNINGS_MAX {
        eprintln!("rpcnet-gen: {} more warnings", warnings.len() - WARNINGS_MAX);
    }
    service.map_err(|error| source.show("error", &error))
}

/// A file that stays the same keeps its time, so make does not compile it again.
fn put(path: &Path, text: &str) -> std::io::Result<()> {
    if fs::read(path).is_ok_and(|old| old == text.as_bytes()) {
        return Ok(());
    }
    fs::create_dir_all(path.parent().unwrap_or(path))?;
    fs::write(path, text)
}

/// Returns what to print.
fn generate(o: &Options) -> Result<String, String> {
    let failed = |path: &Path, e| format!("rpcnet-gen: {}: {e}", path.display());
    let service = read(&o.input, o.codec)?;
    let (dir, files) = match o.python {
        true => (o.output.clone(), vec![python::module(&service, o.parts)]),
        false => (o.output.join(service.name.to_lowercase()), write::files(&service, o.parts)),
    };
    for (name, text) in &files {
        put(&dir.join(name), text).map_err(|e| failed(&dir.join(name), e))?;
    }
    let names: Vec<_> = files.into_iter().map(|(name, _)| name).collect();
    Ok(format!("{}: {}\n", dir.display(), names.join(" ")))
}

/// Returns what to print.
fn describe(input: &Path, codec: Codec) -> Result<String, String> {
    let service = read(input, codec)?;
    let all = description::all(&service);
    if all.len() < service.methods.len() {
        eprintln!("rpcnet-gen: warning: descriptions of more than 1 MiB are left out");
    }
    Ok(all.into_iter().map(|(_, text)| text + "\n").collect())
}

/// Prints the report, and returns the exit status.
fn compare([old, new]: &[PathBuf; 2], codec: Codec) -> Result<u8, String> {
    let report = compatible::check(&read(old, codec)?, &read(new, codec)?);
    let lines = |kind: &str, all: &[String]| all.iter().fold(String::new(), |text, line| text + kind + line + "\n");
    let verdict = if report.breaks.is_empty() { "is compatible with" } else { "breaks" };
    let summary = format!("In {}, {} {verdict} the clients of {}.\n", codec.name(), new.display(), old.display());
    let text = lines("breaks: ", &report.breaks) + &lines("note: ", &report.notes) + &summary;
    drop(std::io::stdout().write_all(text.as_bytes()));
    Ok(u8::from(!report.breaks.is_empty()))
}

fn on_large_stack<T: Send + 'static>(job: impl FnOnce() -> Result<T, String> + Send + 'static) -> Result<T, String> {
    let thread = std::thread::Builder::new().stack_size(source::STACK_BYTES).spawn(job);
    thread.map_err(|e| format!("rpcnet-gen: cannot start a thread: {e}"))?.join().expect("a panic ends the process")
}

fn main() -> ExitCode {
    let args = std::env::args_os().skip(1).map(|arg| arg.to_string_lossy().into_owned());
    let (result, failure) = match parse_args(args) {
        Ok(Wanted::Text(text)) => (Ok(text), 0),
        Ok(Wanted::Files(options)) => (on_large_stack(move || generate(&options)), 1),
        Ok(Wanted::Descriptions(input, codec)) => (on_large_stack(move || describe(&input, codec)), 1),
        Ok(Wanted::Comparison(files, codec)) => match on_large_stack(move || compare(&files, codec)) {
            Ok(status) => return ExitCode::from(status),
            Err(why) => (Err(why), 2),
        },
        Err(why) => (Err(format!("rpcnet-gen: {why}; see rpcnet-gen --help")), 2),
    };
    match result {
        Ok(text) => drop(std::io::stdout().write_all(text.as_bytes())), // the reader may be gone
        Err(why) => {
            eprintln!("{why}");
            return ExitCode::from(failure);
        }
    }
    ExitCode::SUCCESS
}
