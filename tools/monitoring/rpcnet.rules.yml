# Made from tools/monitoring/alerts.py by tools/gen-docs: do not edit.
groups:
  - name: rpcnet
    rules:
      - record: instance:rpcnet_busy_seconds_per_call:rate30m
        expr: |-
          sum without (lcore) (rate(rpcnet_lcore_busy_seconds_total{job="rpcnet"}[30m]))
          / (rate(rpc_requests_total{job="rpcnet"}[30m]) >= 100)

      - alert: RpcnetDown
        expr: |-
          up{job="rpcnet"} == 0
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus."
          runbook_url: file:///usr/share/doc/rpcnet/reference/alerts.md#rpcnetdown

      - alert: RpcnetNotReady
        expr: |-
          rpcnet_ready{job="rpcnet"} == 0
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} runs, but does not serve calls."
          runbook_url: file:///usr/share/doc/rpcnet/reference/alerts.md#rpcnetnotready

      - alert: RpcnetDataplaneRestarts
        expr: |-
          increase(rpcnet_control_dataplane_starts{job="rpcnet"}[15m]) > 1.5
        labels:
          severity: page
        annotations:
          summary: "The data plane of {{ $labels.instance }} dies again and again."
          runbook_url: file:///usr/share/doc/rpcnet/reference/alerts.md#rpcnetdataplanerestarts

      - alert: RpcnetCallsFail
        expr: |-
          (sum without (method, kind) (rate(rpcnet_method_failures_total{job="rpcnet"}[5m])) + rate(rpcnet_rpc_call_limit_total{job="rpcnet"}[5m])
          or sum without (type) (rate(rpc_errors_total{job="rpcnet"}[5m])))
          / (rate(rpc_requests_total{job="rpcnet"}[5m]) >= 1) > 0.01
        for: 5m
        labels:
          severity: page
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls to {{ $labels.instance }} fail."
          runbook_url: file:///usr/share/doc/rpcnet/reference/alerts.md#rpcnetcallsfail

      - alert: RpcnetOverloaded
        expr: |-
          sum without (method, kind) (rate(rpcnet_method_refused_total{job="rpcnet"}[2m]))
          + rate(rpcnet_queue_expired_total{job="rpcnet"}[2m]) > 0
        for: 5m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} is overloaded, and loses {{ $value | humanize }} calls a second."
          runbook_url: file:///usr/share/doc/rpcnet/reference/alerts.md#rpcnetoverloaded

      - alert: RpcnetHandlersHang
        expr: |-
          sum without (lcore) (rpcnet_apps_abandoned{job="rpcnet"}) > 0
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} handlers that run on without a caller."
          runbook_url: file:///usr/share/doc/rpcnet/reference/alerts.md#rpcnethandlershang

      - alert: RpcnetCallsRefused
        expr: |-
          sum without (type) (rate(rpc_errors_total{job="rpcnet", type=~"denied|rate|too_large|bad_request|read_timeout"}[5m]))
          / (rate(rpc_requests_total{job="rpcnet"}[5m]) >= 1) > 0.01
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} refuses {{ $value | humanizePercentage }} of its calls."
          runbook_url: file:///usr/share/doc/rpcnet/reference/alerts.md#rpcnetcallsrefused

      - alert: RpcnetSpansLost
        expr: |-
          rate(rpcnet_control_spans_lost_total{job="rpcnet"}[5m]) + rate(rpcnet_records_spans_lost_total{job="rpcnet"}[5m]) > 0
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} loses {{ $value | humanize }} spans a second."
          runbook_url: file:///usr/share/doc/rpcnet/reference/alerts.md#rpcnetspanslost

      - alert: RpcnetCallsSlow
        expr: |-
          histogram_quantile(0.99, rate(rpc_latency_seconds_bucket{job="rpcnet"}[5m])) > 0.0105
          and rate(rpc_requests_total{job="rpcnet"}[5m]) >= 1
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "The p99 of the calls to {{ $labels.instance }} is {{ $value | humanizeDuration }}."
          runbook_url: file:///usr/share/doc/rpcnet/reference/alerts.md#rpcnetcallsslow

      - alert: RpcnetNoWorker
        expr: |-
          rate(rpcnet_forward_errors_no_worker_total{job="rpcnet"}[1m]) + rate(rpcnet_call_all_errors_no_worker_total{job="rpcnet"}[1m]) > 0
        for: 2m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} has no worker for some calls."
          runbook_url: file:///usr/share/doc/rpcnet/reference/alerts.md#rpcnetnoworker

      - alert: RpcnetPoolMisses
        expr: |-
          rate(rpcnet_pool_misses_total{job="rpcnet"}[5m])
          / (rate(rpcnet_pool_hits_total{job="rpcnet"}[5m]) + rate(rpcnet_pool_misses_total{job="rpcnet"}[5m])) > 0.1
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls that {{ $labels.instance }} forwards wait for a connection."
          runbook_url: file:///usr/share/doc/rpcnet/reference/alerts.md#rpcnetpoolmisses

      - alert: RpcnetLcoreBusy
        expr: |-
          rate(rpcnet_lcore_busy_seconds_total{job="rpcnet"}[5m]) > 0.9
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "Lcore {{ $labels.lcore }} of {{ $labels.instance }} is {{ $value | humanizePercentage }} busy."
          runbook_url: file:///usr/share/doc/rpcnet/reference/alerts.md#rpcnetlcorebusy

      - alert: RpcnetCoreTaken
        expr: |-
          rate(rpcnet_lcore_wait_seconds_total{job="rpcnet"}[5m]) > 0.05
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "Lcore {{ $labels.lcore }} of {{ $labels.instance }} waits for its core {{ $value | humanizePercentage }} of the time."
          runbook_url: file:///usr/share/doc/rpcnet/reference/alerts.md#rpcnetcoretaken

      - alert: RpcnetFramesLost
        expr: |-
          sum without (lcore) (rate(rpcnet_port_rx_missed_total{job="rpcnet"}[5m]) + rate(rpcnet_port_no_mbuf_total{job="rpcnet"}[5m]) + rate(rpcnet_port_drop_stuck_total{job="rpcnet"}[5m])) > 0
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} loses {{ $value | humanize }} frames a second."
          runbook_url: file:///usr/share/doc/rpcnet/reference/alerts.md#rpcnetframeslost

      - alert: RpcnetLimitReached
        expr: |-
          label_replace(rate(rpcnet_quic_ended_idle_total{job="rpcnet"}[5m]) + rate(rpcnet_quic_ended_in_use_total{job="rpcnet"}[5m]) + rate(rpcnet_quic_drop_conn_limit_total{job="rpcnet"}[5m]) > 0, "limit", "limits.connections", "", "")
          or label_replace(rate(rpcnet_quic_ended_half_open_total{job="rpcnet"}[5m]) + rate(rpcnet_quic_drop_half_open_total{job="rpcnet"}[5m]) > 0, "limit", "limits.half_open", "", "")
          or label_replace(rate(rpcnet_quic_drop_prefix_rate_total{job="rpcnet"}[5m]) + rate(rpcnet_net_drop_prefix_rate_total{job="rpcnet"}[5m]) > 0, "limit", "limits.handshakes_per_prefix", "", "")
          or label_replace(rate(rpcnet_quic_sign_limit_total{job="rpcnet"}[5m]) > 0, "limit", "limits.signing_queue", "", "")
          or label_replace(rate(rpcnet_quic_stream_limit_total{job="rpcnet"}[5m]) + rate(rpcnet_quic_ended_streams_total{job="rpcnet"}[5m]) > 0, "limit", "limits.streams", "", "")
          or label_replace(rate(rpcnet_rpc_call_limit_total{job="rpcnet"}[5m]) + rate(rpcnet_rpc_ended_calls_total{job="rpcnet"}[5m]) + rate(rpcnet_forward_call_limit_total{job="rpcnet"}[5m]) + rate(rpcnet_forward_ended_calls_total{job="rpcnet"}[5m]) > 0, "limit", "limits.calls", "", "")
          or label_replace(rate(rpcnet_quic_seg_exhausted_total{job="rpcnet"}[5m]) + rate(rpcnet_quic_ended_segs_total{job="rpcnet"}[5m]) > 0, "limit", "limits.send_segments", "", "")
          or label_replace(rate(rpcnet_quic_heap_limit_total{job="rpcnet"}[5m]) + rate(rpcnet_quic_ended_heap_total{job="rpcnet"}[5m]) > 0, "limit", "limits.connection_heap", "", "")
          or label_replace(rate(rpcnet_rpc_body_limit_total{job="rpcnet"}[5m]) + rate(rpcnet_rpc_ended_bodies_total{job="rpcnet"}[5m]) > 0, "limit", "limits.request_buffer", "", "")
          or label_replace(rate(rpcnet_forward_errors_route_total{job="rpcnet"}[5m]) + rate(rpcnet_call_all_errors_route_total{job="rpcnet"}[5m]) > 0, "limit", "director.routes[].max_in_flight", "", "")
          or label_replace(rate(rpcnet_apps_refused_total{job="rpcnet"}[5m]) + rate(rpcnet_apps_ended_total{job="rpcnet"}[5m]) > 0, "limit", "apps.waiting", "", "")
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} keeps reaching {{ $labels.limit }}."
          runbook_url: file:///usr/share/doc/rpcnet/reference/alerts.md#rpcnetlimitreached

      - alert: RpcnetCertificateExpires
        expr: |-
          rpcnet_certificate_expires_seconds{job="rpcnet"} - time() < 21 * 86400 >= 3 * 86400
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "The certificate of {{ $labels.instance }} has {{ $value | humanizeDuration }} left."
          runbook_url: file:///usr/share/doc/rpcnet/reference/alerts.md#rpcnetcertificateexpires

      - alert: RpcnetCertificateExpires
        expr: |-
          rpcnet_certificate_expires_seconds{job="rpcnet"} - time() < 3 * 86400
        for: 5m
        labels:
          severity: page
        annotations:
          summary: "The certificate of {{ $labels.instance }} has {{ $value | humanizeDuration }} left."
          runbook_url: file:///usr/share/doc/rpcnet/reference/alerts.md#rpcnetcertificateexpires

      - alert: RpcnetPartition
        expr: |-
          rpcnet_cluster_partitioned{job="rpcnet"} == 1
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} has lost a large part of its cluster."
          runbook_url: file:///usr/share/doc/rpcnet/reference/alerts.md#rpcnetpartition

      - alert: RpcnetCallsCostMore
        expr: |-
          instance:rpcnet_busy_seconds_per_call:rate30m
          / instance:rpcnet_busy_seconds_per_call:rate30m offset 1d > 2
        for: 30m
        labels:
          severity: ticket
        annotations:
          summary: "A call costs {{ $labels.instance }} {{ $value | humanize }} times as much as yesterday."
          runbook_url: file:///usr/share/doc/rpcnet/reference/alerts.md#rpcnetcallscostmore
