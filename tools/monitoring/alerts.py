"""The alerts and the recording rule, each declared once. generate makes rpcnet.rules.yml and
docs/reference/alerts.md from them."""

import re
from typing import NamedTuple

JOB = 'job="rpcnet"'
DAY_S = 86400
BUSY_PER_CALL = "instance:rpcnet_busy_seconds_per_call:rate30m"

# The configuration keys that set a limit, and the counters that grow when it is reached.
LIMITS = {
    "limits.connections": ["quic_ended_idle", "quic_ended_in_use", "quic_drop_conn_limit"],
    "limits.half_open": ["quic_ended_half_open", "quic_drop_half_open"],
    "limits.handshakes_per_prefix": ["quic_drop_prefix_rate", "net_drop_prefix_rate"],
    "limits.signing_queue": ["quic_sign_limit"],
    "limits.streams": ["quic_stream_limit", "quic_ended_streams"],
    "limits.calls": ["rpc_call_limit", "rpc_ended_calls", "forward_call_limit", "forward_ended_calls"],
    "limits.send_segments": ["quic_seg_exhausted", "quic_ended_segs"],
    "limits.connection_heap": ["quic_heap_limit", "quic_ended_heap"],
    "limits.request_buffer": ["rpc_body_limit", "rpc_ended_bodies"],
    "director.routes[].max_in_flight": ["forward_errors_route", "call_all_errors_route"],
    "apps.waiting": ["apps_refused", "apps_ended"],
}


def select(expression, labels):
    """Adds these label matchers to each metric of a node in the expression."""
    return re.sub(r"(?<![\w:])((?:rpc|rpcnet|cluster)_\w+|up\b)(?:\{(.*?)\})?",
                  lambda m: f"{m[1]}{{{', '.join(filter(None, (labels, m[2])))}}}", expression)  # fmt: skip


def rates(window, *counters):
    return " + ".join(f"rate(rpcnet_{counter}_total[{window}])" for counter in counters)


def lost_frames(window):
    return rates(window, "port_rx_missed", "port_no_mbuf", "port_drop_stuck")


def limits_reached(window, condition=""):
    """Has a series for each limit, with the key in the label `limit`."""
    return "\nor ".join(f'label_replace({rates(window, *counters)}{condition}, "limit", "{key}", "", "")' for key, counters in LIMITS.items())


class Rule(NamedTuple):
    severity: str  # page: calls fail now, or will soon. ticket: it can wait for the working day
    hold: str  # how long the expression has to be true; "": no time
    expression: str


class Alert(NamedTuple):
    name: str
    summary: str  # one sentence, as a template of Prometheus
    meaning: str  # this and the next are Markdown
    action: str
    rules: list


NODE, LCORE = "{{ $labels.instance }}", "Lcore {{ $labels.lcore }} of {{ $labels.instance }}"
SHARE, TIME = "{{ $value | humanizePercentage }}", "{{ $value | humanizeDuration }}"
HAS_CALLS = "rate(rpc_requests_total[5m]) >= 1"
REFUSALS = "denied|rate|too_large|bad_request|read_timeout"
CERTIFICATE_LEFT = "rpcnet_certificate_expires_seconds - time()"


def failures(window):
    """For each node. A call without a call object has no method. Nodes of an older version count all errors."""
    return (f"(sum without (method, kind) (rate(rpcnet_method_failures_total[{window}])) + rate(rpcnet_rpc_call_limit_total[{window}])"
            f"\nor sum without (type) (rate(rpc_errors_total[{window}])))")  # fmt: skip


RECORDS = {BUSY_PER_CALL: "sum without (lcore) (rate(rpcnet_lcore_busy_seconds_total[30m]))\n/ (rate(rpc_requests_total[30m]) >= 100)"}

