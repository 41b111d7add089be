//! The two clients, and the base class of servers.

use super::names::Names;
use super::table::method_names;
use super::{docstring, quoted};
use crate::description;
use crate::model::{Kind, Method};

/// What a method returns, or else the item of its stream. An item that is an error is an exception object.
fn response(n: &Names, m: &Method, hidden: &[String]) -> String {
    match m.result {
        None => n.annotation(m.response, hidden),
        Some((ok, _)) if !m.gives_stream => n.annotation(ok, hidden),
        Some((ok, error)) => {
            let class = n.errors.contains(&error).then(|| n.classes[&error].clone());
            format!(
                "{} | {}",
                n.annotation(ok, hidden),
                class.unwrap_or_else(|| n.spell("rpcnet.ServiceError", hidden))
            )
        }
    }
}

fn head(t: &mut String, n: &Names, class: &str, base: &str, about: &str) {
    let mut docs = vec![about.to_string()];
    docs.extend((!n.s.docs.is_empty()).then(String::new).into_iter().chain(n.s.docs.iter().cloned()));
    line!(t, "\n\nclass {class}({}):", n.spell(base, &[]));
    docstring(t, 4, &docs);
    line!(t, "\n    _methods = _methods");
}

pub fn client(t: &mut String, n: &Names, is_async: bool) {
    let (names, flavour) = (method_names(n), if is_async { "Async" } else { "" });
    let spell = |name: &str| n.spell(name, &names);
    let about = format!("Calls {}{}.", n.s.name, if is_async { " from asyncio" } else { "" });
    head(t, n, &format!("{flavour}{}Client", n.s.name), &format!("rpcnet.{flavour}TypedClient"), &about);
    for (i, m) in n.s.methods.iter().enumerate() {
        let (request, response) = (n.annotation(m.request, &names), response(n, m, &names));
        let is_unit = matches!(n.s.types[m.request].kind, Kind::Scalar(scalar) if scalar.name == "unit");
        let mut parameter = format!("request: {request}{}", if is_unit { " = None" } else { "" });
        if m.takes_stream {
            let or_async = is_async.then(|| format!(" | {}[{request}]", spell("typing.AsyncIterable")));
            let or_none = if m.gives_stream { " | None = None" } else { "" };
            parameter =
                format!("requests: {}[{request}]{}{or_none}", spell("typing.Iterable"), or_async.unwrap_or_default());
        }
        let (returned, how) = match m.gives_stream {
            true => (format!("{}[{request}, {response}]", spell(&format!("rpcnet.{flavour}Stream"))), "_open"),
            false => (response, if m.takes_stream { "_upload" } else { "_call" }),
        };
        let (declare, wait) = if is_async && !m.gives_stream { ("async ", "await ") } else { ("", "") };
        let options = format!("_table.Unpack[{}]", spell("rpcnet.CallOptions")); // Python 3.10 has none in typing
        line!(t, "\n    {declare}def {}(self, {parameter}, **options: {options}) -> {returned}:", names[i]);
        docstring(t, 8, &m.docs);
        let argument = if m.takes_stream { "requests" } else { "request" };
        line!(t, "        return {wait}self.{how}(_methods[{i}], {argument}, options)");
    }
}

pub fn server(t: &mut String, n: &Names) {
    let names = method_names(n);
    let spell = |name: &str| n.spell(name, &names);
    let about = format!("Serves {}. Override the methods to serve, with def or async def.", n.s.name);
    head(t, n, &format!("{}Server", n.s.name), "rpcnet.TypedServer", &about);
    line!(t, "    _describer = {}\n    _descriptions = {{", quoted(&description::served_as(n.s)));
    description::all(n.s).iter().for_each(|(name, text)| line!(t, "        {}: {},", quoted(name), quoted(text)));
    line!(t, "    }}");
    for (m, name) in n.s.methods.iter().zip(&names) {
        let (request, response) = (n.annotation(m.request, &names), response(n, m, &names));
        let parameter = match m.takes_stream {
            true => format!("requests: {}[{request}]", spell("rpcnet.Items")),
            false => format!("request: {request}"),
        };
        let returned = match m.gives_stream {
            true => format!("{}[{response}] | {}[{response}]", spell("typing.Iterator"), spell("typing.AsyncIterator")),
            false => format!("{response} | {}[{response}]", spell("typing.Awaitable")),
        };
        line!(t, "\n    def {name}(self, {parameter}, call: {}, /) -> {returned}:", spell("rpcnet.Call"));
        docstring(t, 8, &m.docs);
        line!(t, "        raise NotImplementedError");
    }
}
