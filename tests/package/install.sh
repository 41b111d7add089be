#!/usr/bin/env bash
# The life of the packages on a bare Debian 13 with systemd: install, call, reload, stop, purge.
# Prints "ok NAME" or "not ok NAME: why" lines.
# shellcheck disable=SC2016 # expands on the machines
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
case ${1:-} in
-h | --help)
  echo 'usage: tests/package/install.sh [DIR]    example: tools/package && tests/package/install.sh dist'
  exit 0
  ;;
esac
# shellcheck source=tests/package/lib.sh
source tests/package/lib.sh

prepare "$@"
tools/in-env --package lintian --fail-on error,warning "$dist"/*.deb >"$work/lintian" 2>&1 </dev/null &
lintian=$!
must 'a machine for the node boots' boot node
must 'and one for clients' boot client
must 'the clients and libraries are installed' on client 'apt install -y /dist/rpcnet-bench_*.deb /dist/{librpcnet{0,-app0,-dev},rpcnet-gen}_*.deb'
target=$(address node):8080
call() { on client "rpcnet-call --timeout 5 $target $*" 2>&1; }
settings() { on node 'sysctl -a 2>/dev/null | grep -E "^(net\.(core|ipv4\.conf)|vm\.nr_huge)"; ls /etc/sysctl.d /usr/lib/sysctl.d' | sha256sum; }

# ---- the commands of docs/operations/install.md ----

before=$(settings) start=$SECONDS
must 'the node is installed' on node 'apt install -y /dist/rpcnet_*.deb /dist/librpcnet0_*.deb'
same 'that starts nothing, also not at the next boot' "$(unit node ActiveState UnitFileState)" 'inactive disabled'
same 'and changes no kernel setting' "$(settings)" "$before"
must 'it gets a certificate' on node "rpcnet-certs --name node-1 --ip $(address node) /etc/rpcnet"
must 'and its interface' on node 'sed -i "s/eth0/$(ls /sys/class/net | grep ^eth)/" /etc/rpcnet/node.yaml'
must 'it starts' on node 'systemctl enable --now rpcnet || { journalctl -u rpcnet; false; }'
same 'it answers' "$(call echo hello)" hello
echo "# $((SECONDS - start)) s from apt to the answer"
same 'package and program have one version' "$(on node 'dpkg-query -Wf "rpcnetd \${Version}" rpcnet')" "$(on node 'rpcnetd --version')"

# ---- the ten lines of examples/call.c ----

# Only the server and the method are changed: no service runs here.
sed 's/172.28.80.10:8080/'"$target"'/; s/"greet"/"reverse"/' examples/call.c | docker exec -i "$us-client" tee /tmp/call.c >/dev/null
on node 'cat /etc/rpcnet/node.crt' | docker exec -i "$us-client" tee /tmp/node.crt >/dev/null
check 'a client in C compiles with pkg-config' on client 'apt install -y gcc libc6-dev pkgconf && cc /tmp/call.c -o /tmp/call $(pkg-config --cflags --libs rpcnet)'
same 'and calls the node' "$(on client 'RPCNET_CA=/tmp/node.crt /tmp/call')" adA
docker exec -i "$us-client" tee /tmp/greeting.rpc.rs <examples/greeting.rpc.rs >/dev/null
check 'a typed service compiles' on client 'cd /tmp && rpcnet-gen -i greeting.rpc.rs -o . && cc -I. greeting/{types,server,skeleton}.c $(pkg-config --cflags --libs rpcnet-codec rpcnet-app)'

# ---- the unit ----

same 'systemd finds no mistake in the unit' "$(on node 'systemd-analyze verify --man=no rpcnet.service' 2>&1)" ''
check 'its exposure is at most 4.0' on node 'systemd-analyze security --threshold=40 rpcnet'
echo "# $(tail -n 1 "$work/why")"
same 'the processes have their users' "$(on node 'ps -o user:20= --ppid "$(pidof rpcnetd)" | sort | xargs')" 'rpcnet-control rpcnet-dataplane'
status_as() { on node "setpriv --reuid nobody --regid $1 --clear-groups rpcnetctl status" >/dev/null 2>&1 && echo yes || echo no; }
same 'the group rpcnet may use rpcnetctl, others may not' "$(status_as rpcnet) $(status_as nogroup)" 'yes no'
check 'a secret that root has restored is rotated' on node 'chown root:root /var/lib/rpcnet/secret && rpcnetctl secrets rotate 2>&1'

# ---- the gateway, by the commands of docs/guide/gateway.md ----

post() { on client "curl -sS --max-time 60 --cacert /tmp/gateway.crt -H 'Content-Type: application/json' -d hello https://node:8443/$1" 2>&1; }
certify_gateway() {
  on node 'rm -rf /etc/rpcnet-gateway/node.* && rpcnet-certs --name node /etc/rpcnet-gateway && chown rpcnet-gateway /etc/rpcnet-gateway/node.key' &&
    on node 'cat /etc/rpcnet-gateway/node.crt' | docker exec -i "$us-client" tee /tmp/gateway.crt
}
answers() { [ "$(post echo)" = hello ]; }
same 'the gateway does not start by itself' "$(on node 'systemctl is-enabled rpcnet-gateway.{service,socket} | xargs; pidof rpcnet-gateway')" 'disabled disabled'
same 'systemd finds no mistake in its units' "$(on node 'systemd-analyze verify --man=no rpcnet-gateway.{service,socket}' 2>&1)" ''
check 'its exposure is at most 2.0' on node 'systemd-analyze security --threshold=20 rpcnet-gateway'
echo "# $(tail -n 1 "$work/why")"
must 'the client has curl' on client 'apt install -y curl'
must 'the gateway gets a certificate' certify_gateway
must 'and starts' on node 'systemctl enable --now rpcnet-gateway || { journalctl -u rpcnet-gateway; false; }'
same 'curl calls the node through it' "$(post echo)" hello
same 'it has its own user' "$(on node 'ps -o user:20= -p "$(pidof rpcnet-gateway)"')" rpcnet-gateway
must 'its certificate is replaced' certify_gateway
check 'reload succeeds' on node 'systemctl reload rpcnet-gateway'
check 'and takes the new certificate' within 10 answers
on node 'systemctl stop rpcnet-gateway.service' 2>/dev/null
same 'a call between two gateways waits for the next one' "$(post echo)" hello

# ---- rpcnet-attach, by docs/guide/attach.md. A gateway stands in for the gRPC server ----

same 'systemd finds no mistake in the template' "$(on node 'systemd-analyze verify --man=no rpcnet-attach@shop.service' 2>&1)" ''
must 'a server and its rpcnet-attach start' on node 'systemd-run --unit shop rpcnet-gateway --listen 127.0.0.1:50051 --allow echo --ca /etc/rpcnet/node.crt localhost:8080 &&
  echo "OPTIONS=\"--grpc localhost:50051 --no-health --unary shop.Get\"" >/etc/default/rpcnet-attach-shop && systemctl start rpcnet-attach@shop'
check 'it attaches' within 60 on node 'rpcnetctl apps | grep shop.Get'
same 'it has its own user' "$(on node 'ps -o user:20= -p "$(pidof rpcnet-attach)"')" rpcnet-attach
same 'it stops with its server' "$(on node 'systemctl stop shop; rm /etc/default/rpcnet-attach-shop; systemctl is-active rpcnet-attach@shop')" inactive

# Older versions of Docker cannot grant CAP_BPF, so CAP_SYS_ADMIN stands in from here on.
on node 'printf "[Service]\nCapabilityBoundingSet=CAP_SYS_ADMIN\n" | systemctl edit --stdin rpcnet' 2>/dev/null
for driver in af_xdp af_packet; do
  on node "sed -i '/driver:/d; s/^port:/&\n  driver: $driver/' /etc/rpcnet/node.yaml && systemctl restart rpcnet"
  same "$driver and the XDP program work within its limits" "$(call echo hello) $(on node 'rpcnetctl status --json' | grep -c '"bpf": *true')" 'hello 1'
done

pid=$(unit node MainPID)
check 'reload applies a change' on node 'sed -i "s/^node:/&\n  name: renamed/" /etc/rpcnet/node.yaml && systemctl reload rpcnet && rpcnetctl status | grep renamed'
on node 'echo "wrong: 1" >>/etc/rpcnet/node.yaml; systemctl reload rpcnet' 2>/dev/null
same 'reload fails for a mistake, and the node goes on' "$? $(unit node MainPID) $(call echo hello)" "1 $pid hello"
on node 'systemctl restart rpcnet; sleep 1' 2>/dev/null
same 'a start with a mistake is not repeated' "$(unit node ActiveState ExecMainStatus NRestarts)" 'failed 2 0'
on node 'sed -i /^wrong/d /etc/rpcnet/node.yaml && systemctl start rpcnet'

# The stream lasts longer than systemd would wait by itself.
on node 'printf "[Service]\nTimeoutStopSec=2\n" | systemctl edit --stdin --drop-in=hurry rpcnet' 2>/dev/null
on client "{ echo first; sleep 6; echo last; } | rpcnet-call --stream $target echo_stream" >"$work/stream" 2>&1 &
within 5 grep -q first "$work/stream"
on node 'systemctl stop rpcnet'
wait $!
same 'stop lets a call finish' "$? $(xargs <"$work/stream") $(unit node Result)" '0 first last success'

on node 'systemctl start rpcnet && systemctl kill --kill-whom=main -s KILL rpcnet'
back() { [ "$(unit node ActiveState NRestarts)" = 'active 1' ]; }
check 'a killed node comes back' within 10 back
on node 'rpcnetctl drain >/dev/null; while pidof -q rpcnetd; do sleep 0.1; done; sleep 1'
same 'a drained node stays down' "$(unit node ActiveState Result)" 'inactive success'

# ---- purge ----

on node 'systemctl revert rpcnet 2>/dev/null; systemctl start rpcnet'
must 'the packages are purged while the node runs' on node 'apt purge -y rpcnet librpcnet0'
same 'no process is left' "$(on node 'pgrep rpcnet')" ''
same 'no file is left' "$(on node 'find /etc /run /tmp /usr /var -path "*rpcnet*" ! -path "/etc/apt/*" ! -path "/etc/dpkg/*"')" ''

wait "$lintian"
verdict 'lintian has no error and no warning' $? "$(cat "$work/lintian")"

[ "$failures" = 0 ]
