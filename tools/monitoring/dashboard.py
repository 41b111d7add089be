"""The Grafana dashboard. generate makes dashboard.json from it."""

from alerts import failures, limits_reached, lost_frames, rates, select

CHOSEN = 'job=~"$job", instance=~"$instance"'
SOURCE = {"type": "prometheus", "uid": "${datasource}"}
W = "$__rate_interval"
COLUMNS = 24  # of Grafana's grid


def panel(kind, height, title, description, unit, queries):
    """queries: legend -> expression."""
    targets = [{"refId": chr(ord("A") + i), "datasource": SOURCE, "expr": select(expression, CHOSEN), "legendFormat": legend}
               for i, (legend, expression) in enumerate(queries.items())]  # fmt: skip
    return {"type": kind, "title": title, "description": description, "datasource": SOURCE, "gridPos": {"h": height},
            "targets": targets, "fieldConfig": {"defaults": {"unit": unit}, "overrides": []}}  # fmt: skip


def steps(*colours):
    """colours: the first colour, then each bound and the colour above it."""
    return {"mode": "absolute", "steps": [{"value": v, "color": c} for v, c in zip((None, *colours[1::2]), colours[::2])]}


def figure(title, description, unit, expression, colours=("text",)):
    p = panel("stat", 4, title, description, unit, {title: expression})
    p["fieldConfig"]["defaults"]["thresholds"] = steps(*colours)
    p["options"] = {"graphMode": "none", "colorMode": "value", "reduceOptions": {"calcs": ["lastNotNull"]}}
    return p


