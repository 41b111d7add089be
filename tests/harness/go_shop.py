"""Programs in Go that use examples/grpc/shop.proto. They need the environment of `tools/in-env --clients`."""

import os

from entry import ROOT
from nodes import run


def build_with_shop(source):
    """Returns the path of the program."""
    home, definition = ROOT / "build/clients/go", ROOT / "examples/grpc/shop.proto"
    (package := home / "src/shop").mkdir(parents=True, exist_ok=True)
    run("protoc", f"-I{definition.parent}", *(f"--{plugin}_out=paths=source_relative,M{definition.name}=./shop:{package}" for plugin in ("go", "go-grpc")), definition)
    # Debian's sources of grpc-go are no module. Without optimisation they compile in less time.
    run("go", "build", "-gcflags=all=-N -l -dwarf=false", "-o", home / source.stem, source,
        env={**os.environ, "GO111MODULE": "off", "GOPATH": f"{home}:/usr/share/gocode", "GOCACHE": f"{home}/cache", "CGO_ENABLED": "0"})
    return home / source.stem