# fmt: off
ALERTS = [
    Alert("RpcnetDown", f"{NODE} does not answer Prometheus.",
          "Prometheus cannot read the node's metrics. The node or its machine is down, or `http.listen` is unreachable.",
          "Run `rpcnetctl status` on the machine. If that fails, see [a node does not answer](../operations/troubleshoot.md#a-node-does-not-answer).",
          [Rule("page", "1m", "up == 0")]),
    Alert("RpcnetNotReady", f"{NODE} runs, but does not serve calls.",
          "The node answers HTTP, but its data plane does not serve: it is starting, an lcore is stalled, or the port is down.",
          "`/health/ready` and `rpcnetctl status` give the reason. See [a node does not answer](../operations/troubleshoot.md#a-node-does-not-answer).",
          [Rule("page", "1m", "rpcnet_ready == 0")]),
    Alert("RpcnetDataplaneRestarts", f"The data plane of {NODE} dies again and again.",
          "The data plane was restarted at least twice in 15 minutes. Each time, all connections were lost.",
          "The log says how it ended. See [a process dies again and again](../operations/troubleshoot.md#a-process-dies-again-and-again).",
          # increase() extrapolates, so one start counts as a little more than 1.
          [Rule("page", "", "increase(rpcnet_control_dataplane_starts[15m]) > 1.5")]),
    Alert("RpcnetCallsFail", f"{SHARE} of the calls to {NODE} fail.",
          "More than 1 % of the calls [failed](../operations/tracing.md#failures-and-declined-calls). Answers such as `NOT_FOUND` do not count. The alert ignores nodes with less than one call a second.",
          "`rpcnetctl methods` shows which method fails, and `rpcnetctl calls --errors` why. See [calls fail](../operations/troubleshoot.md#calls-fail).",
          [Rule("page", "5m", f"{failures('5m')}\n/ ({HAS_CALLS}) > 0.01")]),
    Alert("RpcnetOverloaded", f"{NODE} is overloaded, and loses {{{{ $value | humanize }}}} calls a second.",
          "Calls keep being refused for overload, or expire while they wait for a place. A director also counts the refusals of its workers. "
          "The alert needs no least rate of calls, so it also covers a few long jobs.",
          "`rpcnetctl doctor queue` names the method and the cause. Add workers, or send fewer calls. See [calls wait](../operations/troubleshoot.md#calls-wait).",
          [Rule("page", "5m", f"sum without (method, kind) ({rates('2m', 'method_refused')})\n+ {rates('2m', 'queue_expired')} > 0")]),
    Alert("RpcnetHandlersHang", f"{NODE} has {{{{ $value }}}} handlers that run on without a caller.",
          "Handlers keep running long after their calls were cancelled or timed out. Each of them holds a slot that other calls cannot use.",
          "`rpcnetctl doctor handlers` names the method and the process. Restart the service if it hangs.",
          [Rule("ticket", "5m", "sum without (lcore) (rpcnet_apps_abandoned) > 0")]),
    Alert("RpcnetCallsRefused", f"{NODE} refuses {SHARE} of its calls.",
          "The node itself refused more than 1 % of the calls: by `rpc.access` or `rpc.rates`, or because they were too large, malformed or incomplete. "
          "The service works, but a client is misconfigured or misbehaves.",
          "`rpcnetctl calls --errors` shows the client, and the label `type` of `rpc_errors_total` the reason.",
          [Rule("ticket", "10m", f'sum without (type) (rate(rpc_errors_total{{type=~"{REFUSALS}"}}[5m]))\n/ ({HAS_CALLS}) > 0.01')]),
    Alert("RpcnetSpansLost", f"{NODE} loses {{{{ $value | humanize }}}} spans a second.",
          "Spans keep getting lost on their way to the collector. Calls are not affected.",
          "The node's log says what is wrong with the collector. See [lost spans](../operations/tracing.md#lost-spans).",
          [Rule("ticket", "10m", rates("5m", "control_spans_lost", "records_spans_lost") + " > 0")]),
    Alert("RpcnetCallsSlow", f"The p99 of the calls to {NODE} is {TIME}.",
          "More than 1 % of the unary calls took longer than 10.5 ms in the node. That is the bound of the bucket nearest to 10 ms. "
          "If your methods take longer by design, raise the number.",
          "`rpcnetctl doctor` names the stage, the method or the worker. See [calls are slow](../operations/troubleshoot.md#calls-are-slow).",
          [Rule("ticket", "10m", f"histogram_quantile(0.99, rate(rpc_latency_seconds_bucket[5m])) > 0.0105\nand {HAS_CALLS}")]),
    Alert("RpcnetNoWorker", f"{NODE} has no worker for some calls.",
          "A director refuses calls because their route has no worker, or none that can be reached.",
          "`rpcnetctl members` shows which members are alive, and with which tags. See [a route has no worker](../operations/troubleshoot.md#a-route-has-no-worker).",
          [Rule("page", "2m", rates("1m", "forward_errors_no_worker", "call_all_errors_no_worker") + " > 0")]),
    Alert("RpcnetPoolMisses", f"{SHARE} of the calls that {NODE} forwards wait for a connection.",
          "More than 10 % of the forwarded calls found no ready connection to their worker, and waited for a handshake.",
          "Raise `director.warm_connections`, or `director.connections_per_worker` if all connections are full.",
          [Rule("ticket", "10m", f"{rates('5m', 'pool_misses')}\n/ ({rates('5m', 'pool_hits', 'pool_misses')}) > 0.1")]),
    Alert("RpcnetLcoreBusy", f"{LCORE} is {SHARE} busy.",
          "An lcore worked for more than 90 % of the time. Waiting does not count, so `lcores.idle: spin` does not cause this alert.",
          "If all lcores are busy, add lcores or nodes. If only one is, its clients send from too few UDP ports.",
          [Rule("ticket", "10m", "rate(rpcnet_lcore_busy_seconds_total[5m]) > 0.9")]),
    Alert("RpcnetCoreTaken", f"{LCORE} waits for its core {SHARE} of the time.",
          "For more than 5 % of the time an lcore was runnable while another process had its core. Calls wait meanwhile.",
          "Give each lcore a core of its own with `lcores.cores`. `rpcnetctl doctor` says which cores, and how to keep other work off them.",
          [Rule("ticket", "10m", "rate(rpcnet_lcore_wait_seconds_total[5m]) > 0.05")]),
    Alert("RpcnetFramesLost", f"{NODE} loses {{{{ $value | humanize }}}} frames a second.",
          "The port keeps losing frames: its receive queue was full, no buffer was free, or the driver sent nothing. QUIC sends them again, which costs time.",
          "See [packets are lost](../operations/troubleshoot.md#packets-are-lost).",
          [Rule("ticket", "10m", f"sum without (lcore) ({lost_frames('5m')}) > 0")]),
    Alert("RpcnetLimitReached", f"{NODE} keeps reaching {{{{ $labels.limit }}}}.",
          "The node refuses or ends work because of a limit. The label `limit` names the configuration key.",
          "Raise the limit if your own clients need more. See [a limit is reached](../operations/troubleshoot.md#a-limit-is-reached).",
          [Rule("ticket", "10m", limits_reached("5m", " > 0"))]),
    Alert("RpcnetCertificateExpires", f"The certificate of {NODE} has {TIME} left.",
          "The certificate in use expires within 21 days (ticket), or within 3 days (page). After that, clients refuse to connect.",
          "[Renew the certificate](../operations/certificates.md#renew-a-certificate). No connection is closed for it.",
          [Rule("ticket", "5m", f"{CERTIFICATE_LEFT} < 21 * {DAY_S} >= 3 * {DAY_S}"), Rule("page", "5m", f"{CERTIFICATE_LEFT} < 3 * {DAY_S}")]),
    Alert("RpcnetPartition", f"{NODE} has lost a large part of its cluster.",
          "At least two members, and at least a quarter of all, failed at about the same time. The network has probably split. "
          "`rpcnet_cluster_minority` is 1 on the smaller side.",
          "Compare `rpcnetctl members` on both sides. See [members come and go](../operations/troubleshoot.md#members-come-and-go).",
          [Rule("page", "1m", "rpcnet_cluster_partitioned == 1")]),
    Alert("RpcnetCallsCostMore", f"A call costs {NODE} {{{{ $value | humanize }}}} times as much as yesterday.",
          f"The lcores need more than twice as much time for a call as 24 hours ago, by the recording rule `{BUSY_PER_CALL}`. "
          "This figure depends much less on demand than the call rate or CPU use does. The alert needs 100 calls a second on both days.",
          "Look for what has changed: larger payloads, clients that reconnect, a new version. Then [profile](../operations/tune.md#profiling) the data plane.",
          [Rule("ticket", "30m", f"{BUSY_PER_CALL}\n/ {BUSY_PER_CALL} offset 1d > 2")]),
]
# fmt: on
