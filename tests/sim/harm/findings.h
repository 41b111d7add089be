/* tests/sim/harm/findings.h: shrunken workloads in which a rule did harm. */
#pragma once

static const struct finding {
  const char *name, *workload;
} findings[] = {
  { "quick_beside_slow_method",
    "workers=2 slots=2 0.calls=80 0.job_ms=2000 0.jobs=1 0.gap_ms=500 0.patience_ms=100000 "
    "1.calls=150 1.gap_ms=150 1.job_ms=20 1.method=1 1.patience_ms=16000" },
  { "paused_uploads_of_a_gateway",
    "seed=2 0.calls=12 0.at_ms=3000 0.gap_ms=80 0.patience_ms=2000 3.calls=12 3.at_ms=3000 "
    "3.gap_ms=600 3.path=3 3.job_ms=50 3.jobs=2 3.bytes=160000 3.pause_ms=1000" },
  { "slow_uploads_of_a_gateway",
    "seed=8 workers=2 processes=2 0.calls=40 0.job_ms=500 1.calls=6 1.path=3 "
    "1.patience_ms=300000 1.bytes=160000 1.link_bytes_s=8000" },
  { "one_of_two_processes_crashes",
    "seed=8 processes=2 trouble=3 trouble_ms=60000 2.calls=300 2.gap_ms=600" },
  { "all_processes_of_a_worker_crash",
    "workers=3 processes=3 trouble=3 trouble_ms=60000 strikes_worker=1 2.calls=300 2.gap_ms=300" },
  { "errors_beside_a_long_job",
    "seed=2 directors=2 workers=2 worker_lcores=4 trouble=2 0.calls=6 0.job_ms=2000 "
    "2.calls=80 2.at_ms=1000 2.gap_ms=80 2.streams=1" },
  { "errors_beside_free_slots",
    "seed=7 workers=2 processes=2 slots=24 trouble=1 trouble_ms=15000 strikes_worker=1 "
    "0.calls=12 0.at_ms=8000 1.calls=80 1.gap_ms=80 1.method=1 1.job_ms=1000" },
  { "quitters_at_a_hidden_queue",
    "workers=2 processes=2 hides_slots=1 0.calls=150 0.gap_ms=30 0.method=1 0.quit_percent=100 "
    "0.quit_ms=100 0.pause_ms=3000 3.calls=150 3.at_ms=20000 3.method=1 3.job_ms=6000 3.jobs=3 "
    "3.patience_ms=300000" },
  { "slow_uploads_beside_quick_calls",
    "1.calls=6 1.bad_calls=40 1.bytes=160000 1.link_bytes_s=8000 2.calls=150 2.gap_ms=80 "
    "2.patience_ms=2000" },
  { "errors_beside_a_slow_link",
    "seed=3 workers=2 slots=24 trouble=1 trouble_at_ms=3000 trouble_ms=15000 2.calls=300 "
    "2.gap_ms=300 2.job_ms=200 2.jobs=2 3.calls=150 3.gap_ms=300 3.method=1 3.patience_ms=2000 "
    "3.bad_first=5 3.bad_calls=3 3.link_bytes_s=8000" },
  { "jobs_of_similar_length",
    "worker_lcores=4 slots=2 0.calls=80 0.gap_ms=1200 0.method=1 0.job_ms=1000 1.calls=80 1.path=0 "
    "1.streams=1 1.job_ms=500 1.jobs=1" },
  { "successor_of_the_only_service",
    "seed=4 slots=8 hides_slots=1 trouble=5 trouble_at_ms=3000 0.calls=80 0.at_ms=1000 "
    "0.gap_ms=150 "
    "0.path=2 0.job_ms=200 0.patience_ms=4000 0.patience=1 3.calls=300 3.gap_ms=80 3.streams=1 "
    "3.job_ms=200 3.jobs=2" },
  { "link_fails_in_one_direction",
    "workers=3 processes=3 0.calls=150 0.gap_ms=80 0.path=2 0.job_ms=6000 0.jobs=1 "
    "0.patience_ms=300000 0.bad_first=5 0.bad_calls=12 0.pause_ms=3000" },
  { "long_jobs_of_a_new_caller",
    "seed=4 slots=4 0.calls=40 0.at_ms=3000 0.gap_ms=300 0.job_ms=1000 0.pause_ms=3000 1.calls=300 "
    "1.gap_ms=30 1.patience_ms=2000 2.calls=40 2.gap_ms=300 2.method=1 2.job_ms=200" },
  { "short_jobs_keep_their_slot",
    "seed=2 workers=2 0.calls=40 0.job_ms=5 0.patience_ms=4000 0.bad_calls=3 1.calls=25 1.method=1 "
    "1.job_ms=2000 1.patience_ms=100000 1.link_bytes_s=1000000" },
  { "uploads_are_cancelled_in_an_outage",
    "workers=2 1.calls=25 1.gap_ms=1200 1.patience_ms=500 2.calls=6 2.gap_ms=1200 "
    "2.quit_percent=100 2.bytes=1000000 2.link_bytes_s=100000 2.pause_ms=3000" },
  { "large_requests_of_quick_jobs",
    "director_lcores=2 slots=8 1.calls=150 1.patience_ms=500 1.bytes=160000" },
  { "uploads_stay_at_the_director_while_a_gateway_is_cut_off",
    "workers=2 trouble=3 trouble_ms=60000 0.calls=80 0.path=3 0.job_ms=1000 0.patience_ms=100000 "
    "0.bytes=1000000 0.pause_ms=3000" },
  { "quitters_do_not_excuse_a_broken_worker",
    "seed=3 workers=2 slots=24 trouble=1 0.calls=80 0.gap_ms=80 0.streams=1 0.job_ms=25000 "
    "0.patience_ms=100000 0.quit_percent=30" },
  { "a_director_pays_for_its_first_upload",
    "1.calls=3 1.at_ms=8000 1.bad_calls=40 1.bytes=160000 1.link_bytes_s=8000 2.calls=12 "
    "2.at_ms=8000 2.gap_ms=150 2.path=0 2.patience_ms=2000" },
  { "quick_calls_pass_a_drain_that_waits_for_an_upload",
    "own_slots=1 trouble=5 0.calls=300 0.gap_ms=150 0.patience_ms=4000 3.calls=1 3.method=1 "
    "3.bytes=1000000 3.link_bytes_s=100000" },
  { "three_bad_inputs_cost_one_short_pause",
    "seed=8 workers=2 worker_lcores=2 0.calls=25 0.at_ms=3000 0.job_ms=500 0.jobs=1 "
    "0.patience_ms=8000 0.bad_first=20 0.bad_calls=12 1.calls=80 1.at_ms=8000 1.gap_ms=3000 "
    "1.path=0 1.job_ms=1000" },
  { "a_bad_batch_fails_on_all_workers",
    "seed=6 workers=2 hides_slots=1 0.calls=80 0.at_ms=40000 0.job_ms=500 1.calls=40 1.at_ms=3000 "
    "1.bad_calls=40" },
  { "an_upload_starves_other_handshakes",
    "seed=8 workers=3 processes=3 0.calls=6 0.at_ms=40000 0.path=2 0.patience_ms=300000 "
    "0.bytes=160000 0.link_bytes_s=8000 0.pause_ms=1000" },
  { "quick_jobs_after_long_ones_cost_their_own_time",
    "0.calls=6 0.job_ms=500 1.calls=25 1.at_ms=20000 1.job_ms=200 1.patience_ms=8000 3.calls=80 "
    "3.gap_ms=600 3.method=1 3.job_ms=500" },
  { "an_idle_worker_keeps_a_burst_of_quick_jobs",
    "directors=2 workers=2 0.calls=300 0.path=2 0.streams=1 0.patience_ms=100000 "
    "0.link_bytes_s=8000" },
  { "results_of_earlier_jobs_end_no_pause",
    "seed=2 workers=2 processes=2 slots=8 trouble=2 trouble_ms=15000 0.calls=300 0.job_ms=10000 "
    "0.jobs=1 0.patience_ms=300000" },
  { "one_error_of_a_busy_peer_excuses_no_broken_worker",
    "seed=6 directors=2 workers=2 trouble=1 trouble_at_ms=3000 0.calls=150 0.at_ms=1000 "
    "0.gap_ms=80 "
    "0.streams=1 0.job_ms=20 0.jobs=1 0.quit_percent=30 0.quit_varies=1 0.link_bytes_s=1000000 "
    "0.pause_ms=3000 2.calls=1 2.at_ms=1000 2.job_ms=500 3.calls=25 3.gap_ms=80 3.job_ms=5 "
    "3.bytes=160000" },
  { "results_of_earlier_jobs_clear_no_suspect",
    "seed=3 workers=2 slots=4 trouble=1 trouble_at_ms=10000 trouble_ms=60000 0.calls=12 "
    "0.at_ms=1000 "
    "0.gap_ms=600 0.path=0 0.job_ms=50 0.jobs=2 2.calls=80 2.at_ms=3000 2.gap_ms=150 2.job_ms=6000 "
    "2.patience_ms=300000 2.bad_first=20" },
  { "workers_on_a_slow_link_are_not_down",
    "workers=3 slots=2 hides_slots=1 0.calls=80 0.path=2 0.streams=1 0.job_ms=10000 "
    "0.patience_ms=300000 0.link_bytes_s=8000" },
  { "a_cluster_client_takes_uploads_back_from_a_broken_worker",
    "workers=2 processes=2 trouble=2 trouble_ms=30000 strikes_worker=1 0.calls=150 0.at_ms=20000 "
    "0.path=2 0.bytes=20000 0.link_bytes_s=1000000" },
  { "a_director_takes_uploads_back_from_a_broken_worker",
    "directors=2 workers=2 processes=2 trouble=2 trouble_ms=120000 strikes_worker=1 0.calls=300 "
    "0.at_ms=20000 0.patience_ms=300000 0.bytes=20000 0.link_bytes_s=1000000" },
  { "a_call_of_another_lcore_ends_a_successors_trial",
    "seed=3 worker_lcores=4 processes=2 slots=8 trouble=3 0.calls=3 0.at_ms=1000 0.path=0 "
    "1.calls=2 1.at_ms=15000 1.path=0 1.job_ms=40000 1.patience_ms=100000 3.calls=80 "
    "3.at_ms=18000 3.path=0 3.job_ms=2000 3.patience_ms=17000" },
  { "a_first_batch_is_uploaded_once",
    "directors=2 workers=2 processes=2 0.calls=300 0.at_ms=20000 0.patience_ms=10000 "
    "0.bytes=20000 0.link_bytes_s=1000000" },
  { "a_first_batch_of_small_requests_is_uploaded_once",
    "directors=2 workers=2 processes=2 0.calls=300 0.at_ms=20000 0.patience_ms=12000 "
    "0.bytes=2000 0.link_bytes_s=100000" },
  { "a_cluster_clients_first_batch_is_uploaded_once",
    "workers=2 processes=2 0.calls=300 0.at_ms=20000 0.path=2 0.patience_ms=10000 "
    "0.bytes=20000 0.link_bytes_s=1000000" },
  { "whole_requests_leave_a_crash_loop",
    "seed=3 workers=2 trouble=3 trouble_at_ms=1000 trouble_ms=600000 1.calls=150 1.path=3 "
    "1.patience_ms=300000 1.bytes=200000 1.link_bytes_s=200000" },
  { "slow_uploads_meet_a_crash_loop",
    "workers=2 trouble=3 trouble_at_ms=10000 trouble_ms=60000 1.calls=150 1.path=3 "
    "1.patience_ms=300000 1.bytes=1000000 1.link_bytes_s=1000000" },
  { "large_uploads_leave_an_ejected_worker",
    "workers=2 trouble=1 trouble_ms=600000 1.calls=80 1.gap_ms=600 1.patience_ms=300000 "
    "1.bytes=160000 1.link_bytes_s=100000" },
  { "a_suspects_own_result_does_not_prolong_its_pause",
    "seed=8 directors=2 director_lcores=4 workers=2 worker_lcores=4 processes=2 trouble=4 "
    "trouble_ms=60000 strikes_worker=1 0.calls=1 0.bytes=1000000 0.link_bytes_s=1000000 "
    "3.calls=150 3.at_ms=1000 3.gap_ms=80 3.job_ms=20 3.jobs=2 3.bad_first=5 3.bad_calls=40 "
    "3.link_bytes_s=1000000" },
  { "a_short_first_job_does_not_make_a_batch_cheap",
    "seed=8 directors=2 director_lcores=4 workers=2 0.calls=300 0.job_ms=50 0.jobs=2 1.calls=40 "
    "1.at_ms=1000 1.method=1 1.job_ms=2000 1.jobs=1 1.patience_ms=300000" },
  { "one_refusal_of_the_mark_returns_all_waiting_calls",
    "directors=2 processes=3 trouble=5 strikes_worker=1 0.calls=300 0.at_ms=1000 0.job_ms=20 "
    "0.patience_ms=4000 0.patience=1 0.pause_ms=3000" },
};