def lines(title, description, unit, queries, alert_at=None):
    p = panel("timeseries", 8, title, description, unit, queries)
    p["fieldConfig"]["defaults"] |= {"min": 0, "custom": {"fillOpacity": 8, "showPoints": "never"}}
    p["options"] = {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": True}, "tooltip": {"mode": "multi", "sort": "desc"}}
    if alert_at is not None:
        p["fieldConfig"]["defaults"]["thresholds"] = steps("transparent", alert_at, "red")
        p["fieldConfig"]["defaults"]["custom"]["thresholdsStyle"] = {"mode": "dashed"}
    return p


def rate(metric, by=""):
    return f"sum{f' by ({by})' if by else ''} (rate({metric}[{W}]))"


def quantile(q, buckets, by=""):
    return f"histogram_quantile({q}, {rate(buckets, ', '.join(filter(None, (by, 'le'))))})"


def mean(histogram, by):
    return f"{rate(histogram + '_sum', by)} / ({rate(histogram + '_count', by)} > 0)"


def called(metric, by):
    """The rate of calls, without the methods or workers that got none."""
    return f"({rate(metric, by)} > 0)"


METHOD_BUCKETS = 'rpcnet_method_seconds_bucket{kind!="stream"}'
METHOD_CALLS, WORKER_CALLS = called("rpcnet_method_calls_total", "method"), called("rpcnet_worker_calls_total", "worker")
NODE, LCORE, METHOD, WORKER, STAGE = "{{instance}}", "{{instance}} lcore {{lcore}}", "{{method}}", "{{worker}}", "{{stage}}"

# Title of a row -> its lines of panels.
# fmt: off
ROWS = {
    "Calls": [[
        figure("Calls", "Calls that arrive at the chosen nodes. A forwarded call counts at the director and at the worker.", "reqps", rate("rpc_requests_total")),
        figure("Succeeded", "Share of the calls that did not fail. An answer such as NOT_FOUND is no failure.", "percentunit",
               f"1 - sum{failures(W)} / {rate('rpc_requests_total')}", ("red", 0.99, "orange", 0.999, "text")),
        figure("Latency, p99", "99 % of the unary calls took less time in the node.", "s", quantile(0.99, "rpc_latency_seconds_bucket"), ("text", 0.0105, "orange")),
        figure("Nodes that do not serve", "Nodes that do not answer Prometheus, or are not ready.", "short", "count(up) - (sum(rpcnet_ready) or vector(0))", ("text", 1, "red")),
        figure("Certificate", "Time until the first certificate of the chosen nodes expires.", "s",
               "min(rpcnet_certificate_expires_seconds) - time()", ("red", 3 * 86400, "orange", 21 * 86400, "text")),
    ], [
        lines("Calls by method", "A forwarded method that no worker has answered yet has the pattern of its route. Unknown names are the method other.", "reqps", {METHOD: METHOD_CALLS}),
        lines("Failed calls by method", "Share of each method's calls that failed. An answer such as NOT_FOUND is no failure.", "percentunit",
              {METHOD: f"{rate('rpcnet_method_failures_total', 'method')} / {METHOD_CALLS}"}, 0.01),
        lines("Errors by code", "Failures, and the service's own errors such as NOT_FOUND. Empty while there are none.", "reqps",
              {"{{code}}": rate("rpcnet_method_codes_total", "code") + " > 0"}),
        lines("Errors by reason", "docs/reference/metrics.md names the counter behind each reason. Empty while no call fails.", "reqps", {"{{type}}": rate("rpc_errors_total", "type") + " > 0"}),
    ], [
        lines("Latency by method, p50", "Median time of a call in the node. The node's own streaming methods are left out.", "s",
              {METHOD: quantile(0.5, METHOD_BUCKETS, "method") + " > 0"}),
        lines("Latency by method, p99", "99 % of a method's calls took less time in the node.", "s",
              {METHOD: quantile(0.99, METHOD_BUCKETS, "method") + " > 0"}, 0.0105),
        lines("Calls in flight", "Calls that have arrived and are not finished.", "short",
              {METHOD: f"sum by (method) (rpcnet_method_in_flight) and {METHOD_CALLS}"}),
    ]],
    "Queues": [[
        lines("Waiting calls", "Calls that wait for a place, on directors and workers. Empty until a call has waited.", "short", {METHOD: "sum by (method) (rpcnet_method_waiting)"}),
        lines("Waiting time", "Time that calls waited for a place. Calls that found a free place are left out.", "s",
              {f"p{q}": quantile(q / 100, "rpcnet_queue_wait_seconds_bucket") for q in (50, 99)}),
        lines("Places", "Calls that the services have declared that they run at once, and how many they run.", "short",
              {"declared": "sum(rpcnet_apps_places)", "in use": "sum(rpcnet_apps_places_used)"}),
        lines("Calls lost to overload", "Calls that got no place. None of them has run.", "reqps",
              {"refused: too late": rate("rpcnet_queue_shed_total"), "refused: queue full": rate("rpcnet_queue_full_total"), "expired": rate("rpcnet_queue_expired_total")}),
    ]],
    "Where time goes": [[
        lines("Stages of the node's own calls", "Mean time of sampled calls in each stage, from the frame to the answer.", "s", {STAGE: mean("rpcnet_stage_seconds", "stage")}),
        lines("Stages of forwarded calls", "Mean time that a director waits for a connection, for the worker, and for the end of the answer.", "s",
              {STAGE: mean("rpcnet_forward_seconds", "stage")}),
        lines("Busy time per call", "What a call costs the lcores. It falls under load, because more calls share a loop iteration.", "s",
              {NODE: f"{rate('rpcnet_lcore_busy_seconds_total', 'instance')} / {called('rpc_requests_total', 'instance')}"}),
        lines("New connections", "A handshake costs as much as hundreds of calls, so clients should keep their connections.", "ops",
              {NODE: rate("rpcnet_quic_conns_accepted_total", "instance")}),
    ]],
    "Lcores and losses": [[
        lines("Busy", "Share of the time in which an lcore had work. Spinning does not count.", "percentunit", {LCORE: rates(W, "lcore_busy_seconds")}, 0.9),
        lines("Waiting for the core", "Share of the time in which an lcore was runnable while another process had its core.", "percentunit",
              {LCORE: rates(W, "lcore_wait_seconds")}, 0.05),
        lines("Loop iterations, p99", "Frames that arrive during an iteration of an lcore's loop wait for its end.", "s", {NODE: quantile(0.99, "rpcnet_turn_seconds_bucket", "instance")}),
    ], [
        lines("Traffic", "What the ports receive and send, Ethernet headers included.", "bps",
              {"received": rate("rpcnet_port_rx_bytes_total") + " * 8", "sent": rate("rpcnet_port_tx_bytes_total") + " * 8"}),
        lines("Lost frames", "The receive queue was full, no buffer was free, or the driver sent nothing.", "pps", {NODE: f"sum by (instance) ({lost_frames(W)})"}),
        lines("Limits reached", "Work that was refused or ended, by the configuration key of the limit. Empty while no limit is reached.", "ops",
              {"{{limit}}": f"sum by (limit) ({limits_reached(W, ' > 0')})"}),
    ]],
    "Cluster": [[
        lines("Calls by worker", "Calls that the directors forward to each worker.", "reqps", {WORKER: rate("rpcnet_worker_calls_total", "worker")}),
        lines("Latency by worker", "Mean time of a forwarded call, as the directors see it.", "s", {WORKER: f"{rate('rpcnet_worker_seconds_total', 'worker')} / {WORKER_CALLS}"}),
        lines("Failed calls by worker", "Share of the calls to each worker that failed.", "percentunit", {WORKER: f"{rate('rpcnet_worker_failures_total', 'worker')} / {WORKER_CALLS}"}),
    ], [
        lines("Members alive", "As each node sees the cluster. If the lines differ for long, the network has split.", "short", {NODE: "rpcnet_cluster_members_alive > 0"}),
        lines("Ejected workers", "Workers that a director does not choose for a while, because their calls failed.", "short", {NODE: "sum by (instance) (rpcnet_worker_ejected)"}),
        lines("Calls that waited for a connection", "Share of the forwarded calls that found no ready connection to their worker.", "percentunit",
              {NODE: f"{rates(W, 'pool_misses')} / ({rates(W, 'pool_hits', 'pool_misses')} > 0)"}, 0.1),
    ]],
}
# fmt: on


def placed():
    """Yields the rows and their panels. The panels of a line share its width."""
    y = 0
    for title, row in ROWS.items():
        yield {"type": "row", "title": title, "collapsed": False, "panels": [], "gridPos": {"h": 1, "w": COLUMNS, "x": 0, "y": y}}
        y += 1
        for line in row:
            edges = [COLUMNS * i // len(line) for i in range(len(line) + 1)]
            for p, left, right in zip(line, edges, edges[1:]):
                yield p | {"gridPos": p["gridPos"] | {"w": right - left, "x": left, "y": y}}
            y += line[0]["gridPos"]["h"]


def variable(name, selector, everything):
    return {"type": "query", "name": name, "label": name.capitalize(), "datasource": SOURCE, "query": f"label_values({selector}, {name})",
            "refresh": 2, "sort": 1, "multi": True, "includeAll": True, "allValue": everything, "current": {"text": "All", "value": "$__all"}}  # fmt: skip


def dashboard():
    variables = [
        {"type": "datasource", "name": "datasource", "label": "Data source", "query": "prometheus"},
        # All jobs are those with nodes, not ".+": other programs have the metric up, too.
        variable("job", "rpcnet_build_info", None),
        variable("instance", 'up{job=~"$job"}', ".+"),
    ]
    return {"uid": "rpcnet", "title": "rpcnet", "description": "Calls, lcores and the cluster of rpcnet nodes.", "tags": ["rpcnet"],
            "schemaVersion": 39, "editable": False, "graphTooltip": 1, "refresh": "30s", "time": {"from": "now-1h", "to": "now"},
            "templating": {"list": variables}, "panels": [{"id": i, **p} for i, p in enumerate(placed(), 1)]}  # fmt: skip
