<abi-corpus version='2.4'>
  <elf-variable-symbols>
    <elf-symbol name='the_enum_rpcnet_answer_status' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_enum_rpcnet_code' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_enum_rpcnet_directors' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_enum_rpcnet_ip_tag' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_enum_rpcnet_kind' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_enum_rpcnet_status' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_enum_rpcnet_worker_event' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_answer_free' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_answer_metadata' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_app_close' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_app_concurrency' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_app_describe' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_app_drain' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_app_error' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_app_fd' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_app_idempotent' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_app_open' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_app_pause' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_app_process' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_app_remove' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_app_run' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_app_stop' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_app_stream' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_app_unary' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_bincode' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_abort' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_add_metadata' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_all_metadata' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_alloc' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_caller_address' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_caller_name' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_done' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_end' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_error' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_errorf' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_fail' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_fail_with' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_failf' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_give_back' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_is_cancelled' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_keep' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_left_ns' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_metadata' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_method' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_occupy' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_on_cancel' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_parent' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_reply' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_replyf' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_resume' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_room' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_send' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_send_error' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_send_metadata' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_set_state' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_state' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_strf' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_trace' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_trace_state' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_call_user' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_changed' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_char_size' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_client_call' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_client_call_with' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_client_cancel' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_client_close' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_client_early' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_client_error' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_client_fd' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_client_idempotent' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_client_open' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_client_process' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_client_readmit' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_client_reconnect' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_client_servers' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_client_start' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_client_start_with' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_client_wait' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_cluster_call_all_workers' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_cluster_call_all_workers_with' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_cluster_call_worker' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_cluster_get_worker' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_cluster_open' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_cluster_start_all_workers' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_cluster_start_all_workers_with' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_cluster_start_worker' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_cluster_stream' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_cluster_workers' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_code_name' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_decode' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_decode_into' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_deliver' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_done' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_encode' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_form_get' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_form_put' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_form_size' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_format' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_function' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_bool' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_bytes' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_char' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_copy' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_enter' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_f32' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_f64' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_i128' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_i16' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_i32' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_i64' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_i8' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_items' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_leave' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_length' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_memory' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_raw' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_string' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_u128' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_u16' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_u32' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_u64' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_get_u8' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_handler' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_hex_get_' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_hex_put_' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_is_utf8' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_json' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_msgpack' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_non_zero_i128_type' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_parse' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_plugin' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_print' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_put_bool' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_put_bytes' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_put_char' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_put_f32' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_put_f64' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_put_i128' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_put_i16' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_put_i32' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_put_i64' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_put_i8' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_put_raw' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_put_string' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_put_u128' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_put_u16' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_put_u32' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_put_u64' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_put_u8' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_reader_fail' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_reader_full' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_ready' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_str_is' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_stream_close' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_stream_end' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_stream_has_slot' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_stream_memory' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_stream_metadata' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_stream_next' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_stream_open' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_stream_open_with' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_stream_send' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_test_advance' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_test_client' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_test_close' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_test_open' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_test_wait' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_text' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_trace_format' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_trace_is_valid' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_trace_parse' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_typed_ask' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_typed_begin' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_typed_call' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_typed_call_with' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_typed_drop' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_typed_fail' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_typed_fail_with' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_typed_next' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_typed_reply' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_typed_send' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_typed_send_last' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_typed_start' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_typed_start_with' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_typed_take' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_typed_write' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_rpcnet_uuid_type' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_answer' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_app_options' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_bytes' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_call_options' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_choice' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_client_options' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_cluster_options' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_date_time' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_duration' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_ip_addr' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_ipv4_addr' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_ipv6_addr' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_member' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_metadata' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_method' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_naive_date' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_naive_time' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_origin' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_parent' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_plugin' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_reader' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_scratch' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_servers' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_socket_addr' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_socket_addr_v4' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_socket_addr_v6' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_str' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_stream_events' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_test_options' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_time_delta' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_trace' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_type' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_typed_answer' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_typed_answer_2' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_unit' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_uuid' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_why' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='the_struct_rpcnet_worker' size='8' type='object-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
  </elf-variable-symbols>
  <abi-instr address-size='64' path='headers.c' language='LANG_C11'>
    <type-decl name='__int128' size-in-bits='128' id='937657f5'/>
    <type-decl name='__int128 unsigned' size-in-bits='128' id='9a537be8'/>
    <type-decl name='bool' size-in-bits='8' id='c894953d'/>
    <type-decl name='char' size-in-bits='8' id='a84c031d'/>
    <array-type-def dimensions='1' type-id='a84c031d' size-in-bits='8' id='89feb1ec'>
      <subrange length='1' lower-bound='0' upper-bound='0' type-id='f0981eeb' size-in-bits='64' is-anonymous='yes' id='52f813b4'/>
    </array-type-def>
    <array-type-def dimensions='1' type-id='a84c031d' size-in-bits='1600' id='ed3da487'>
      <subrange length='200' lower-bound='0' upper-bound='199' type-id='f0981eeb' size-in-bits='64' is-anonymous='yes' id='53119c2f'/>
    </array-type-def>
    <array-type-def dimensions='1' type-id='a84c031d' size-in-bits='160' id='664ac0b7'>
      <subrange length='20' lower-bound='0' upper-bound='19' type-id='f0981eeb' size-in-bits='64' is-anonymous='yes' id='fdca39cf'/>
    </array-type-def>
    <array-type-def dimensions='1' type-id='a84c031d' size-in-bits='5120' id='e20536cf'>
      <subrange length='640' lower-bound='0' upper-bound='639' type-id='f0981eeb' size-in-bits='64' is-anonymous='yes' id='ab5148b7'/>
    </array-type-def>
    <array-type-def dimensions='1' type-id='a84c031d' size-in-bits='512' id='59daf3ef'>
      <subrange length='64' lower-bound='0' upper-bound='63' type-id='f0981eeb' size-in-bits='64' is-anonymous='yes' id='b10be967'/>
    </array-type-def>
    <type-decl name='double' size-in-bits='64' id='a0eb0f08'/>
    <enum-decl name='rpcnet_answer_status' size-in-bits='32' alignment-in-bits='32' id='513d6398'>
      <underlying-type type-id='9cac1fee'/>
      <enumerator name='RPCNET_ANSWER_OK' value='0'/>
      <enumerator name='RPCNET_ANSWER_ERROR' value='1'/>
      <enumerator name='RPCNET_ANSWER_UNREACHED' value='2'/>
      <enumerator name='RPCNET_ANSWER_TIMEOUT' value='3'/>
      <enumerator name='RPCNET_ANSWER_LOST' value='4'/>
      <enumerator name='RPCNET_ANSWER_CANCELLED' value='5'/>
      <enumerator name='RPCNET_ANSWER_TOOBIG' value='6'/>
      <enumerator name='RPCNET_ANSWER_LIMIT' value='7'/>
      <enumerator name='RPCNET_ANSWER_MISUSE' value='8'/>
      <enumerator name='RPCNET_ANSWER_END' value='9'/>
      <enumerator name='RPCNET_ANSWER_NO_WORKER' value='10'/>
      <enumerator name='RPCNET_ANSWER_MALFORMED' value='11'/>
    </enum-decl>
    <enum-decl name='rpcnet_code' size-in-bits='32' alignment-in-bits='32' id='1e3f3322'>
      <underlying-type type-id='9cac1fee'/>
      <enumerator name='RPCNET_CODE_OK' value='0'/>
      <enumerator name='RPCNET_CODE_CANCELLED' value='1'/>
      <enumerator name='RPCNET_CODE_UNKNOWN' value='2'/>
      <enumerator name='RPCNET_CODE_INVALID_ARGUMENT' value='3'/>
      <enumerator name='RPCNET_CODE_DEADLINE_EXCEEDED' value='4'/>
      <enumerator name='RPCNET_CODE_NOT_FOUND' value='5'/>
      <enumerator name='RPCNET_CODE_ALREADY_EXISTS' value='6'/>
      <enumerator name='RPCNET_CODE_PERMISSION_DENIED' value='7'/>
      <enumerator name='RPCNET_CODE_RESOURCE_EXHAUSTED' value='8'/>
      <enumerator name='RPCNET_CODE_FAILED_PRECONDITION' value='9'/>
      <enumerator name='RPCNET_CODE_ABORTED' value='10'/>
      <enumerator name='RPCNET_CODE_OUT_OF_RANGE' value='11'/>
      <enumerator name='RPCNET_CODE_UNIMPLEMENTED' value='12'/>
      <enumerator name='RPCNET_CODE_INTERNAL' value='13'/>
      <enumerator name='RPCNET_CODE_UNAVAILABLE' value='14'/>
      <enumerator name='RPCNET_CODE_DATA_LOSS' value='15'/>
      <enumerator name='RPCNET_CODE_UNAUTHENTICATED' value='16'/>
    </enum-decl>
    <enum-decl name='rpcnet_directors' size-in-bits='32' alignment-in-bits='32' id='25919afc'>
      <underlying-type type-id='9cac1fee'/>
      <enumerator name='RPCNET_DIRECTORS_AUTO' value='0'/>
      <enumerator name='RPCNET_DIRECTORS_NAMED' value='1'/>
      <enumerator name='RPCNET_DIRECTORS_ALL' value='2'/>
    </enum-decl>
    <enum-decl name='rpcnet_ip_tag' size-in-bits='32' alignment-in-bits='32' id='7223625d'>
      <underlying-type type-id='9cac1fee'/>
      <enumerator name='RPCNET_IP_V4' value='0'/>
      <enumerator name='RPCNET_IP_V6' value='1'/>
    </enum-decl>
    <enum-decl name='rpcnet_kind' size-in-bits='32' alignment-in-bits='32' id='b7eaa271'>
      <underlying-type type-id='9cac1fee'/>
      <enumerator name='RPCNET_KIND_UNIT' value='0'/>
      <enumerator name='RPCNET_KIND_BOOL' value='1'/>
      <enumerator name='RPCNET_KIND_UINT' value='2'/>
      <enumerator name='RPCNET_KIND_INT' value='3'/>
      <enumerator name='RPCNET_KIND_FLOAT' value='4'/>
      <enumerator name='RPCNET_KIND_CHAR' value='5'/>
      <enumerator name='RPCNET_KIND_STRING' value='6'/>
      <enumerator name='RPCNET_KIND_BYTES' value='7'/>
      <enumerator name='RPCNET_KIND_SEQ' value='8'/>
      <enumerator name='RPCNET_KIND_SET' value='9'/>
      <enumerator name='RPCNET_KIND_MAP' value='10'/>
      <enumerator name='RPCNET_KIND_ARRAY' value='11'/>
      <enumerator name='RPCNET_KIND_OPTION' value='12'/>
      <enumerator name='RPCNET_KIND_BOX' value='13'/>
      <enumerator name='RPCNET_KIND_UNIT_STRUCT' value='14'/>
      <enumerator name='RPCNET_KIND_TUPLE' value='15'/>
      <enumerator name='RPCNET_KIND_STRUCT' value='16'/>
      <enumerator name='RPCNET_KIND_ENUM' value='17'/>
      <enumerator name='RPCNET_KIND_FORM' value='18'/>
    </enum-decl>
    <enum-decl name='rpcnet_status' size-in-bits='32' alignment-in-bits='32' id='b44aaf6d'>
      <underlying-type type-id='9cac1fee'/>
      <enumerator name='RPCNET_OK' value='0'/>
      <enumerator name='RPCNET_AGAIN' value='-1'/>
      <enumerator name='RPCNET_CLOSED' value='-2'/>
      <enumerator name='RPCNET_TOOBIG' value='-3'/>
      <enumerator name='RPCNET_ERROR' value='-4'/>
    </enum-decl>
    <enum-decl name='rpcnet_worker_event' size-in-bits='32' alignment-in-bits='32' id='e5c9c716'>
      <underlying-type type-id='9cac1fee'/>
      <enumerator name='RPCNET_WORKER_JOINED' value='0'/>
      <enumerator name='RPCNET_WORKER_LEFT' value='1'/>
      <enumerator name='RPCNET_WORKER_CHANGED' value='2'/>
    </enum-decl>
    <type-decl name='float' size-in-bits='32' id='a6c45d85'/>
    <type-decl name='int' size-in-bits='32' id='95e97e5e'/>
    <type-decl name='long int' size-in-bits='64' id='95e97e5f'/>
    <type-decl name='short int' size-in-bits='16' id='95e97e60'/>
    <type-decl name='signed char' size-in-bits='8' id='28577a57'/>
    <class-decl name='_IO_FILE' is-struct='yes' visibility='default' size-in-bits='1728' id='ec1ed955'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='_flags' type-id='95e97e5e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='_IO_read_ptr' type-id='26a90f95' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='_IO_read_end' type-id='26a90f95' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='_IO_read_base' type-id='26a90f95' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='_IO_write_base' type-id='26a90f95' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='_IO_write_ptr' type-id='26a90f95' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='_IO_write_end' type-id='26a90f95' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='_IO_buf_base' type-id='26a90f95' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='512'>
        <var-decl name='_IO_buf_end' type-id='26a90f95' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='576'>
        <var-decl name='_IO_save_base' type-id='26a90f95' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='640'>
        <var-decl name='_IO_backup_base' type-id='26a90f95' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='704'>
        <var-decl name='_IO_save_end' type-id='26a90f95' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='768'>
        <var-decl name='_markers' type-id='e4c6fa61' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='832'>
        <var-decl name='_chain' type-id='dca988a5' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='896'>
        <var-decl name='_fileno' type-id='95e97e5e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='928'>
        <var-decl name='_flags2' type-id='95e97e5e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='952'>
        <var-decl name='_short_backupbuf' type-id='89feb1ec' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='960'>
        <var-decl name='_old_offset' type-id='79989e9c' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1024'>
        <var-decl name='_cur_column' type-id='f0981eec' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1040'>
        <var-decl name='_vtable_offset' type-id='28577a57' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1048'>
        <var-decl name='_shortbuf' type-id='89feb1ec' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1088'>
        <var-decl name='_lock' type-id='cecf4ea7' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1152'>
        <var-decl name='_offset' type-id='724e4de6' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1216'>
        <var-decl name='_codecvt' type-id='570f8c59' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1280'>
        <var-decl name='_wide_data' type-id='c65a1f29' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1344'>
        <var-decl name='_freeres_list' type-id='dca988a5' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1408'>
        <var-decl name='_freeres_buf' type-id='eaa32e2f' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1472'>
        <var-decl name='_prevchain' type-id='ede1f91d' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1536'>
        <var-decl name='_mode' type-id='95e97e5e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1568'>
        <var-decl name='_unused2' type-id='664ac0b7' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_answer' is-struct='yes' visibility='default' size-in-bits='704' id='50acdd52'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='data' type-id='eaa32e2f' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='len' type-id='b59d7dce' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='status' type-id='3ff5601b' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='160'>
        <var-decl name='may_have_run' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='worker' type-id='e61e3505' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='count' type-id='b59d7dce' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='each' type-id='be9f7004' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='failed_item' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='416'>
        <var-decl name='code' type-id='3ff5601b' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='metadata' type-id='e9f4b008' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='512'>
        <var-decl name='metadata_count' type-id='b59d7dce' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='576'>
        <var-decl name='details' type-id='eaa32e2f' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='640'>
        <var-decl name='details_len' type-id='b59d7dce' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_app_options' is-struct='yes' visibility='default' size-in-bits='320' id='7764053a'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='size' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='32'>
        <var-decl name='threads' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='calls' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='96'>
        <var-decl name='spin_us' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='wait_ms' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='160'>
        <var-decl name='drain_ms' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='name' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='user' type-id='eaa32e2f' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_bytes' is-struct='yes' visibility='default' size-in-bits='128' id='66a59543'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='data' type-id='9f7200cf' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='len' type-id='b59d7dce' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_call_options' is-struct='yes' visibility='default' size-in-bits='896' id='57ca8905'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='size' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='32'>
        <var-decl name='timeout_ms' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='metadata' type-id='e9f4b008' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='metadata_count' type-id='b59d7dce' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='hash_key' type-id='eaa32e2f' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='hash_key_len' type-id='b59d7dce' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='trace' type-id='0a937572' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='trace_state' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='parent' type-id='03d7a74f' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='512'>
        <var-decl name='choice' type-id='83b1e702' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='576'>
        <var-decl name='origin' type-id='1c8f0f91' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='640'>
        <var-decl name='caller_key' type-id='9c313c2d' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='704'>
        <var-decl name='schema' type-id='9c313c2d' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='768'>
        <var-decl name='admit' type-id='de5be0c0' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='832'>
        <var-decl name='limit_ms' type-id='9c313c2d' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_choice' is-struct='yes' visibility='default' size-in-bits='256' id='e233f063'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='size' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='tags' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='worker' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='key' type-id='80f4b756' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_client_options' is-struct='yes' visibility='default' size-in-bits='896' id='2e241ca6'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='size' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='32'>
        <var-decl name='thread' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='calls' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='96'>
        <var-decl name='max_bytes' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='spin_us' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='160'>
        <var-decl name='unverified' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='ca' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='server_name' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='cert' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='key' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='sessions' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='512'>
        <var-decl name='groups' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='576'>
        <var-decl name='zone' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='640'>
        <var-decl name='silence_ms' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='672'>
        <var-decl name='directors' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='704'>
        <var-decl name='congestion' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='768'>
        <var-decl name='connect_ms' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='800'>
        <var-decl name='stream_bytes' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='832'>
        <var-decl name='answer_bytes' type-id='8f92235e' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_cluster_options' is-struct='yes' visibility='default' size-in-bits='384' id='92fbc43b'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='size' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='strategy' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='tags' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='worker_name' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='changed' type-id='c4d70eba' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='user' type-id='eaa32e2f' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_date_time' is-struct='yes' visibility='default' size-in-bits='128' id='fa1a7f40'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='secs' type-id='9da381c4' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='nanos' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='96'>
        <var-decl name='offset_minutes' type-id='3ff5601b' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_duration' is-struct='yes' visibility='default' size-in-bits='128' id='7b95f128'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='secs' type-id='9c313c2d' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='nanos' type-id='8f92235e' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_ip_addr' is-struct='yes' visibility='default' size-in-bits='160' id='526cbb71'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='tag' type-id='7223625d' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='32'>
        <var-decl name='' type-id='ac5ab595' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_ipv4_addr' is-struct='yes' visibility='default' size-in-bits='32' id='80aacb5f'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='octets' type-id='d351502e' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_ipv6_addr' is-struct='yes' visibility='default' size-in-bits='128' id='0134f7a9'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='octets' type-id='fa9986a5' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_member' is-struct='yes' visibility='default' size-in-bits='384' id='f85a962a'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='name' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='wire_name' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='aliases' type-id='13956559' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='type' type-id='5d81d347' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='offset' type-id='b59d7dce' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='optional' type-id='c894953d' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='328'>
        <var-decl name='own_fields' type-id='c894953d' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_metadata' is-struct='yes' visibility='default' size-in-bits='192' id='8a9c4e6d'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='key' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='value' type-id='eaa32e2f' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='len' type-id='b59d7dce' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_method' is-struct='yes' visibility='default' size-in-bits='448' id='b7e49c29'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='name' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='codec' type-id='3fa73cb7' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='request' type-id='5d81d347' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='response' type-id='5d81d347' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='error' type-id='5d81d347' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='value_offset' type-id='b59d7dce' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='unwraps' type-id='c894953d' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='392'>
        <var-decl name='has_context' type-id='c894953d' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_naive_date' is-struct='yes' visibility='default' size-in-bits='64' id='01e7d0aa'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='year' type-id='3ff5601b' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='32'>
        <var-decl name='month' type-id='b96825af' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='40'>
        <var-decl name='day' type-id='b96825af' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_naive_time' is-struct='yes' visibility='default' size-in-bits='64' id='816c3c97'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='hour' type-id='b96825af' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='8'>
        <var-decl name='minute' type-id='b96825af' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='16'>
        <var-decl name='second' type-id='b96825af' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='32'>
        <var-decl name='nanos' type-id='8f92235e' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_origin' is-struct='yes' visibility='default' size-in-bits='320' id='eb09637a'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='address' type-id='fa9986a5' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='port' type-id='149c6638' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='144'>
        <var-decl name='family' type-id='b96825af' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='names' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='names_len' type-id='b59d7dce' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_parent' is-struct='yes' visibility='default' size-in-bits='576' id='cf81f668'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='size' type-id='b59d7dce' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='trace' type-id='e5574eb1' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='trace_state' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='call' type-id='6712518f' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='left_ns' type-id='03c77438' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='512'>
        <var-decl name='is_cancelled' type-id='d1bd00ba' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_plugin' is-struct='yes' visibility='default' size-in-bits='192' id='cbac0a9b'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='size' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='32'>
        <var-decl name='abi_major' type-id='149c6638' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='48'>
        <var-decl name='abi_minor' type-id='149c6638' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='name' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='setup' type-id='7d0bab66' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_reader' is-struct='yes' visibility='default' size-in-bits='512' id='8899dfdb'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='at' type-id='9f7200cf' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='end' type-id='9f7200cf' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='memory' type-id='ae3e8ca6' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='memory_end' type-id='ae3e8ca6' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='depth' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='288'>
        <var-decl name='status' type-id='95e97e5e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='missing_bytes' type-id='b59d7dce' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='left_bytes' type-id='b59d7dce' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='wrong' type-id='80f4b756' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_scratch' is-struct='yes' visibility='default' size-in-bits='131200' id='7cfde532'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='block' type-id='eaa32e2f' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='room' type-id='a91f2a84' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_servers' is-struct='yes' visibility='default' size-in-bits='6272' id='f4489df0'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='size' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='32'>
        <var-decl name='listed' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='moves' type-id='9c313c2d' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='server' type-id='59daf3ef' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='640'>
        <var-decl name='spare' type-id='59daf3ef' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1152'>
        <var-decl name='no_spare' type-id='e20536cf' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_socket_addr' is-struct='yes' visibility='default' size-in-bits='224' id='a481a249'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='tag' type-id='7223625d' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='32'>
        <var-decl name='' type-id='ac5ab596' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_socket_addr_v4' is-struct='yes' visibility='default' size-in-bits='48' id='028f7518'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='ip' type-id='80aacb5f' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='32'>
        <var-decl name='port' type-id='149c6638' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_socket_addr_v6' is-struct='yes' visibility='default' size-in-bits='192' id='048f783e'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='ip' type-id='0134f7a9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='port' type-id='149c6638' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='160'>
        <var-decl name='scope_id' type-id='8f92235e' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_str' is-struct='yes' visibility='default' size-in-bits='128' id='bc99ab17'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='data' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='len' type-id='b59d7dce' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_stream_events' is-struct='yes' visibility='default' size-in-bits='384' id='89209dd4'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='size' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='32'>
        <var-decl name='zero' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='open' type-id='f8eb71c8' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='item' type-id='66973fd7' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='end' type-id='f8eb71c8' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='writable' type-id='f8eb71c8' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='cancel' type-id='f8eb71c8' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_test_options' is-struct='yes' visibility='default' size-in-bits='448' id='7cb9a6c1'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='size' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='32'>
        <var-decl name='timeout_ms' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='max_bytes' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='96'>
        <var-decl name='drain_ms' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='server' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='user' type-id='eaa32e2f' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='caller_address' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='caller_names' type-id='13956559' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='no_examples' type-id='9c313c2d' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_time_delta' is-struct='yes' visibility='default' size-in-bits='128' id='d9a19c1c'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='secs' type-id='9da381c4' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='nanos' type-id='3ff5601b' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_trace' is-struct='yes' visibility='default' size-in-bits='200' id='e5574eb1'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='trace_id' type-id='fa9986a5' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='span_id' type-id='13339fda' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='flags' type-id='b96825af' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_type' is-struct='yes' visibility='default' size-in-bits='640' id='9213b310'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='kind' type-id='b7eaa271' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='32'>
        <var-decl name='transparent' type-id='c894953d' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='40'>
        <var-decl name='strict' type-id='c894953d' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='48'>
        <var-decl name='binary' type-id='c894953d' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='size' type-id='b59d7dce' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='name' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='count' type-id='b59d7dce' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='members' type-id='57d46b45' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='item' type-id='5d81d347' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='' type-id='ac5ab597' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='bincode_size' type-id='d976a8a7' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='512'>
        <var-decl name='bincode_put' type-id='f262887e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='576'>
        <var-decl name='bincode_get' type-id='a61d1b1b' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_typed_answer' is-struct='yes' visibility='default' size-in-bits='192' id='de76fbfb'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='status' type-id='3ff5601b' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='32'>
        <var-decl name='may_have_run' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='error_tag' type-id='3ff5601b' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='error' type-id='80f4b756' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_typed_answer_2' is-struct='yes' visibility='default' size-in-bits='448' id='3401483a'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='first' type-id='de76fbfb' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='code' type-id='3ff5601b' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='error_value' type-id='eaa32e2f' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='metadata' type-id='e9f4b008' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='metadata_count' type-id='b59d7dce' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_unit' is-struct='yes' visibility='default' size-in-bits='8' id='75a9f9c6'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='unused' type-id='a84c031d' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_uuid' is-struct='yes' visibility='default' size-in-bits='128' id='cbbac81b'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='bytes' type-id='fa9986a5' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_why' is-struct='yes' visibility='default' size-in-bits='1600' id='680154c2'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='text' type-id='ed3da487' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='rpcnet_worker' is-struct='yes' visibility='default' size-in-bits='576' id='a084af56'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='id' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='address' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='tags' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='calls' type-id='9c313c2d' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='failures' type-id='9c313c2d' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='waits' type-id='9c313c2d' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='connections' type-id='9c313c2d' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='in_flight' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='480'>
        <var-decl name='connected' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='512'>
        <var-decl name='down' type-id='8f92235e' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='544'>
        <var-decl name='rtt_us' type-id='8f92235e' visibility='default'/>
      </data-member>
    </class-decl>
    <typedef-decl name='FILE' type-id='ec1ed955' size-in-bits='1728' id='aa12d1ba'/>
    <typedef-decl name='_IO_lock_t' type-id='48b5725f' id='bb4788fa'/>
    <typedef-decl name='__int16_t' type-id='95e97e60' size-in-bits='16' id='03896e23'/>
    <typedef-decl name='__int32_t' type-id='95e97e5e' size-in-bits='32' id='33f57a65'/>
    <typedef-decl name='__int64_t' type-id='95e97e5f' size-in-bits='64' id='0c9942d2'/>
    <typedef-decl name='__int8_t' type-id='28577a57' size-in-bits='8' id='2171a512'/>
    <typedef-decl name='__off64_t' type-id='95e97e5f' size-in-bits='64' id='724e4de6'/>
    <typedef-decl name='__off_t' type-id='95e97e5f' size-in-bits='64' id='79989e9c'/>
    <typedef-decl name='__uint16_t' type-id='f0981eec' size-in-bits='16' id='253c2d2a'/>
    <typedef-decl name='__uint32_t' type-id='f0981eed' size-in-bits='32' id='62f1140c'/>
    <typedef-decl name='__uint64_t' type-id='f0981eeb' size-in-bits='64' id='8910171f'/>
    <typedef-decl name='__uint8_t' type-id='002ac4a6' size-in-bits='8' id='c51d6389'/>
    <typedef-decl name='int16_t' type-id='03896e23' size-in-bits='16' id='23bd8cb5'/>
    <typedef-decl name='int32_t' type-id='33f57a65' size-in-bits='32' id='3ff5601b'/>
    <typedef-decl name='int64_t' type-id='0c9942d2' size-in-bits='64' id='9da381c4'/>
    <typedef-decl name='int8_t' type-id='2171a512' size-in-bits='8' id='ee31ee44'/>
    <typedef-decl name='rpcnet_changed' type-id='031aaf4f' size-in-bits='64' id='a02536ad'/>
    <typedef-decl name='rpcnet_deliver' type-id='c606c517' size-in-bits='64' id='04ee52dc'/>
    <typedef-decl name='rpcnet_done' type-id='1714544c' size-in-bits='64' id='f7f8ba4b'/>
    <typedef-decl name='rpcnet_function' type-id='30a82da4' size-in-bits='64' id='b337301f'/>
    <typedef-decl name='rpcnet_handler' type-id='ee7e268d' size-in-bits='64' id='7f549719'/>
    <typedef-decl name='rpcnet_i128' type-id='937657f5' size-in-bits='128' id='d9f94bfb'/>
    <typedef-decl name='rpcnet_ready' type-id='50731cc9' size-in-bits='64' id='95bac26e'/>
    <typedef-decl name='rpcnet_u128' type-id='9a537be8' size-in-bits='128' id='8b5e8a9f'/>
    <typedef-decl name='size_t' type-id='f0981eeb' size-in-bits='64' id='b59d7dce'/>
    <typedef-decl name='uint16_t' type-id='253c2d2a' size-in-bits='16' id='149c6638'/>
    <typedef-decl name='uint32_t' type-id='62f1140c' size-in-bits='32' id='8f92235e'/>
    <typedef-decl name='uint64_t' type-id='8910171f' size-in-bits='64' id='9c313c2d'/>
    <typedef-decl name='uint8_t' type-id='c51d6389' size-in-bits='8' id='b96825af'/>
    <array-type-def dimensions='1' type-id='b96825af' size-in-bits='128' id='fa9986a5'>
      <subrange length='16' lower-bound='0' upper-bound='15' type-id='f0981eeb' size-in-bits='64' is-anonymous='yes' id='848d0938'/>
    </array-type-def>
    <array-type-def dimensions='1' type-id='b96825af' size-in-bits='32' id='d351502e'>
      <subrange length='4' lower-bound='0' upper-bound='3' type-id='f0981eeb' size-in-bits='64' is-anonymous='yes' id='16fe7105'/>
    </array-type-def>
    <array-type-def dimensions='1' type-id='b96825af' size-in-bits='64' id='13339fda'>
      <subrange length='8' lower-bound='0' upper-bound='7' type-id='f0981eeb' size-in-bits='64' is-anonymous='yes' id='56e0c0b1'/>
    </array-type-def>
    <union-decl name='__anonymous_union__1' visibility='default' size-in-bits='128' is-anonymous='yes' id='ac5ab595'>
      <data-member access='public'>
        <var-decl name='v4' type-id='80aacb5f' visibility='default'/>
      </data-member>
      <data-member access='public'>
        <var-decl name='v6' type-id='0134f7a9' visibility='default'/>
      </data-member>
    </union-decl>
    <union-decl name='__anonymous_union__2' visibility='default' size-in-bits='192' is-anonymous='yes' id='ac5ab596'>
      <data-member access='public'>
        <var-decl name='v4' type-id='028f7518' visibility='default'/>
      </data-member>
      <data-member access='public'>
        <var-decl name='v6' type-id='048f783e' visibility='default'/>
      </data-member>
    </union-decl>
    <union-decl name='__anonymous_union__' visibility='default' size-in-bits='64' is-anonymous='yes' id='ac5ab597'>
      <data-member access='public'>
        <var-decl name='item_offset' type-id='b59d7dce' visibility='default'/>
      </data-member>
      <data-member access='public'>
        <var-decl name='pattern' type-id='80f4b756' visibility='default'/>
      </data-member>
      <data-member access='public'>
        <var-decl name='form' type-id='743fb12d' visibility='default'/>
      </data-member>
    </union-decl>
    <type-decl name='unnamed-enum-underlying-type-32' size-in-bits='32' alignment-in-bits='32' is-anonymous='yes' id='9cac1fee'/>
    <type-decl name='unsigned char' size-in-bits='8' id='002ac4a6'/>
    <array-type-def dimensions='1' type-id='002ac4a6' size-in-bits='131072' id='a91f2a84'>
      <subrange length='16384' lower-bound='0' upper-bound='16383' type-id='f0981eeb' size-in-bits='64' is-anonymous='yes' id='b2964699'/>
    </array-type-def>
    <type-decl name='unsigned int' size-in-bits='32' id='f0981eed'/>
    <type-decl name='unsigned long int' size-in-bits='64' id='f0981eeb'/>
    <type-decl name='unsigned short int' size-in-bits='16' id='f0981eec'/>
    <pointer-type-def type-id='aa12d1ba' size-in-bits='64' id='822cd80b'/>
    <pointer-type-def type-id='ec1ed955' size-in-bits='64' id='dca988a5'/>
    <pointer-type-def type-id='dca988a5' size-in-bits='64' id='ede1f91d'/>
    <pointer-type-def type-id='ec30e5a4' size-in-bits='64' id='c58fd7cb'/>
    <pointer-type-def type-id='0b880e51' size-in-bits='64' id='a2cafd1a'/>
    <pointer-type-def type-id='0941c3fa' size-in-bits='64' id='667f60ed'/>
    <pointer-type-def type-id='c894953d' size-in-bits='64' id='d8e6b335'/>
    <pointer-type-def type-id='a84c031d' size-in-bits='64' id='26a90f95'/>
    <pointer-type-def type-id='66ce35a0' size-in-bits='64' id='28b9941d'/>
    <pointer-type-def type-id='14f5c4c7' size-in-bits='64' id='159404e4'/>
    <qualified-type-def type-id='a84c031d' const='yes' id='9b45d938'/>
    <pointer-type-def type-id='9b45d938' size-in-bits='64' id='80f4b756'/>
    <pointer-type-def type-id='6f0dc179' size-in-bits='64' id='dc5c23ba'/>
    <pointer-type-def type-id='484fd0f8' size-in-bits='64' id='550a3f1d'/>
    <pointer-type-def type-id='5d0f3cb8' size-in-bits='64' id='3166ff7b'/>
    <pointer-type-def type-id='f241a047' size-in-bits='64' id='cf2c9ed2'/>
    <pointer-type-def type-id='6188e308' size-in-bits='64' id='73fdae35'/>
    <pointer-type-def type-id='cacf0f16' size-in-bits='64' id='9bdda0d5'/>
    <pointer-type-def type-id='5f16fc24' size-in-bits='64' id='7e7dccb5'/>
    <pointer-type-def type-id='be320971' size-in-bits='64' id='638a6ba4'/>
    <pointer-type-def type-id='1edab376' size-in-bits='64' id='7b137a63'/>
    <qualified-type-def type-id='80f4b756' const='yes' id='b99c00c9'/>
    <pointer-type-def type-id='b99c00c9' size-in-bits='64' id='13956559'/>
    <qualified-type-def type-id='50acdd52' const='yes' id='cc146bf9'/>
    <pointer-type-def type-id='cc146bf9' size-in-bits='64' id='1725bd29'/>
    <qualified-type-def type-id='1725bd29' const='yes' id='dab9e246'/>
    <pointer-type-def type-id='dab9e246' size-in-bits='64' id='be9f7004'/>
    <qualified-type-def type-id='7764053a' const='yes' id='4b2e977b'/>
    <pointer-type-def type-id='4b2e977b' size-in-bits='64' id='ab583483'/>
    <qualified-type-def type-id='57ca8905' const='yes' id='f8c796be'/>
    <pointer-type-def type-id='f8c796be' size-in-bits='64' id='36320afc'/>
    <qualified-type-def type-id='e233f063' const='yes' id='2d4b661c'/>
    <pointer-type-def type-id='2d4b661c' size-in-bits='64' id='83b1e702'/>
    <qualified-type-def type-id='2e241ca6' const='yes' id='b8b5247d'/>
    <pointer-type-def type-id='b8b5247d' size-in-bits='64' id='1c2834f5'/>
    <qualified-type-def type-id='92fbc43b' const='yes' id='c9f8c83e'/>
    <pointer-type-def type-id='c9f8c83e' size-in-bits='64' id='06a2f77c'/>
    <qualified-type-def type-id='f85a962a' const='yes' id='412746ed'/>
    <pointer-type-def type-id='412746ed' size-in-bits='64' id='57d46b45'/>
    <qualified-type-def type-id='8a9c4e6d' const='yes' id='92c8b4f2'/>
    <pointer-type-def type-id='92c8b4f2' size-in-bits='64' id='e9f4b008'/>
    <pointer-type-def type-id='444060e0' size-in-bits='64' id='92e5e33f'/>
    <qualified-type-def type-id='b7e49c29' const='yes' id='92935dc6'/>
    <pointer-type-def type-id='92935dc6' size-in-bits='64' id='a9fcda84'/>
    <qualified-type-def type-id='eb09637a' const='yes' id='cc1cf0e1'/>
    <pointer-type-def type-id='cc1cf0e1' size-in-bits='64' id='1c8f0f91'/>
    <qualified-type-def type-id='cf81f668' const='yes' id='eb2748ff'/>
    <pointer-type-def type-id='eb2748ff' size-in-bits='64' id='03d7a74f'/>
    <pointer-type-def type-id='f8508c9f' size-in-bits='64' id='514401f8'/>
    <qualified-type-def type-id='cbac0a9b' const='yes' id='d3317e34'/>
    <pointer-type-def type-id='d3317e34' size-in-bits='64' id='94e9893a'/>
    <qualified-type-def type-id='89209dd4' const='yes' id='ea4c24f1'/>
    <pointer-type-def type-id='ea4c24f1' size-in-bits='64' id='b0de04c1'/>
    <qualified-type-def type-id='7cb9a6c1' const='yes' id='9614b832'/>
    <pointer-type-def type-id='9614b832' size-in-bits='64' id='5a9dcdc8'/>
    <qualified-type-def type-id='e5574eb1' const='yes' id='bdf2642c'/>
    <pointer-type-def type-id='bdf2642c' size-in-bits='64' id='0a937572'/>
    <pointer-type-def type-id='5021f828' size-in-bits='64' id='29b20b51'/>
    <qualified-type-def type-id='9213b310' const='yes' id='8bfdc7d7'/>
    <pointer-type-def type-id='8bfdc7d7' size-in-bits='64' id='5d81d347'/>
    <qualified-type-def type-id='a084af56' const='yes' id='b26b6e2d'/>
    <pointer-type-def type-id='b26b6e2d' size-in-bits='64' id='e61e3505'/>
    <qualified-type-def type-id='b96825af' const='yes' id='2b61797f'/>
    <pointer-type-def type-id='2b61797f' size-in-bits='64' id='9f7200cf'/>
    <pointer-type-def type-id='ccc99d5f' size-in-bits='64' id='30f2f8b0'/>
    <pointer-type-def type-id='e7356d15' size-in-bits='64' id='0957f2b0'/>
    <pointer-type-def type-id='28296712' size-in-bits='64' id='420989d5'/>
    <pointer-type-def type-id='0a9febf3' size-in-bits='64' id='cbad2836'/>
    <pointer-type-def type-id='ca51be16' size-in-bits='64' id='a29d6f0b'/>
    <pointer-type-def type-id='ad2922b7' size-in-bits='64' id='d1bd00ba'/>
    <pointer-type-def type-id='8a77ae82' size-in-bits='64' id='210282ab'/>
    <pointer-type-def type-id='4400a568' size-in-bits='64' id='da8e5337'/>
    <pointer-type-def type-id='e2d1b272' size-in-bits='64' id='ee5de7d9'/>
    <pointer-type-def type-id='c3683a81' size-in-bits='64' id='c64a9e96'/>
    <pointer-type-def type-id='11c9155d' size-in-bits='64' id='7d0bab66'/>
    <pointer-type-def type-id='f34f6f8e' size-in-bits='64' id='06d1a203'/>
    <pointer-type-def type-id='0305b225' size-in-bits='64' id='fe225f06'/>
    <pointer-type-def type-id='d4e9088e' size-in-bits='64' id='4ff53671'/>
    <pointer-type-def type-id='168c1623' size-in-bits='64' id='8ae73f0c'/>
    <pointer-type-def type-id='c08a9327' size-in-bits='64' id='0c0ab278'/>
    <pointer-type-def type-id='f5f698dd' size-in-bits='64' id='d8f2dc5e'/>
    <pointer-type-def type-id='3c7318a7' size-in-bits='64' id='8142cf30'/>
    <pointer-type-def type-id='baa68154' size-in-bits='64' id='11c05bbd'/>
    <pointer-type-def type-id='c48ee783' size-in-bits='64' id='687b11b2'/>
    <pointer-type-def type-id='5ad7dcef' size-in-bits='64' id='e8b523a4'/>
    <pointer-type-def type-id='21696946' size-in-bits='64' id='05fe1bc7'/>
    <pointer-type-def type-id='028bf03c' size-in-bits='64' id='66973fd7'/>
    <pointer-type-def type-id='42e5a393' size-in-bits='64' id='bdba931a'/>
    <pointer-type-def type-id='202a52c4' size-in-bits='64' id='7353558f'/>
    <pointer-type-def type-id='56374734' size-in-bits='64' id='f8fefa6b'/>
    <pointer-type-def type-id='964acef4' size-in-bits='64' id='c8440ad1'/>
    <pointer-type-def type-id='c968fb26' size-in-bits='64' id='2591411b'/>
    <pointer-type-def type-id='ccb439b0' size-in-bits='64' id='0cc0c7bf'/>
    <pointer-type-def type-id='5ea3c128' size-in-bits='64' id='4a6cf9ed'/>
    <pointer-type-def type-id='79d469ed' size-in-bits='64' id='9c2cbce6'/>
    <pointer-type-def type-id='46ab0d6a' size-in-bits='64' id='2f150041'/>
    <pointer-type-def type-id='fe4acfb8' size-in-bits='64' id='5f5430e1'/>
    <pointer-type-def type-id='0b2413af' size-in-bits='64' id='de5be0c0'/>
    <pointer-type-def type-id='a265fe07' size-in-bits='64' id='78801e42'/>
    <pointer-type-def type-id='97934749' size-in-bits='64' id='6c98c6bc'/>
    <pointer-type-def type-id='8132d6b4' size-in-bits='64' id='95344f8f'/>
    <pointer-type-def type-id='5c6c6dae' size-in-bits='64' id='8e339cf1'/>
    <pointer-type-def type-id='50acdd52' size-in-bits='64' id='f8225dc0'/>
    <pointer-type-def type-id='4290597d' size-in-bits='64' id='7c1876d4'/>
    <pointer-type-def type-id='f63835fc' size-in-bits='64' id='d3e8102d'/>
    <pointer-type-def type-id='43331a19' size-in-bits='64' id='0841192c'/>
    <pointer-type-def type-id='7d765432' size-in-bits='64' id='cfe5a847'/>
    <pointer-type-def type-id='657d3f97' size-in-bits='64' id='cb4d0286'/>
    <pointer-type-def type-id='ffbd1b34' size-in-bits='64' id='ff25e9c9'/>
    <pointer-type-def type-id='513d6398' size-in-bits='64' id='d05708a9'/>
    <pointer-type-def type-id='766ac673' size-in-bits='64' id='9bf43478'/>
    <pointer-type-def type-id='7764053a' size-in-bits='64' id='01a73558'/>
    <pointer-type-def type-id='b79edf48' size-in-bits='64' id='67e60a83'/>
    <pointer-type-def type-id='66a59543' size-in-bits='64' id='ddd59d73'/>
    <pointer-type-def type-id='57ca8905' size-in-bits='64' id='e24e0c75'/>
    <pointer-type-def type-id='a02536ad' size-in-bits='64' id='c4d70eba'/>
    <pointer-type-def type-id='e233f063' size-in-bits='64' id='a3e73d23'/>
    <pointer-type-def type-id='f34f3493' size-in-bits='64' id='aa700dbe'/>
    <pointer-type-def type-id='ad5ee446' size-in-bits='64' id='db0ead1d'/>
    <pointer-type-def type-id='e19fc2bb' size-in-bits='64' id='d7adc994'/>
    <pointer-type-def type-id='2e241ca6' size-in-bits='64' id='2dd5968c'/>
    <pointer-type-def type-id='92fbc43b' size-in-bits='64' id='eeff5cfb'/>
    <pointer-type-def type-id='1e3f3322' size-in-bits='64' id='ba89feed'/>
    <pointer-type-def type-id='fa1a7f40' size-in-bits='64' id='676c48e6'/>
    <pointer-type-def type-id='04ee52dc' size-in-bits='64' id='086228f1'/>
    <pointer-type-def type-id='25919afc' size-in-bits='64' id='72d55031'/>
    <pointer-type-def type-id='f7f8ba4b' size-in-bits='64' id='a40e05ee'/>
    <pointer-type-def type-id='7b95f128' size-in-bits='64' id='a5cf697e'/>
    <pointer-type-def type-id='b337301f' size-in-bits='64' id='9688d306'/>
    <pointer-type-def type-id='7f549719' size-in-bits='64' id='4e40e902'/>
    <pointer-type-def type-id='d69c6321' size-in-bits='64' id='7445a644'/>
    <pointer-type-def type-id='526cbb71' size-in-bits='64' id='79a145b9'/>
    <pointer-type-def type-id='7223625d' size-in-bits='64' id='c0094838'/>
    <pointer-type-def type-id='80aacb5f' size-in-bits='64' id='8b80a887'/>
    <pointer-type-def type-id='0134f7a9' size-in-bits='64' id='2a27bcd1'/>
    <pointer-type-def type-id='b7eaa271' size-in-bits='64' id='ee6d60f8'/>
    <pointer-type-def type-id='f85a962a' size-in-bits='64' id='27366c08'/>
    <pointer-type-def type-id='8a9c4e6d' size-in-bits='64' id='efe25b9d'/>
    <pointer-type-def type-id='b7e49c29' size-in-bits='64' id='e0faed71'/>
    <pointer-type-def type-id='01e7d0aa' size-in-bits='64' id='ed9006f8'/>
    <pointer-type-def type-id='816c3c97' size-in-bits='64' id='1125feff'/>
    <pointer-type-def type-id='eb09637a' size-in-bits='64' id='2d4d1938'/>
    <pointer-type-def type-id='cf81f668' size-in-bits='64' id='2fc74a5e'/>
    <pointer-type-def type-id='cbac0a9b' size-in-bits='64' id='aaa9427b'/>
    <pointer-type-def type-id='8899dfdb' size-in-bits='64' id='c7e5d2eb'/>
    <pointer-type-def type-id='95bac26e' size-in-bits='64' id='225660a7'/>
    <pointer-type-def type-id='7cfde532' size-in-bits='64' id='517532b0'/>
    <pointer-type-def type-id='f4489df0' size-in-bits='64' id='f76fa5c6'/>
    <pointer-type-def type-id='a481a249' size-in-bits='64' id='511da5a1'/>
    <pointer-type-def type-id='028f7518' size-in-bits='64' id='9c897b1e'/>
    <pointer-type-def type-id='048f783e' size-in-bits='64' id='a48e04e4'/>
    <pointer-type-def type-id='b44aaf6d' size-in-bits='64' id='b8a61c98'/>
    <pointer-type-def type-id='e23453d7' size-in-bits='64' id='2b8b2b2a'/>
    <pointer-type-def type-id='219f4378' size-in-bits='64' id='99cba633'/>
    <pointer-type-def type-id='b0b0d324' size-in-bits='64' id='5426e1af'/>
    <pointer-type-def type-id='bc99ab17' size-in-bits='64' id='0b62b21f'/>
    <pointer-type-def type-id='13526733' size-in-bits='64' id='6c439524'/>
    <pointer-type-def type-id='76b2a1b8' size-in-bits='64' id='b0e82fa7'/>
    <pointer-type-def type-id='655f168b' size-in-bits='64' id='d0ff5648'/>
    <pointer-type-def type-id='adc45a13' size-in-bits='64' id='03151a94'/>
    <pointer-type-def type-id='89209dd4' size-in-bits='64' id='232a9302'/>
    <pointer-type-def type-id='731561ab' size-in-bits='64' id='211fb6b2'/>
    <pointer-type-def type-id='7cb9a6c1' size-in-bits='64' id='d956cc89'/>
    <pointer-type-def type-id='d9a19c1c' size-in-bits='64' id='341b6a6a'/>
    <pointer-type-def type-id='e5574eb1' size-in-bits='64' id='93d89c79'/>
    <pointer-type-def type-id='9213b310' size-in-bits='64' id='5b2a9de6'/>
    <pointer-type-def type-id='de76fbfb' size-in-bits='64' id='fc8c47fb'/>
    <pointer-type-def type-id='3401483a' size-in-bits='64' id='4b6ff258'/>
    <pointer-type-def type-id='51446575' size-in-bits='64' id='630d16c8'/>
    <pointer-type-def type-id='75a9f9c6' size-in-bits='64' id='89a4926c'/>
    <pointer-type-def type-id='cbbac81b' size-in-bits='64' id='16ddcd9b'/>
    <pointer-type-def type-id='680154c2' size-in-bits='64' id='7d3d8850'/>
    <pointer-type-def type-id='a084af56' size-in-bits='64' id='b1c86efc'/>
    <pointer-type-def type-id='e5c9c716' size-in-bits='64' id='49002f31'/>
    <pointer-type-def type-id='7636358a' size-in-bits='64' id='aae87421'/>
    <pointer-type-def type-id='2ec6bd34' size-in-bits='64' id='d5940fe3'/>
    <pointer-type-def type-id='66b92de3' size-in-bits='64' id='9f06968c'/>
    <pointer-type-def type-id='fc550a98' size-in-bits='64' id='bd566f01'/>
    <pointer-type-def type-id='eb714e28' size-in-bits='64' id='d976a8a7'/>
    <pointer-type-def type-id='b59d7dce' size-in-bits='64' id='78c01427'/>
    <pointer-type-def type-id='77f50f0e' size-in-bits='64' id='139763d1'/>
    <pointer-type-def type-id='cb19742c' size-in-bits='64' id='9ef12d07'/>
    <pointer-type-def type-id='231b0ee5' size-in-bits='64' id='1714bc0e'/>
    <pointer-type-def type-id='67642f45' size-in-bits='64' id='03c77438'/>
    <pointer-type-def type-id='9fe85e66' size-in-bits='64' id='fbaf928d'/>
    <pointer-type-def type-id='d8d3d725' size-in-bits='64' id='20fbced6'/>
    <pointer-type-def type-id='a4d4e7e2' size-in-bits='64' id='191dec55'/>
    <pointer-type-def type-id='bef5b9da' size-in-bits='64' id='3a9977f9'/>
    <pointer-type-def type-id='f1cf0177' size-in-bits='64' id='cec20680'/>
    <pointer-type-def type-id='01e8037d' size-in-bits='64' id='6e4e1558'/>
    <pointer-type-def type-id='c907911d' size-in-bits='64' id='59806890'/>
    <pointer-type-def type-id='b96825af' size-in-bits='64' id='ae3e8ca6'/>
    <pointer-type-def type-id='d9ec55ec' size-in-bits='64' id='27617e1d'/>
    <pointer-type-def type-id='1cfed2a4' size-in-bits='64' id='ffb490af'/>
    <pointer-type-def type-id='949a3503' size-in-bits='64' id='5dca9e5a'/>
    <pointer-type-def type-id='eb6422b4' size-in-bits='64' id='4b0130a3'/>
    <pointer-type-def type-id='b241b9f9' size-in-bits='64' id='3aeaea66'/>
    <pointer-type-def type-id='f809947f' size-in-bits='64' id='b702364c'/>
    <pointer-type-def type-id='0bdb6842' size-in-bits='64' id='b4c004e9'/>
    <pointer-type-def type-id='fcd56ba0' size-in-bits='64' id='b52b2389'/>
    <pointer-type-def type-id='2edf0a16' size-in-bits='64' id='a4602fa3'/>
    <pointer-type-def type-id='2c2781a7' size-in-bits='64' id='69d0b870'/>
    <pointer-type-def type-id='903ce342' size-in-bits='64' id='87e51a2f'/>
    <pointer-type-def type-id='aa183b3b' size-in-bits='64' id='a8b3c8a4'/>
    <pointer-type-def type-id='9ef27240' size-in-bits='64' id='fb196251'/>
    <pointer-type-def type-id='a73a071a' size-in-bits='64' id='153a9557'/>
    <pointer-type-def type-id='80ebf3cb' size-in-bits='64' id='d501f8fa'/>
    <pointer-type-def type-id='f1accdc3' size-in-bits='64' id='20239198'/>
    <pointer-type-def type-id='48570998' size-in-bits='64' id='1a5d49a7'/>
    <pointer-type-def type-id='f899a499' size-in-bits='64' id='b4acac5a'/>
    <pointer-type-def type-id='c76393f8' size-in-bits='64' id='65c64769'/>
    <pointer-type-def type-id='4dec6587' size-in-bits='64' id='f8eb71c8'/>
    <pointer-type-def type-id='bcddfc60' size-in-bits='64' id='d8363d2d'/>
    <pointer-type-def type-id='37af2f18' size-in-bits='64' id='40744543'/>
    <pointer-type-def type-id='ca77e062' size-in-bits='64' id='8f433fbd'/>
    <pointer-type-def type-id='eecef106' size-in-bits='64' id='68224263'/>
    <pointer-type-def type-id='d3160d95' size-in-bits='64' id='a3110746'/>
    <pointer-type-def type-id='68f819a2' size-in-bits='64' id='9bf8d9a1'/>
    <pointer-type-def type-id='274b267a' size-in-bits='64' id='86ff521f'/>
    <pointer-type-def type-id='baf4078e' size-in-bits='64' id='48945fe3'/>
    <pointer-type-def type-id='8268e1b1' size-in-bits='64' id='43c2b8fa'/>
    <pointer-type-def type-id='0f13c608' size-in-bits='64' id='626439f3'/>
    <pointer-type-def type-id='33363453' size-in-bits='64' id='48e2a332'/>
    <pointer-type-def type-id='ee7e268d' size-in-bits='64' id='c16dad68'/>
    <pointer-type-def type-id='87a32348' size-in-bits='64' id='b0f60297'/>
    <pointer-type-def type-id='2e917844' size-in-bits='64' id='5e007e1f'/>
    <pointer-type-def type-id='be5044b1' size-in-bits='64' id='79aa4f38'/>
    <pointer-type-def type-id='2abca268' size-in-bits='64' id='9e5e114d'/>
    <pointer-type-def type-id='e701bcd6' size-in-bits='64' id='6898baa9'/>
    <pointer-type-def type-id='6cb4089c' size-in-bits='64' id='d99e6bc7'/>
    <pointer-type-def type-id='5e63a1a6' size-in-bits='64' id='a61d1b1b'/>
    <pointer-type-def type-id='f3b0df6c' size-in-bits='64' id='4b8af9d5'/>
    <pointer-type-def type-id='409b308d' size-in-bits='64' id='4fd8f1c4'/>
    <pointer-type-def type-id='228f0b8b' size-in-bits='64' id='331004c4'/>
    <pointer-type-def type-id='905b4d1d' size-in-bits='64' id='6efd4446'/>
    <pointer-type-def type-id='444160af' size-in-bits='64' id='f262887e'/>
    <pointer-type-def type-id='dbf6ef9c' size-in-bits='64' id='d700dc73'/>
    <pointer-type-def type-id='2ad21f25' size-in-bits='64' id='2675e9b8'/>
    <pointer-type-def type-id='467a1f4f' size-in-bits='64' id='44044fb8'/>
    <pointer-type-def type-id='ea150f39' size-in-bits='64' id='fdf8ea4a'/>
    <pointer-type-def type-id='d033e225' size-in-bits='64' id='11050938'/>
    <pointer-type-def type-id='c143b67c' size-in-bits='64' id='238f1e69'/>
    <pointer-type-def type-id='1fcb77e5' size-in-bits='64' id='3847ec50'/>
    <pointer-type-def type-id='ad0415fe' size-in-bits='64' id='4600f673'/>
    <pointer-type-def type-id='e25b1f64' size-in-bits='64' id='fc561a17'/>
    <pointer-type-def type-id='bcbe69ca' size-in-bits='64' id='deeba695'/>
    <pointer-type-def type-id='a4036571' size-in-bits='64' id='570f8c59'/>
    <pointer-type-def type-id='bb4788fa' size-in-bits='64' id='cecf4ea7'/>
    <pointer-type-def type-id='010ae0b9' size-in-bits='64' id='e4c6fa61'/>
    <pointer-type-def type-id='79bd3751' size-in-bits='64' id='c65a1f29'/>
    <qualified-type-def type-id='972d92b3' const='yes' id='f9f9d5da'/>
    <pointer-type-def type-id='f9f9d5da' size-in-bits='64' id='744bc8d0'/>
    <qualified-type-def type-id='18874ab8' const='yes' id='93e55dbf'/>
    <pointer-type-def type-id='93e55dbf' size-in-bits='64' id='6712518f'/>
    <qualified-type-def type-id='710a2cd7' const='yes' id='0dfe8120'/>
    <pointer-type-def type-id='0dfe8120' size-in-bits='64' id='11a522be'/>
    <qualified-type-def type-id='4694279a' const='yes' id='d8e65ee7'/>
    <pointer-type-def type-id='d8e65ee7' size-in-bits='64' id='3fa73cb7'/>
    <qualified-type-def type-id='44dcddbe' const='yes' id='960c3a15'/>
    <pointer-type-def type-id='960c3a15' size-in-bits='64' id='743fb12d'/>
    <pointer-type-def type-id='972d92b3' size-in-bits='64' id='e13f4713'/>
    <pointer-type-def type-id='18874ab8' size-in-bits='64' id='e3d58a3e'/>
    <pointer-type-def type-id='710a2cd7' size-in-bits='64' id='d2bdf91f'/>
    <pointer-type-def type-id='6066ba88' size-in-bits='64' id='c0a7fd3e'/>
    <pointer-type-def type-id='95a67c9c' size-in-bits='64' id='27da966a'/>
    <class-decl name='_IO_codecvt' is-struct='yes' visibility='default' is-declaration-only='yes' id='a4036571'/>
    <class-decl name='_IO_marker' is-struct='yes' visibility='default' is-declaration-only='yes' id='010ae0b9'/>
    <class-decl name='_IO_wide_data' is-struct='yes' visibility='default' is-declaration-only='yes' id='79bd3751'/>
    <class-decl name='rpcnet_app' is-struct='yes' visibility='default' is-declaration-only='yes' id='972d92b3'/>
    <class-decl name='rpcnet_call' is-struct='yes' visibility='default' is-declaration-only='yes' id='18874ab8'/>
    <class-decl name='rpcnet_client' is-struct='yes' visibility='default' is-declaration-only='yes' id='710a2cd7'/>
    <class-decl name='rpcnet_codec' is-struct='yes' visibility='default' is-declaration-only='yes' id='4694279a'/>
    <class-decl name='rpcnet_form' is-struct='yes' visibility='default' is-declaration-only='yes' id='44dcddbe'/>
    <class-decl name='rpcnet_stream' is-struct='yes' visibility='default' is-declaration-only='yes' id='6066ba88'/>
    <class-decl name='rpcnet_test' is-struct='yes' visibility='default' is-declaration-only='yes' id='95a67c9c'/>
    <type-decl name='variadic parameter type' id='2c1145c5'/>
    <var-decl name='the_enum_rpcnet_answer_status' type-id='d05708a9' mangled-name='the_enum_rpcnet_answer_status' visibility='default' elf-symbol-id='the_enum_rpcnet_answer_status'/>
    <var-decl name='the_enum_rpcnet_code' type-id='ba89feed' mangled-name='the_enum_rpcnet_code' visibility='default' elf-symbol-id='the_enum_rpcnet_code'/>
    <var-decl name='the_enum_rpcnet_directors' type-id='72d55031' mangled-name='the_enum_rpcnet_directors' visibility='default' elf-symbol-id='the_enum_rpcnet_directors'/>
    <var-decl name='the_enum_rpcnet_ip_tag' type-id='c0094838' mangled-name='the_enum_rpcnet_ip_tag' visibility='default' elf-symbol-id='the_enum_rpcnet_ip_tag'/>
    <var-decl name='the_enum_rpcnet_kind' type-id='ee6d60f8' mangled-name='the_enum_rpcnet_kind' visibility='default' elf-symbol-id='the_enum_rpcnet_kind'/>
    <var-decl name='the_enum_rpcnet_status' type-id='b8a61c98' mangled-name='the_enum_rpcnet_status' visibility='default' elf-symbol-id='the_enum_rpcnet_status'/>
    <var-decl name='the_enum_rpcnet_worker_event' type-id='49002f31' mangled-name='the_enum_rpcnet_worker_event' visibility='default' elf-symbol-id='the_enum_rpcnet_worker_event'/>
    <var-decl name='the_rpcnet_answer_free' type-id='b4acac5a' mangled-name='the_rpcnet_answer_free' visibility='default' elf-symbol-id='the_rpcnet_answer_free'/>
    <var-decl name='the_rpcnet_answer_metadata' type-id='550a3f1d' mangled-name='the_rpcnet_answer_metadata' visibility='default' elf-symbol-id='the_rpcnet_answer_metadata'/>
    <var-decl name='the_rpcnet_app_close' type-id='65c64769' mangled-name='the_rpcnet_app_close' visibility='default' elf-symbol-id='the_rpcnet_app_close'/>
    <var-decl name='the_rpcnet_app_concurrency' type-id='d8f2dc5e' mangled-name='the_rpcnet_app_concurrency' visibility='default' elf-symbol-id='the_rpcnet_app_concurrency'/>
    <var-decl name='the_rpcnet_app_describe' type-id='fe225f06' mangled-name='the_rpcnet_app_describe' visibility='default' elf-symbol-id='the_rpcnet_app_describe'/>
    <var-decl name='the_rpcnet_app_drain' type-id='65c64769' mangled-name='the_rpcnet_app_drain' visibility='default' elf-symbol-id='the_rpcnet_app_drain'/>
    <var-decl name='the_rpcnet_app_error' type-id='3166ff7b' mangled-name='the_rpcnet_app_error' visibility='default' elf-symbol-id='the_rpcnet_app_error'/>
    <var-decl name='the_rpcnet_app_fd' type-id='7d0bab66' mangled-name='the_rpcnet_app_fd' visibility='default' elf-symbol-id='the_rpcnet_app_fd'/>
    <var-decl name='the_rpcnet_app_idempotent' type-id='0c0ab278' mangled-name='the_rpcnet_app_idempotent' visibility='default' elf-symbol-id='the_rpcnet_app_idempotent'/>
    <var-decl name='the_rpcnet_app_open' type-id='9bf43478' mangled-name='the_rpcnet_app_open' visibility='default' elf-symbol-id='the_rpcnet_app_open'/>
    <var-decl name='the_rpcnet_app_pause' type-id='8ae73f0c' mangled-name='the_rpcnet_app_pause' visibility='default' elf-symbol-id='the_rpcnet_app_pause'/>
    <var-decl name='the_rpcnet_app_process' type-id='8142cf30' mangled-name='the_rpcnet_app_process' visibility='default' elf-symbol-id='the_rpcnet_app_process'/>
    <var-decl name='the_rpcnet_app_remove' type-id='06d1a203' mangled-name='the_rpcnet_app_remove' visibility='default' elf-symbol-id='the_rpcnet_app_remove'/>
    <var-decl name='the_rpcnet_app_run' type-id='7d0bab66' mangled-name='the_rpcnet_app_run' visibility='default' elf-symbol-id='the_rpcnet_app_run'/>
    <var-decl name='the_rpcnet_app_stop' type-id='65c64769' mangled-name='the_rpcnet_app_stop' visibility='default' elf-symbol-id='the_rpcnet_app_stop'/>
    <var-decl name='the_rpcnet_app_stream' type-id='4ff53671' mangled-name='the_rpcnet_app_stream' visibility='default' elf-symbol-id='the_rpcnet_app_stream'/>
    <var-decl name='the_rpcnet_app_unary' type-id='0c0ab278' mangled-name='the_rpcnet_app_unary' visibility='default' elf-symbol-id='the_rpcnet_app_unary'/>
    <var-decl name='the_rpcnet_bincode' type-id='3fa73cb7' mangled-name='the_rpcnet_bincode' visibility='default' elf-symbol-id='the_rpcnet_bincode'/>
    <var-decl name='the_rpcnet_call_abort' type-id='9bf8d9a1' mangled-name='the_rpcnet_call_abort' visibility='default' elf-symbol-id='the_rpcnet_call_abort'/>
    <var-decl name='the_rpcnet_call_add_metadata' type-id='687b11b2' mangled-name='the_rpcnet_call_add_metadata' visibility='default' elf-symbol-id='the_rpcnet_call_add_metadata'/>
    <var-decl name='the_rpcnet_call_all_metadata' type-id='92e5e33f' mangled-name='the_rpcnet_call_all_metadata' visibility='default' elf-symbol-id='the_rpcnet_call_all_metadata'/>
    <var-decl name='the_rpcnet_call_alloc' type-id='fdf8ea4a' mangled-name='the_rpcnet_call_alloc' visibility='default' elf-symbol-id='the_rpcnet_call_alloc'/>
    <var-decl name='the_rpcnet_call_caller_address' type-id='7e7dccb5' mangled-name='the_rpcnet_call_caller_address' visibility='default' elf-symbol-id='the_rpcnet_call_caller_address'/>
    <var-decl name='the_rpcnet_call_caller_name' type-id='7b137a63' mangled-name='the_rpcnet_call_caller_name' visibility='default' elf-symbol-id='the_rpcnet_call_caller_name'/>
    <var-decl name='the_rpcnet_call_done' type-id='43c2b8fa' mangled-name='the_rpcnet_call_done' visibility='default' elf-symbol-id='the_rpcnet_call_done'/>
    <var-decl name='the_rpcnet_call_end' type-id='f8eb71c8' mangled-name='the_rpcnet_call_end' visibility='default' elf-symbol-id='the_rpcnet_call_end'/>
    <var-decl name='the_rpcnet_call_error' type-id='d8363d2d' mangled-name='the_rpcnet_call_error' visibility='default' elf-symbol-id='the_rpcnet_call_error'/>
    <var-decl name='the_rpcnet_call_errorf' type-id='40744543' mangled-name='the_rpcnet_call_errorf' visibility='default' elf-symbol-id='the_rpcnet_call_errorf'/>
    <var-decl name='the_rpcnet_call_fail' type-id='9bf8d9a1' mangled-name='the_rpcnet_call_fail' visibility='default' elf-symbol-id='the_rpcnet_call_fail'/>
    <var-decl name='the_rpcnet_call_fail_with' type-id='48945fe3' mangled-name='the_rpcnet_call_fail_with' visibility='default' elf-symbol-id='the_rpcnet_call_fail_with'/>
    <var-decl name='the_rpcnet_call_failf' type-id='86ff521f' mangled-name='the_rpcnet_call_failf' visibility='default' elf-symbol-id='the_rpcnet_call_failf'/>
    <var-decl name='the_rpcnet_call_give_back' type-id='a3110746' mangled-name='the_rpcnet_call_give_back' visibility='default' elf-symbol-id='the_rpcnet_call_give_back'/>
    <var-decl name='the_rpcnet_call_is_cancelled' type-id='d1bd00ba' mangled-name='the_rpcnet_call_is_cancelled' visibility='default' elf-symbol-id='the_rpcnet_call_is_cancelled'/>
    <var-decl name='the_rpcnet_call_keep' type-id='11050938' mangled-name='the_rpcnet_call_keep' visibility='default' elf-symbol-id='the_rpcnet_call_keep'/>
    <var-decl name='the_rpcnet_call_left_ns' type-id='03c77438' mangled-name='the_rpcnet_call_left_ns' visibility='default' elf-symbol-id='the_rpcnet_call_left_ns'/>
    <var-decl name='the_rpcnet_call_metadata' type-id='638a6ba4' mangled-name='the_rpcnet_call_metadata' visibility='default' elf-symbol-id='the_rpcnet_call_metadata'/>
    <var-decl name='the_rpcnet_call_method' type-id='cf2c9ed2' mangled-name='the_rpcnet_call_method' visibility='default' elf-symbol-id='the_rpcnet_call_method'/>
    <var-decl name='the_rpcnet_call_occupy' type-id='05fe1bc7' mangled-name='the_rpcnet_call_occupy' visibility='default' elf-symbol-id='the_rpcnet_call_occupy'/>
    <var-decl name='the_rpcnet_call_on_cancel' type-id='626439f3' mangled-name='the_rpcnet_call_on_cancel' visibility='default' elf-symbol-id='the_rpcnet_call_on_cancel'/>
    <var-decl name='the_rpcnet_call_parent' type-id='514401f8' mangled-name='the_rpcnet_call_parent' visibility='default' elf-symbol-id='the_rpcnet_call_parent'/>
    <var-decl name='the_rpcnet_call_reply' type-id='c16dad68' mangled-name='the_rpcnet_call_reply' visibility='default' elf-symbol-id='the_rpcnet_call_reply'/>
    <var-decl name='the_rpcnet_call_replyf' type-id='40744543' mangled-name='the_rpcnet_call_replyf' visibility='default' elf-symbol-id='the_rpcnet_call_replyf'/>
    <var-decl name='the_rpcnet_call_resume' type-id='f8eb71c8' mangled-name='the_rpcnet_call_resume' visibility='default' elf-symbol-id='the_rpcnet_call_resume'/>
    <var-decl name='the_rpcnet_call_room' type-id='fdf8ea4a' mangled-name='the_rpcnet_call_room' visibility='default' elf-symbol-id='the_rpcnet_call_room'/>
    <var-decl name='the_rpcnet_call_send' type-id='66973fd7' mangled-name='the_rpcnet_call_send' visibility='default' elf-symbol-id='the_rpcnet_call_send'/>
    <var-decl name='the_rpcnet_call_send_error' type-id='11c05bbd' mangled-name='the_rpcnet_call_send_error' visibility='default' elf-symbol-id='the_rpcnet_call_send_error'/>
    <var-decl name='the_rpcnet_call_send_metadata' type-id='11c05bbd' mangled-name='the_rpcnet_call_send_metadata' visibility='default' elf-symbol-id='the_rpcnet_call_send_metadata'/>
    <var-decl name='the_rpcnet_call_set_state' type-id='48e2a332' mangled-name='the_rpcnet_call_set_state' visibility='default' elf-symbol-id='the_rpcnet_call_set_state'/>
    <var-decl name='the_rpcnet_call_state' type-id='d700dc73' mangled-name='the_rpcnet_call_state' visibility='default' elf-symbol-id='the_rpcnet_call_state'/>
    <var-decl name='the_rpcnet_call_strf' type-id='99cba633' mangled-name='the_rpcnet_call_strf' visibility='default' elf-symbol-id='the_rpcnet_call_strf'/>
    <var-decl name='the_rpcnet_call_trace' type-id='29b20b51' mangled-name='the_rpcnet_call_trace' visibility='default' elf-symbol-id='the_rpcnet_call_trace'/>
    <var-decl name='the_rpcnet_call_trace_state' type-id='7e7dccb5' mangled-name='the_rpcnet_call_trace_state' visibility='default' elf-symbol-id='the_rpcnet_call_trace_state'/>
    <var-decl name='the_rpcnet_call_user' type-id='d700dc73' mangled-name='the_rpcnet_call_user' visibility='default' elf-symbol-id='the_rpcnet_call_user'/>
    <var-decl name='the_rpcnet_changed' type-id='c4d70eba' mangled-name='the_rpcnet_changed' visibility='default' elf-symbol-id='the_rpcnet_changed'/>
    <var-decl name='the_rpcnet_char_size' type-id='bd566f01' mangled-name='the_rpcnet_char_size' visibility='default' elf-symbol-id='the_rpcnet_char_size'/>
    <var-decl name='the_rpcnet_client_call' type-id='d3e8102d' mangled-name='the_rpcnet_client_call' visibility='default' elf-symbol-id='the_rpcnet_client_call'/>
    <var-decl name='the_rpcnet_client_call_with' type-id='7c1876d4' mangled-name='the_rpcnet_client_call_with' visibility='default' elf-symbol-id='the_rpcnet_client_call_with'/>
    <var-decl name='the_rpcnet_client_cancel' type-id='c8440ad1' mangled-name='the_rpcnet_client_cancel' visibility='default' elf-symbol-id='the_rpcnet_client_cancel'/>
    <var-decl name='the_rpcnet_client_close' type-id='b0f60297' mangled-name='the_rpcnet_client_close' visibility='default' elf-symbol-id='the_rpcnet_client_close'/>
    <var-decl name='the_rpcnet_client_early' type-id='7353558f' mangled-name='the_rpcnet_client_early' visibility='default' elf-symbol-id='the_rpcnet_client_early'/>
    <var-decl name='the_rpcnet_client_error' type-id='73fdae35' mangled-name='the_rpcnet_client_error' visibility='default' elf-symbol-id='the_rpcnet_client_error'/>
    <var-decl name='the_rpcnet_client_fd' type-id='bdba931a' mangled-name='the_rpcnet_client_fd' visibility='default' elf-symbol-id='the_rpcnet_client_fd'/>
    <var-decl name='the_rpcnet_client_idempotent' type-id='7353558f' mangled-name='the_rpcnet_client_idempotent' visibility='default' elf-symbol-id='the_rpcnet_client_idempotent'/>
    <var-decl name='the_rpcnet_client_open' type-id='aa700dbe' mangled-name='the_rpcnet_client_open' visibility='default' elf-symbol-id='the_rpcnet_client_open'/>
    <var-decl name='the_rpcnet_client_process' type-id='bdba931a' mangled-name='the_rpcnet_client_process' visibility='default' elf-symbol-id='the_rpcnet_client_process'/>
    <var-decl name='the_rpcnet_client_readmit' type-id='b0f60297' mangled-name='the_rpcnet_client_readmit' visibility='default' elf-symbol-id='the_rpcnet_client_readmit'/>
    <var-decl name='the_rpcnet_client_reconnect' type-id='b0f60297' mangled-name='the_rpcnet_client_reconnect' visibility='default' elf-symbol-id='the_rpcnet_client_reconnect'/>
    <var-decl name='the_rpcnet_client_servers' type-id='f8fefa6b' mangled-name='the_rpcnet_client_servers' visibility='default' elf-symbol-id='the_rpcnet_client_servers'/>
    <var-decl name='the_rpcnet_client_start' type-id='20fbced6' mangled-name='the_rpcnet_client_start' visibility='default' elf-symbol-id='the_rpcnet_client_start'/>
    <var-decl name='the_rpcnet_client_start_with' type-id='fbaf928d' mangled-name='the_rpcnet_client_start_with' visibility='default' elf-symbol-id='the_rpcnet_client_start_with'/>
    <var-decl name='the_rpcnet_client_wait' type-id='2591411b' mangled-name='the_rpcnet_client_wait' visibility='default' elf-symbol-id='the_rpcnet_client_wait'/>
    <var-decl name='the_rpcnet_cluster_call_all_workers' type-id='0841192c' mangled-name='the_rpcnet_cluster_call_all_workers' visibility='default' elf-symbol-id='the_rpcnet_cluster_call_all_workers'/>
    <var-decl name='the_rpcnet_cluster_call_all_workers_with' type-id='7c1876d4' mangled-name='the_rpcnet_cluster_call_all_workers_with' visibility='default' elf-symbol-id='the_rpcnet_cluster_call_all_workers_with'/>
    <var-decl name='the_rpcnet_cluster_call_worker' type-id='0841192c' mangled-name='the_rpcnet_cluster_call_worker' visibility='default' elf-symbol-id='the_rpcnet_cluster_call_worker'/>
    <var-decl name='the_rpcnet_cluster_get_worker' type-id='cb4d0286' mangled-name='the_rpcnet_cluster_get_worker' visibility='default' elf-symbol-id='the_rpcnet_cluster_get_worker'/>
    <var-decl name='the_rpcnet_cluster_open' type-id='db0ead1d' mangled-name='the_rpcnet_cluster_open' visibility='default' elf-symbol-id='the_rpcnet_cluster_open'/>
    <var-decl name='the_rpcnet_cluster_start_all_workers' type-id='191dec55' mangled-name='the_rpcnet_cluster_start_all_workers' visibility='default' elf-symbol-id='the_rpcnet_cluster_start_all_workers'/>
    <var-decl name='the_rpcnet_cluster_start_all_workers_with' type-id='fbaf928d' mangled-name='the_rpcnet_cluster_start_all_workers_with' visibility='default' elf-symbol-id='the_rpcnet_cluster_start_all_workers_with'/>
    <var-decl name='the_rpcnet_cluster_start_worker' type-id='191dec55' mangled-name='the_rpcnet_cluster_start_worker' visibility='default' elf-symbol-id='the_rpcnet_cluster_start_worker'/>
    <var-decl name='the_rpcnet_cluster_stream' type-id='d0ff5648' mangled-name='the_rpcnet_cluster_stream' visibility='default' elf-symbol-id='the_rpcnet_cluster_stream'/>
    <var-decl name='the_rpcnet_cluster_workers' type-id='cfe5a847' mangled-name='the_rpcnet_cluster_workers' visibility='default' elf-symbol-id='the_rpcnet_cluster_workers'/>
    <var-decl name='the_rpcnet_code_name' type-id='9bdda0d5' mangled-name='the_rpcnet_code_name' visibility='default' elf-symbol-id='the_rpcnet_code_name'/>
    <var-decl name='the_rpcnet_decode' type-id='2675e9b8' mangled-name='the_rpcnet_decode' visibility='default' elf-symbol-id='the_rpcnet_decode'/>
    <var-decl name='the_rpcnet_decode_into' type-id='210282ab' mangled-name='the_rpcnet_decode_into' visibility='default' elf-symbol-id='the_rpcnet_decode_into'/>
    <var-decl name='the_rpcnet_deliver' type-id='086228f1' mangled-name='the_rpcnet_deliver' visibility='default' elf-symbol-id='the_rpcnet_deliver'/>
    <var-decl name='the_rpcnet_done' type-id='a40e05ee' mangled-name='the_rpcnet_done' visibility='default' elf-symbol-id='the_rpcnet_done'/>
    <var-decl name='the_rpcnet_encode' type-id='da8e5337' mangled-name='the_rpcnet_encode' visibility='default' elf-symbol-id='the_rpcnet_encode'/>
    <var-decl name='the_rpcnet_form_get' type-id='9e5e114d' mangled-name='the_rpcnet_form_get' visibility='default' elf-symbol-id='the_rpcnet_form_get'/>
    <var-decl name='the_rpcnet_form_put' type-id='ffb490af' mangled-name='the_rpcnet_form_put' visibility='default' elf-symbol-id='the_rpcnet_form_put'/>
    <var-decl name='the_rpcnet_form_size' type-id='aae87421' mangled-name='the_rpcnet_form_size' visibility='default' elf-symbol-id='the_rpcnet_form_size'/>
    <var-decl name='the_rpcnet_format' type-id='d5940fe3' mangled-name='the_rpcnet_format' visibility='default' elf-symbol-id='the_rpcnet_format'/>
    <var-decl name='the_rpcnet_function' type-id='9688d306' mangled-name='the_rpcnet_function' visibility='default' elf-symbol-id='the_rpcnet_function'/>
    <var-decl name='the_rpcnet_get_bool' type-id='667f60ed' mangled-name='the_rpcnet_get_bool' visibility='default' elf-symbol-id='the_rpcnet_get_bool'/>
    <var-decl name='the_rpcnet_get_bytes' type-id='67e60a83' mangled-name='the_rpcnet_get_bytes' visibility='default' elf-symbol-id='the_rpcnet_get_bytes'/>
    <var-decl name='the_rpcnet_get_char' type-id='9ef12d07' mangled-name='the_rpcnet_get_char' visibility='default' elf-symbol-id='the_rpcnet_get_char'/>
    <var-decl name='the_rpcnet_get_copy' type-id='4b8af9d5' mangled-name='the_rpcnet_get_copy' visibility='default' elf-symbol-id='the_rpcnet_get_copy'/>
    <var-decl name='the_rpcnet_get_enter' type-id='667f60ed' mangled-name='the_rpcnet_get_enter' visibility='default' elf-symbol-id='the_rpcnet_get_enter'/>
    <var-decl name='the_rpcnet_get_f32' type-id='420989d5' mangled-name='the_rpcnet_get_f32' visibility='default' elf-symbol-id='the_rpcnet_get_f32'/>
    <var-decl name='the_rpcnet_get_f64' type-id='0957f2b0' mangled-name='the_rpcnet_get_f64' visibility='default' elf-symbol-id='the_rpcnet_get_f64'/>
    <var-decl name='the_rpcnet_get_i128' type-id='7445a644' mangled-name='the_rpcnet_get_i128' visibility='default' elf-symbol-id='the_rpcnet_get_i128'/>
    <var-decl name='the_rpcnet_get_i16' type-id='78801e42' mangled-name='the_rpcnet_get_i16' visibility='default' elf-symbol-id='the_rpcnet_get_i16'/>
    <var-decl name='the_rpcnet_get_i32' type-id='6c98c6bc' mangled-name='the_rpcnet_get_i32' visibility='default' elf-symbol-id='the_rpcnet_get_i32'/>
    <var-decl name='the_rpcnet_get_i64' type-id='95344f8f' mangled-name='the_rpcnet_get_i64' visibility='default' elf-symbol-id='the_rpcnet_get_i64'/>
    <var-decl name='the_rpcnet_get_i8' type-id='8e339cf1' mangled-name='the_rpcnet_get_i8' visibility='default' elf-symbol-id='the_rpcnet_get_i8'/>
    <var-decl name='the_rpcnet_get_items' type-id='4600f673' mangled-name='the_rpcnet_get_items' visibility='default' elf-symbol-id='the_rpcnet_get_items'/>
    <var-decl name='the_rpcnet_get_leave' type-id='5e007e1f' mangled-name='the_rpcnet_get_leave' visibility='default' elf-symbol-id='the_rpcnet_get_leave'/>
    <var-decl name='the_rpcnet_get_length' type-id='6898baa9' mangled-name='the_rpcnet_get_length' visibility='default' elf-symbol-id='the_rpcnet_get_length'/>
    <var-decl name='the_rpcnet_get_memory' type-id='fc561a17' mangled-name='the_rpcnet_get_memory' visibility='default' elf-symbol-id='the_rpcnet_get_memory'/>
    <var-decl name='the_rpcnet_get_raw' type-id='30f2f8b0' mangled-name='the_rpcnet_get_raw' visibility='default' elf-symbol-id='the_rpcnet_get_raw'/>
    <var-decl name='the_rpcnet_get_string' type-id='5426e1af' mangled-name='the_rpcnet_get_string' visibility='default' elf-symbol-id='the_rpcnet_get_string'/>
    <var-decl name='the_rpcnet_get_u128' type-id='630d16c8' mangled-name='the_rpcnet_get_u128' visibility='default' elf-symbol-id='the_rpcnet_get_u128'/>
    <var-decl name='the_rpcnet_get_u16' type-id='139763d1' mangled-name='the_rpcnet_get_u16' visibility='default' elf-symbol-id='the_rpcnet_get_u16'/>
    <var-decl name='the_rpcnet_get_u32' type-id='9ef12d07' mangled-name='the_rpcnet_get_u32' visibility='default' elf-symbol-id='the_rpcnet_get_u32'/>
    <var-decl name='the_rpcnet_get_u64' type-id='6e4e1558' mangled-name='the_rpcnet_get_u64' visibility='default' elf-symbol-id='the_rpcnet_get_u64'/>
    <var-decl name='the_rpcnet_get_u8' type-id='59806890' mangled-name='the_rpcnet_get_u8' visibility='default' elf-symbol-id='the_rpcnet_get_u8'/>
    <var-decl name='the_rpcnet_handler' type-id='4e40e902' mangled-name='the_rpcnet_handler' visibility='default' elf-symbol-id='the_rpcnet_handler'/>
    <var-decl name='the_rpcnet_hex_get_' type-id='dc5c23ba' mangled-name='the_rpcnet_hex_get_' visibility='default' elf-symbol-id='the_rpcnet_hex_get_'/>
    <var-decl name='the_rpcnet_hex_put_' type-id='28b9941d' mangled-name='the_rpcnet_hex_put_' visibility='default' elf-symbol-id='the_rpcnet_hex_put_'/>
    <var-decl name='the_rpcnet_is_utf8' type-id='c58fd7cb' mangled-name='the_rpcnet_is_utf8' visibility='default' elf-symbol-id='the_rpcnet_is_utf8'/>
    <var-decl name='the_rpcnet_json' type-id='3fa73cb7' mangled-name='the_rpcnet_json' visibility='default' elf-symbol-id='the_rpcnet_json'/>
    <var-decl name='the_rpcnet_msgpack' type-id='3fa73cb7' mangled-name='the_rpcnet_msgpack' visibility='default' elf-symbol-id='the_rpcnet_msgpack'/>
    <var-decl name='the_rpcnet_non_zero_i128_type' type-id='5d81d347' mangled-name='the_rpcnet_non_zero_i128_type' visibility='default' elf-symbol-id='the_rpcnet_non_zero_i128_type'/>
    <var-decl name='the_rpcnet_parse' type-id='c64a9e96' mangled-name='the_rpcnet_parse' visibility='default' elf-symbol-id='the_rpcnet_parse'/>
    <var-decl name='the_rpcnet_plugin' type-id='94e9893a' mangled-name='the_rpcnet_plugin' visibility='default' elf-symbol-id='the_rpcnet_plugin'/>
    <var-decl name='the_rpcnet_print' type-id='cbad2836' mangled-name='the_rpcnet_print' visibility='default' elf-symbol-id='the_rpcnet_print'/>
    <var-decl name='the_rpcnet_put_bool' type-id='27617e1d' mangled-name='the_rpcnet_put_bool' visibility='default' elf-symbol-id='the_rpcnet_put_bool'/>
    <var-decl name='the_rpcnet_put_bytes' type-id='a4602fa3' mangled-name='the_rpcnet_put_bytes' visibility='default' elf-symbol-id='the_rpcnet_put_bytes'/>
    <var-decl name='the_rpcnet_put_char' type-id='153a9557' mangled-name='the_rpcnet_put_char' visibility='default' elf-symbol-id='the_rpcnet_put_char'/>
    <var-decl name='the_rpcnet_put_f32' type-id='4b0130a3' mangled-name='the_rpcnet_put_f32' visibility='default' elf-symbol-id='the_rpcnet_put_f32'/>
    <var-decl name='the_rpcnet_put_f64' type-id='5dca9e5a' mangled-name='the_rpcnet_put_f64' visibility='default' elf-symbol-id='the_rpcnet_put_f64'/>
    <var-decl name='the_rpcnet_put_i128' type-id='69d0b870' mangled-name='the_rpcnet_put_i128' visibility='default' elf-symbol-id='the_rpcnet_put_i128'/>
    <var-decl name='the_rpcnet_put_i16' type-id='3aeaea66' mangled-name='the_rpcnet_put_i16' visibility='default' elf-symbol-id='the_rpcnet_put_i16'/>
    <var-decl name='the_rpcnet_put_i32' type-id='b702364c' mangled-name='the_rpcnet_put_i32' visibility='default' elf-symbol-id='the_rpcnet_put_i32'/>
    <var-decl name='the_rpcnet_put_i64' type-id='b4c004e9' mangled-name='the_rpcnet_put_i64' visibility='default' elf-symbol-id='the_rpcnet_put_i64'/>
    <var-decl name='the_rpcnet_put_i8' type-id='b52b2389' mangled-name='the_rpcnet_put_i8' visibility='default' elf-symbol-id='the_rpcnet_put_i8'/>
    <var-decl name='the_rpcnet_put_raw' type-id='1a5d49a7' mangled-name='the_rpcnet_put_raw' visibility='default' elf-symbol-id='the_rpcnet_put_raw'/>
    <var-decl name='the_rpcnet_put_string' type-id='87e51a2f' mangled-name='the_rpcnet_put_string' visibility='default' elf-symbol-id='the_rpcnet_put_string'/>
    <var-decl name='the_rpcnet_put_u128' type-id='a8b3c8a4' mangled-name='the_rpcnet_put_u128' visibility='default' elf-symbol-id='the_rpcnet_put_u128'/>
    <var-decl name='the_rpcnet_put_u16' type-id='fb196251' mangled-name='the_rpcnet_put_u16' visibility='default' elf-symbol-id='the_rpcnet_put_u16'/>
    <var-decl name='the_rpcnet_put_u32' type-id='153a9557' mangled-name='the_rpcnet_put_u32' visibility='default' elf-symbol-id='the_rpcnet_put_u32'/>
    <var-decl name='the_rpcnet_put_u64' type-id='d501f8fa' mangled-name='the_rpcnet_put_u64' visibility='default' elf-symbol-id='the_rpcnet_put_u64'/>
    <var-decl name='the_rpcnet_put_u8' type-id='20239198' mangled-name='the_rpcnet_put_u8' visibility='default' elf-symbol-id='the_rpcnet_put_u8'/>
    <var-decl name='the_rpcnet_reader_fail' type-id='79aa4f38' mangled-name='the_rpcnet_reader_fail' visibility='default' elf-symbol-id='the_rpcnet_reader_fail'/>
    <var-decl name='the_rpcnet_reader_full' type-id='d99e6bc7' mangled-name='the_rpcnet_reader_full' visibility='default' elf-symbol-id='the_rpcnet_reader_full'/>
    <var-decl name='the_rpcnet_ready' type-id='225660a7' mangled-name='the_rpcnet_ready' visibility='default' elf-symbol-id='the_rpcnet_ready'/>
    <var-decl name='the_rpcnet_str_is' type-id='0cc0c7bf' mangled-name='the_rpcnet_str_is' visibility='default' elf-symbol-id='the_rpcnet_str_is'/>
    <var-decl name='the_rpcnet_stream_close' type-id='331004c4' mangled-name='the_rpcnet_stream_close' visibility='default' elf-symbol-id='the_rpcnet_stream_close'/>
    <var-decl name='the_rpcnet_stream_end' type-id='4a6cf9ed' mangled-name='the_rpcnet_stream_end' visibility='default' elf-symbol-id='the_rpcnet_stream_end'/>
    <var-decl name='the_rpcnet_stream_has_slot' type-id='4a6cf9ed' mangled-name='the_rpcnet_stream_has_slot' visibility='default' elf-symbol-id='the_rpcnet_stream_has_slot'/>
    <var-decl name='the_rpcnet_stream_memory' type-id='9f06968c' mangled-name='the_rpcnet_stream_memory' visibility='default' elf-symbol-id='the_rpcnet_stream_memory'/>
    <var-decl name='the_rpcnet_stream_metadata' type-id='ff25e9c9' mangled-name='the_rpcnet_stream_metadata' visibility='default' elf-symbol-id='the_rpcnet_stream_metadata'/>
    <var-decl name='the_rpcnet_stream_next' type-id='ff25e9c9' mangled-name='the_rpcnet_stream_next' visibility='default' elf-symbol-id='the_rpcnet_stream_next'/>
    <var-decl name='the_rpcnet_stream_open' type-id='b0e82fa7' mangled-name='the_rpcnet_stream_open' visibility='default' elf-symbol-id='the_rpcnet_stream_open'/>
    <var-decl name='the_rpcnet_stream_open_with' type-id='6c439524' mangled-name='the_rpcnet_stream_open_with' visibility='default' elf-symbol-id='the_rpcnet_stream_open_with'/>
    <var-decl name='the_rpcnet_stream_send' type-id='2f150041' mangled-name='the_rpcnet_stream_send' visibility='default' elf-symbol-id='the_rpcnet_stream_send'/>
    <var-decl name='the_rpcnet_test_advance' type-id='6efd4446' mangled-name='the_rpcnet_test_advance' visibility='default' elf-symbol-id='the_rpcnet_test_advance'/>
    <var-decl name='the_rpcnet_test_client' type-id='d7adc994' mangled-name='the_rpcnet_test_client' visibility='default' elf-symbol-id='the_rpcnet_test_client'/>
    <var-decl name='the_rpcnet_test_close' type-id='5f5430e1' mangled-name='the_rpcnet_test_close' visibility='default' elf-symbol-id='the_rpcnet_test_close'/>
    <var-decl name='the_rpcnet_test_open' type-id='211fb6b2' mangled-name='the_rpcnet_test_open' visibility='default' elf-symbol-id='the_rpcnet_test_open'/>
    <var-decl name='the_rpcnet_test_wait' type-id='1714bc0e' mangled-name='the_rpcnet_test_wait' visibility='default' elf-symbol-id='the_rpcnet_test_wait'/>
    <var-decl name='the_rpcnet_text' type-id='2b8b2b2a' mangled-name='the_rpcnet_text' visibility='default' elf-symbol-id='the_rpcnet_text'/>
    <var-decl name='the_rpcnet_trace_format' type-id='159404e4' mangled-name='the_rpcnet_trace_format' visibility='default' elf-symbol-id='the_rpcnet_trace_format'/>
    <var-decl name='the_rpcnet_trace_is_valid' type-id='ee5de7d9' mangled-name='the_rpcnet_trace_is_valid' visibility='default' elf-symbol-id='the_rpcnet_trace_is_valid'/>
    <var-decl name='the_rpcnet_trace_parse' type-id='a29d6f0b' mangled-name='the_rpcnet_trace_parse' visibility='default' elf-symbol-id='the_rpcnet_trace_parse'/>
    <var-decl name='the_rpcnet_typed_ask' type-id='03151a94' mangled-name='the_rpcnet_typed_ask' visibility='default' elf-symbol-id='the_rpcnet_typed_ask'/>
    <var-decl name='the_rpcnet_typed_begin' type-id='a2cafd1a' mangled-name='the_rpcnet_typed_begin' visibility='default' elf-symbol-id='the_rpcnet_typed_begin'/>
    <var-decl name='the_rpcnet_typed_call' type-id='3847ec50' mangled-name='the_rpcnet_typed_call' visibility='default' elf-symbol-id='the_rpcnet_typed_call'/>
    <var-decl name='the_rpcnet_typed_call_with' type-id='238f1e69' mangled-name='the_rpcnet_typed_call_with' visibility='default' elf-symbol-id='the_rpcnet_typed_call_with'/>
    <var-decl name='the_rpcnet_typed_drop' type-id='4fd8f1c4' mangled-name='the_rpcnet_typed_drop' visibility='default' elf-symbol-id='the_rpcnet_typed_drop'/>
    <var-decl name='the_rpcnet_typed_fail' type-id='68224263' mangled-name='the_rpcnet_typed_fail' visibility='default' elf-symbol-id='the_rpcnet_typed_fail'/>
    <var-decl name='the_rpcnet_typed_fail_with' type-id='8f433fbd' mangled-name='the_rpcnet_typed_fail_with' visibility='default' elf-symbol-id='the_rpcnet_typed_fail_with'/>
    <var-decl name='the_rpcnet_typed_next' type-id='deeba695' mangled-name='the_rpcnet_typed_next' visibility='default' elf-symbol-id='the_rpcnet_typed_next'/>
    <var-decl name='the_rpcnet_typed_reply' type-id='68224263' mangled-name='the_rpcnet_typed_reply' visibility='default' elf-symbol-id='the_rpcnet_typed_reply'/>
    <var-decl name='the_rpcnet_typed_send' type-id='e8b523a4' mangled-name='the_rpcnet_typed_send' visibility='default' elf-symbol-id='the_rpcnet_typed_send'/>
    <var-decl name='the_rpcnet_typed_send_last' type-id='68224263' mangled-name='the_rpcnet_typed_send_last' visibility='default' elf-symbol-id='the_rpcnet_typed_send_last'/>
    <var-decl name='the_rpcnet_typed_start' type-id='cec20680' mangled-name='the_rpcnet_typed_start' visibility='default' elf-symbol-id='the_rpcnet_typed_start'/>
    <var-decl name='the_rpcnet_typed_start_with' type-id='3a9977f9' mangled-name='the_rpcnet_typed_start_with' visibility='default' elf-symbol-id='the_rpcnet_typed_start_with'/>
    <var-decl name='the_rpcnet_typed_take' type-id='44044fb8' mangled-name='the_rpcnet_typed_take' visibility='default' elf-symbol-id='the_rpcnet_typed_take'/>
    <var-decl name='the_rpcnet_typed_write' type-id='9c2cbce6' mangled-name='the_rpcnet_typed_write' visibility='default' elf-symbol-id='the_rpcnet_typed_write'/>
    <var-decl name='the_rpcnet_uuid_type' type-id='5d81d347' mangled-name='the_rpcnet_uuid_type' visibility='default' elf-symbol-id='the_rpcnet_uuid_type'/>
    <var-decl name='the_struct_rpcnet_answer' type-id='f8225dc0' mangled-name='the_struct_rpcnet_answer' visibility='default' elf-symbol-id='the_struct_rpcnet_answer'/>
    <var-decl name='the_struct_rpcnet_app_options' type-id='01a73558' mangled-name='the_struct_rpcnet_app_options' visibility='default' elf-symbol-id='the_struct_rpcnet_app_options'/>
    <var-decl name='the_struct_rpcnet_bytes' type-id='ddd59d73' mangled-name='the_struct_rpcnet_bytes' visibility='default' elf-symbol-id='the_struct_rpcnet_bytes'/>
    <var-decl name='the_struct_rpcnet_call_options' type-id='e24e0c75' mangled-name='the_struct_rpcnet_call_options' visibility='default' elf-symbol-id='the_struct_rpcnet_call_options'/>
    <var-decl name='the_struct_rpcnet_choice' type-id='a3e73d23' mangled-name='the_struct_rpcnet_choice' visibility='default' elf-symbol-id='the_struct_rpcnet_choice'/>
    <var-decl name='the_struct_rpcnet_client_options' type-id='2dd5968c' mangled-name='the_struct_rpcnet_client_options' visibility='default' elf-symbol-id='the_struct_rpcnet_client_options'/>
    <var-decl name='the_struct_rpcnet_cluster_options' type-id='eeff5cfb' mangled-name='the_struct_rpcnet_cluster_options' visibility='default' elf-symbol-id='the_struct_rpcnet_cluster_options'/>
    <var-decl name='the_struct_rpcnet_date_time' type-id='676c48e6' mangled-name='the_struct_rpcnet_date_time' visibility='default' elf-symbol-id='the_struct_rpcnet_date_time'/>
    <var-decl name='the_struct_rpcnet_duration' type-id='a5cf697e' mangled-name='the_struct_rpcnet_duration' visibility='default' elf-symbol-id='the_struct_rpcnet_duration'/>
    <var-decl name='the_struct_rpcnet_ip_addr' type-id='79a145b9' mangled-name='the_struct_rpcnet_ip_addr' visibility='default' elf-symbol-id='the_struct_rpcnet_ip_addr'/>
    <var-decl name='the_struct_rpcnet_ipv4_addr' type-id='8b80a887' mangled-name='the_struct_rpcnet_ipv4_addr' visibility='default' elf-symbol-id='the_struct_rpcnet_ipv4_addr'/>
    <var-decl name='the_struct_rpcnet_ipv6_addr' type-id='2a27bcd1' mangled-name='the_struct_rpcnet_ipv6_addr' visibility='default' elf-symbol-id='the_struct_rpcnet_ipv6_addr'/>
    <var-decl name='the_struct_rpcnet_member' type-id='27366c08' mangled-name='the_struct_rpcnet_member' visibility='default' elf-symbol-id='the_struct_rpcnet_member'/>
    <var-decl name='the_struct_rpcnet_metadata' type-id='efe25b9d' mangled-name='the_struct_rpcnet_metadata' visibility='default' elf-symbol-id='the_struct_rpcnet_metadata'/>
    <var-decl name='the_struct_rpcnet_method' type-id='e0faed71' mangled-name='the_struct_rpcnet_method' visibility='default' elf-symbol-id='the_struct_rpcnet_method'/>
    <var-decl name='the_struct_rpcnet_naive_date' type-id='ed9006f8' mangled-name='the_struct_rpcnet_naive_date' visibility='default' elf-symbol-id='the_struct_rpcnet_naive_date'/>
    <var-decl name='the_struct_rpcnet_naive_time' type-id='1125feff' mangled-name='the_struct_rpcnet_naive_time' visibility='default' elf-symbol-id='the_struct_rpcnet_naive_time'/>
    <var-decl name='the_struct_rpcnet_origin' type-id='2d4d1938' mangled-name='the_struct_rpcnet_origin' visibility='default' elf-symbol-id='the_struct_rpcnet_origin'/>
    <var-decl name='the_struct_rpcnet_parent' type-id='2fc74a5e' mangled-name='the_struct_rpcnet_parent' visibility='default' elf-symbol-id='the_struct_rpcnet_parent'/>
    <var-decl name='the_struct_rpcnet_plugin' type-id='aaa9427b' mangled-name='the_struct_rpcnet_plugin' visibility='default' elf-symbol-id='the_struct_rpcnet_plugin'/>
    <var-decl name='the_struct_rpcnet_reader' type-id='c7e5d2eb' mangled-name='the_struct_rpcnet_reader' visibility='default' elf-symbol-id='the_struct_rpcnet_reader'/>
    <var-decl name='the_struct_rpcnet_scratch' type-id='517532b0' mangled-name='the_struct_rpcnet_scratch' visibility='default' elf-symbol-id='the_struct_rpcnet_scratch'/>
    <var-decl name='the_struct_rpcnet_servers' type-id='f76fa5c6' mangled-name='the_struct_rpcnet_servers' visibility='default' elf-symbol-id='the_struct_rpcnet_servers'/>
    <var-decl name='the_struct_rpcnet_socket_addr' type-id='511da5a1' mangled-name='the_struct_rpcnet_socket_addr' visibility='default' elf-symbol-id='the_struct_rpcnet_socket_addr'/>
    <var-decl name='the_struct_rpcnet_socket_addr_v4' type-id='9c897b1e' mangled-name='the_struct_rpcnet_socket_addr_v4' visibility='default' elf-symbol-id='the_struct_rpcnet_socket_addr_v4'/>
    <var-decl name='the_struct_rpcnet_socket_addr_v6' type-id='a48e04e4' mangled-name='the_struct_rpcnet_socket_addr_v6' visibility='default' elf-symbol-id='the_struct_rpcnet_socket_addr_v6'/>
    <var-decl name='the_struct_rpcnet_str' type-id='0b62b21f' mangled-name='the_struct_rpcnet_str' visibility='default' elf-symbol-id='the_struct_rpcnet_str'/>
    <var-decl name='the_struct_rpcnet_stream_events' type-id='232a9302' mangled-name='the_struct_rpcnet_stream_events' visibility='default' elf-symbol-id='the_struct_rpcnet_stream_events'/>
    <var-decl name='the_struct_rpcnet_test_options' type-id='d956cc89' mangled-name='the_struct_rpcnet_test_options' visibility='default' elf-symbol-id='the_struct_rpcnet_test_options'/>
    <var-decl name='the_struct_rpcnet_time_delta' type-id='341b6a6a' mangled-name='the_struct_rpcnet_time_delta' visibility='default' elf-symbol-id='the_struct_rpcnet_time_delta'/>
    <var-decl name='the_struct_rpcnet_trace' type-id='93d89c79' mangled-name='the_struct_rpcnet_trace' visibility='default' elf-symbol-id='the_struct_rpcnet_trace'/>
    <var-decl name='the_struct_rpcnet_type' type-id='5b2a9de6' mangled-name='the_struct_rpcnet_type' visibility='default' elf-symbol-id='the_struct_rpcnet_type'/>
    <var-decl name='the_struct_rpcnet_typed_answer' type-id='fc8c47fb' mangled-name='the_struct_rpcnet_typed_answer' visibility='default' elf-symbol-id='the_struct_rpcnet_typed_answer'/>
    <var-decl name='the_struct_rpcnet_typed_answer_2' type-id='4b6ff258' mangled-name='the_struct_rpcnet_typed_answer_2' visibility='default' elf-symbol-id='the_struct_rpcnet_typed_answer_2'/>
    <var-decl name='the_struct_rpcnet_unit' type-id='89a4926c' mangled-name='the_struct_rpcnet_unit' visibility='default' elf-symbol-id='the_struct_rpcnet_unit'/>
    <var-decl name='the_struct_rpcnet_uuid' type-id='16ddcd9b' mangled-name='the_struct_rpcnet_uuid' visibility='default' elf-symbol-id='the_struct_rpcnet_uuid'/>
    <var-decl name='the_struct_rpcnet_why' type-id='7d3d8850' mangled-name='the_struct_rpcnet_why' visibility='default' elf-symbol-id='the_struct_rpcnet_why'/>
    <var-decl name='the_struct_rpcnet_worker' type-id='b1c86efc' mangled-name='the_struct_rpcnet_worker' visibility='default' elf-symbol-id='the_struct_rpcnet_worker'/>
    <type-decl name='void' id='48b5725f'/>
    <pointer-type-def type-id='48b5725f' id='eaa32e2f'/>
    <function-type size-in-bits='64' id='ec30e5a4'>
      <parameter type-id='9f7200cf'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='c894953d'/>
    </function-type>
    <function-type size-in-bits='64' id='0b880e51'>
      <parameter type-id='e3d58a3e'/>
      <return type-id='c894953d'/>
    </function-type>
    <function-type size-in-bits='64' id='0941c3fa'>
      <parameter type-id='c7e5d2eb'/>
      <return type-id='c894953d'/>
    </function-type>
    <function-type size-in-bits='64' id='66ce35a0'>
      <parameter type-id='26a90f95'/>
      <parameter type-id='9f7200cf'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='26a90f95'/>
    </function-type>
    <function-type size-in-bits='64' id='14f5c4c7'>
      <parameter type-id='0a937572'/>
      <parameter type-id='26a90f95'/>
      <return type-id='26a90f95'/>
    </function-type>
    <function-type size-in-bits='64' id='6f0dc179'>
      <parameter type-id='80f4b756'/>
      <parameter type-id='ae3e8ca6'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='80f4b756'/>
    </function-type>
    <function-type size-in-bits='64' id='484fd0f8'>
      <parameter type-id='1725bd29'/>
      <parameter type-id='80f4b756'/>
      <parameter type-id='78c01427'/>
      <return type-id='80f4b756'/>
    </function-type>
    <function-type size-in-bits='64' id='5d0f3cb8'>
      <parameter type-id='744bc8d0'/>
      <return type-id='80f4b756'/>
    </function-type>
    <function-type size-in-bits='64' id='f241a047'>
      <parameter type-id='6712518f'/>
      <return type-id='80f4b756'/>
    </function-type>
    <function-type size-in-bits='64' id='6188e308'>
      <parameter type-id='11a522be'/>
      <return type-id='80f4b756'/>
    </function-type>
    <function-type size-in-bits='64' id='cacf0f16'>
      <parameter type-id='95e97e5e'/>
      <return type-id='80f4b756'/>
    </function-type>
    <function-type size-in-bits='64' id='5f16fc24'>
      <parameter type-id='e3d58a3e'/>
      <return type-id='80f4b756'/>
    </function-type>
    <function-type size-in-bits='64' id='be320971'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='80f4b756'/>
      <parameter type-id='78c01427'/>
      <return type-id='80f4b756'/>
    </function-type>
    <function-type size-in-bits='64' id='1edab376'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='80f4b756'/>
    </function-type>
    <function-type size-in-bits='64' id='444060e0'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='78c01427'/>
      <return type-id='e9f4b008'/>
    </function-type>
    <function-type size-in-bits='64' id='f8508c9f'>
      <parameter type-id='e3d58a3e'/>
      <return type-id='03d7a74f'/>
    </function-type>
    <function-type size-in-bits='64' id='5021f828'>
      <parameter type-id='e3d58a3e'/>
      <return type-id='0a937572'/>
    </function-type>
    <function-type size-in-bits='64' id='ccc99d5f'>
      <parameter type-id='c7e5d2eb'/>
      <parameter type-id='9c313c2d'/>
      <return type-id='9f7200cf'/>
    </function-type>
    <function-type size-in-bits='64' id='e7356d15'>
      <parameter type-id='c7e5d2eb'/>
      <return type-id='a0eb0f08'/>
    </function-type>
    <function-type size-in-bits='64' id='28296712'>
      <parameter type-id='c7e5d2eb'/>
      <return type-id='a6c45d85'/>
    </function-type>
    <function-type size-in-bits='64' id='0a9febf3'>
      <parameter type-id='822cd80b'/>
      <parameter type-id='5d81d347'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='ca51be16'>
      <parameter type-id='80f4b756'/>
      <parameter type-id='93d89c79'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='ad2922b7'>
      <parameter type-id='6712518f'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='8a77ae82'>
      <parameter type-id='3fa73cb7'/>
      <parameter type-id='5d81d347'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <parameter type-id='7d3d8850'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='4400a568'>
      <parameter type-id='3fa73cb7'/>
      <parameter type-id='5d81d347'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <parameter type-id='78c01427'/>
      <parameter type-id='7d3d8850'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='e2d1b272'>
      <parameter type-id='0a937572'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='c3683a81'>
      <parameter type-id='5d81d347'/>
      <parameter type-id='bc99ab17'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='11c9155d'>
      <parameter type-id='e13f4713'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='f34f6f8e'>
      <parameter type-id='e13f4713'/>
      <parameter type-id='80f4b756'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='0305b225'>
      <parameter type-id='e13f4713'/>
      <parameter type-id='80f4b756'/>
      <parameter type-id='80f4b756'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='d4e9088e'>
      <parameter type-id='e13f4713'/>
      <parameter type-id='80f4b756'/>
      <parameter type-id='b0de04c1'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='168c1623'>
      <parameter type-id='e13f4713'/>
      <parameter type-id='80f4b756'/>
      <parameter type-id='95e97e5e'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='c08a9327'>
      <parameter type-id='e13f4713'/>
      <parameter type-id='80f4b756'/>
      <parameter type-id='4e40e902'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='f5f698dd'>
      <parameter type-id='e13f4713'/>
      <parameter type-id='80f4b756'/>
      <parameter type-id='8f92235e'/>
      <parameter type-id='80f4b756'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='3c7318a7'>
      <parameter type-id='e13f4713'/>
      <parameter type-id='8f92235e'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='baa68154'>
      <parameter type-id='e3d58a3e'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='c48ee783'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='80f4b756'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='5ad7dcef'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='a9fcda84'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='21696946'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='8f92235e'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='028bf03c'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='42e5a393'>
      <parameter type-id='d2bdf91f'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='202a52c4'>
      <parameter type-id='d2bdf91f'/>
      <parameter type-id='80f4b756'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='56374734'>
      <parameter type-id='d2bdf91f'/>
      <parameter type-id='f76fa5c6'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='964acef4'>
      <parameter type-id='d2bdf91f'/>
      <parameter type-id='9c313c2d'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='c968fb26'>
      <parameter type-id='d2bdf91f'/>
      <parameter type-id='9c313c2d'/>
      <parameter type-id='8f92235e'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='ccb439b0'>
      <parameter type-id='bc99ab17'/>
      <parameter type-id='80f4b756'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='5ea3c128'>
      <parameter type-id='c0a7fd3e'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='79d469ed'>
      <parameter type-id='c0a7fd3e'/>
      <parameter type-id='a9fcda84'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='8f92235e'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='46ab0d6a'>
      <parameter type-id='c0a7fd3e'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <parameter type-id='8f92235e'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='fe4acfb8'>
      <parameter type-id='27da966a'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='0b2413af'>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='95e97e5e'/>
    </function-type>
    <function-type size-in-bits='64' id='a265fe07'>
      <parameter type-id='c7e5d2eb'/>
      <return type-id='23bd8cb5'/>
    </function-type>
    <function-type size-in-bits='64' id='97934749'>
      <parameter type-id='c7e5d2eb'/>
      <return type-id='3ff5601b'/>
    </function-type>
    <function-type size-in-bits='64' id='8132d6b4'>
      <parameter type-id='c7e5d2eb'/>
      <return type-id='9da381c4'/>
    </function-type>
    <function-type size-in-bits='64' id='5c6c6dae'>
      <parameter type-id='c7e5d2eb'/>
      <return type-id='ee31ee44'/>
    </function-type>
    <function-type size-in-bits='64' id='4290597d'>
      <parameter type-id='d2bdf91f'/>
      <parameter type-id='80f4b756'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <parameter type-id='36320afc'/>
      <return type-id='f8225dc0'/>
    </function-type>
    <function-type size-in-bits='64' id='f63835fc'>
      <parameter type-id='d2bdf91f'/>
      <parameter type-id='80f4b756'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <parameter type-id='8f92235e'/>
      <return type-id='f8225dc0'/>
    </function-type>
    <function-type size-in-bits='64' id='43331a19'>
      <parameter type-id='d2bdf91f'/>
      <parameter type-id='83b1e702'/>
      <parameter type-id='80f4b756'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <parameter type-id='8f92235e'/>
      <return type-id='f8225dc0'/>
    </function-type>
    <function-type size-in-bits='64' id='7d765432'>
      <parameter type-id='d2bdf91f'/>
      <parameter type-id='83b1e702'/>
      <parameter type-id='8f92235e'/>
      <return type-id='f8225dc0'/>
    </function-type>
    <function-type size-in-bits='64' id='657d3f97'>
      <parameter type-id='d2bdf91f'/>
      <parameter type-id='8f92235e'/>
      <return type-id='f8225dc0'/>
    </function-type>
    <function-type size-in-bits='64' id='ffbd1b34'>
      <parameter type-id='c0a7fd3e'/>
      <parameter type-id='8f92235e'/>
      <return type-id='f8225dc0'/>
    </function-type>
    <function-type size-in-bits='64' id='766ac673'>
      <parameter type-id='80f4b756'/>
      <parameter type-id='ab583483'/>
      <return type-id='e13f4713'/>
    </function-type>
    <function-type size-in-bits='64' id='b79edf48'>
      <parameter type-id='c7e5d2eb'/>
      <return type-id='66a59543'/>
    </function-type>
    <function-type size-in-bits='64' id='f34f3493'>
      <parameter type-id='80f4b756'/>
      <parameter type-id='1c2834f5'/>
      <return type-id='d2bdf91f'/>
    </function-type>
    <function-type size-in-bits='64' id='ad5ee446'>
      <parameter type-id='80f4b756'/>
      <parameter type-id='1c2834f5'/>
      <parameter type-id='06a2f77c'/>
      <return type-id='d2bdf91f'/>
    </function-type>
    <function-type size-in-bits='64' id='e19fc2bb'>
      <parameter type-id='27da966a'/>
      <return type-id='d2bdf91f'/>
    </function-type>
    <function-type size-in-bits='64' id='d69c6321'>
      <parameter type-id='c7e5d2eb'/>
      <return type-id='d9f94bfb'/>
    </function-type>
    <function-type size-in-bits='64' id='e23453d7'>
      <parameter type-id='80f4b756'/>
      <return type-id='bc99ab17'/>
    </function-type>
    <function-type size-in-bits='64' id='219f4378'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='80f4b756'/>
      <parameter is-variadic='yes'/>
      <return type-id='bc99ab17'/>
    </function-type>
    <function-type size-in-bits='64' id='b0b0d324'>
      <parameter type-id='c7e5d2eb'/>
      <return type-id='bc99ab17'/>
    </function-type>
    <function-type size-in-bits='64' id='13526733'>
      <parameter type-id='d2bdf91f'/>
      <parameter type-id='80f4b756'/>
      <parameter type-id='36320afc'/>
      <parameter type-id='225660a7'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='c0a7fd3e'/>
    </function-type>
    <function-type size-in-bits='64' id='76b2a1b8'>
      <parameter type-id='d2bdf91f'/>
      <parameter type-id='80f4b756'/>
      <parameter type-id='225660a7'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='c0a7fd3e'/>
    </function-type>
    <function-type size-in-bits='64' id='655f168b'>
      <parameter type-id='d2bdf91f'/>
      <parameter type-id='83b1e702'/>
      <parameter type-id='80f4b756'/>
      <parameter type-id='225660a7'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='c0a7fd3e'/>
    </function-type>
    <function-type size-in-bits='64' id='adc45a13'>
      <parameter type-id='c0a7fd3e'/>
      <parameter type-id='a9fcda84'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='c0a7fd3e'/>
    </function-type>
    <function-type size-in-bits='64' id='731561ab'>
      <parameter type-id='7d0bab66'/>
      <parameter type-id='5a9dcdc8'/>
      <return type-id='27da966a'/>
    </function-type>
    <function-type size-in-bits='64' id='51446575'>
      <parameter type-id='c7e5d2eb'/>
      <return type-id='8b5e8a9f'/>
    </function-type>
    <function-type size-in-bits='64' id='7636358a'>
      <parameter type-id='5d81d347'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='d8e6b335'/>
      <return type-id='b59d7dce'/>
    </function-type>
    <function-type size-in-bits='64' id='2ec6bd34'>
      <parameter type-id='5d81d347'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='26a90f95'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='b59d7dce'/>
    </function-type>
    <function-type size-in-bits='64' id='66b92de3'>
      <parameter type-id='c0a7fd3e'/>
      <return type-id='b59d7dce'/>
    </function-type>
    <function-type size-in-bits='64' id='fc550a98'>
      <parameter type-id='8f92235e'/>
      <parameter type-id='d8e6b335'/>
      <return type-id='b59d7dce'/>
    </function-type>
    <function-type size-in-bits='64' id='eb714e28'>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='d8e6b335'/>
      <return type-id='b59d7dce'/>
    </function-type>
    <function-type size-in-bits='64' id='77f50f0e'>
      <parameter type-id='c7e5d2eb'/>
      <return type-id='149c6638'/>
    </function-type>
    <function-type size-in-bits='64' id='cb19742c'>
      <parameter type-id='c7e5d2eb'/>
      <return type-id='8f92235e'/>
    </function-type>
    <function-type size-in-bits='64' id='231b0ee5'>
      <parameter type-id='27da966a'/>
      <parameter type-id='8f92235e'/>
      <return type-id='8f92235e'/>
    </function-type>
    <function-type size-in-bits='64' id='67642f45'>
      <parameter type-id='6712518f'/>
      <return type-id='9c313c2d'/>
    </function-type>
    <function-type size-in-bits='64' id='9fe85e66'>
      <parameter type-id='d2bdf91f'/>
      <parameter type-id='80f4b756'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <parameter type-id='36320afc'/>
      <parameter type-id='a40e05ee'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='9c313c2d'/>
    </function-type>
    <function-type size-in-bits='64' id='d8d3d725'>
      <parameter type-id='d2bdf91f'/>
      <parameter type-id='80f4b756'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <parameter type-id='8f92235e'/>
      <parameter type-id='a40e05ee'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='9c313c2d'/>
    </function-type>
    <function-type size-in-bits='64' id='a4d4e7e2'>
      <parameter type-id='d2bdf91f'/>
      <parameter type-id='83b1e702'/>
      <parameter type-id='80f4b756'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <parameter type-id='8f92235e'/>
      <parameter type-id='a40e05ee'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='9c313c2d'/>
    </function-type>
    <function-type size-in-bits='64' id='bef5b9da'>
      <parameter type-id='d2bdf91f'/>
      <parameter type-id='a9fcda84'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='36320afc'/>
      <parameter type-id='086228f1'/>
      <parameter type-id='9688d306'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='9c313c2d'/>
    </function-type>
    <function-type size-in-bits='64' id='f1cf0177'>
      <parameter type-id='d2bdf91f'/>
      <parameter type-id='a9fcda84'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='8f92235e'/>
      <parameter type-id='086228f1'/>
      <parameter type-id='9688d306'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='9c313c2d'/>
    </function-type>
    <function-type size-in-bits='64' id='01e8037d'>
      <parameter type-id='c7e5d2eb'/>
      <return type-id='9c313c2d'/>
    </function-type>
    <function-type size-in-bits='64' id='c907911d'>
      <parameter type-id='c7e5d2eb'/>
      <return type-id='b96825af'/>
    </function-type>
    <function-type size-in-bits='64' id='d9ec55ec'>
      <parameter type-id='ae3e8ca6'/>
      <parameter type-id='c894953d'/>
      <return type-id='ae3e8ca6'/>
    </function-type>
    <function-type size-in-bits='64' id='1cfed2a4'>
      <parameter type-id='ae3e8ca6'/>
      <parameter type-id='5d81d347'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='ae3e8ca6'/>
    </function-type>
    <function-type size-in-bits='64' id='949a3503'>
      <parameter type-id='ae3e8ca6'/>
      <parameter type-id='a0eb0f08'/>
      <return type-id='ae3e8ca6'/>
    </function-type>
    <function-type size-in-bits='64' id='eb6422b4'>
      <parameter type-id='ae3e8ca6'/>
      <parameter type-id='a6c45d85'/>
      <return type-id='ae3e8ca6'/>
    </function-type>
    <function-type size-in-bits='64' id='b241b9f9'>
      <parameter type-id='ae3e8ca6'/>
      <parameter type-id='23bd8cb5'/>
      <return type-id='ae3e8ca6'/>
    </function-type>
    <function-type size-in-bits='64' id='f809947f'>
      <parameter type-id='ae3e8ca6'/>
      <parameter type-id='3ff5601b'/>
      <return type-id='ae3e8ca6'/>
    </function-type>
    <function-type size-in-bits='64' id='0bdb6842'>
      <parameter type-id='ae3e8ca6'/>
      <parameter type-id='9da381c4'/>
      <return type-id='ae3e8ca6'/>
    </function-type>
    <function-type size-in-bits='64' id='fcd56ba0'>
      <parameter type-id='ae3e8ca6'/>
      <parameter type-id='ee31ee44'/>
      <return type-id='ae3e8ca6'/>
    </function-type>
    <function-type size-in-bits='64' id='2edf0a16'>
      <parameter type-id='ae3e8ca6'/>
      <parameter type-id='66a59543'/>
      <return type-id='ae3e8ca6'/>
    </function-type>
    <function-type size-in-bits='64' id='2c2781a7'>
      <parameter type-id='ae3e8ca6'/>
      <parameter type-id='d9f94bfb'/>
      <return type-id='ae3e8ca6'/>
    </function-type>
    <function-type size-in-bits='64' id='903ce342'>
      <parameter type-id='ae3e8ca6'/>
      <parameter type-id='bc99ab17'/>
      <return type-id='ae3e8ca6'/>
    </function-type>
    <function-type size-in-bits='64' id='aa183b3b'>
      <parameter type-id='ae3e8ca6'/>
      <parameter type-id='8b5e8a9f'/>
      <return type-id='ae3e8ca6'/>
    </function-type>
    <function-type size-in-bits='64' id='9ef27240'>
      <parameter type-id='ae3e8ca6'/>
      <parameter type-id='149c6638'/>
      <return type-id='ae3e8ca6'/>
    </function-type>
    <function-type size-in-bits='64' id='a73a071a'>
      <parameter type-id='ae3e8ca6'/>
      <parameter type-id='8f92235e'/>
      <return type-id='ae3e8ca6'/>
    </function-type>
    <function-type size-in-bits='64' id='80ebf3cb'>
      <parameter type-id='ae3e8ca6'/>
      <parameter type-id='9c313c2d'/>
      <return type-id='ae3e8ca6'/>
    </function-type>
    <function-type size-in-bits='64' id='f1accdc3'>
      <parameter type-id='ae3e8ca6'/>
      <parameter type-id='b96825af'/>
      <return type-id='ae3e8ca6'/>
    </function-type>
    <function-type size-in-bits='64' id='48570998'>
      <parameter type-id='ae3e8ca6'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='ae3e8ca6'/>
    </function-type>
    <function-type size-in-bits='64' id='f899a499'>
      <parameter type-id='f8225dc0'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='c76393f8'>
      <parameter type-id='e13f4713'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='4dec6587'>
      <parameter type-id='e3d58a3e'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='bcddfc60'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='80f4b756'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='37af2f18'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='80f4b756'/>
      <parameter is-variadic='yes'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='ca77e062'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='a9fcda84'/>
      <parameter type-id='1e3f3322'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='eecef106'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='a9fcda84'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='d3160d95'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='95e97e5e'/>
      <parameter type-id='80f4b756'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='68f819a2'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='1e3f3322'/>
      <parameter type-id='80f4b756'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='274b267a'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='1e3f3322'/>
      <parameter type-id='80f4b756'/>
      <parameter is-variadic='yes'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='baf4078e'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='1e3f3322'/>
      <parameter type-id='80f4b756'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='8268e1b1'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='0f13c608'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='f8eb71c8'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='33363453'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='ee7e268d'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='87a32348'>
      <parameter type-id='d2bdf91f'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='c606c517'>
      <parameter type-id='9688d306'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='2e917844'>
      <parameter type-id='c7e5d2eb'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='be5044b1'>
      <parameter type-id='c7e5d2eb'/>
      <parameter type-id='80f4b756'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='2abca268'>
      <parameter type-id='c7e5d2eb'/>
      <parameter type-id='5d81d347'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='e701bcd6'>
      <parameter type-id='c7e5d2eb'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='6cb4089c'>
      <parameter type-id='c7e5d2eb'/>
      <parameter type-id='b59d7dce'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='5e63a1a6'>
      <parameter type-id='c7e5d2eb'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='f3b0df6c'>
      <parameter type-id='c7e5d2eb'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='409b308d'>
      <parameter type-id='517532b0'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='228f0b8b'>
      <parameter type-id='c0a7fd3e'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='905b4d1d'>
      <parameter type-id='27da966a'/>
      <parameter type-id='8f92235e'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='444160af'>
      <parameter type-id='ae3e8ca6'/>
      <parameter type-id='eaa32e2f'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='30a82da4'>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='1714544c'>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='1725bd29'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='031aaf4f'>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='3ff5601b'/>
      <parameter type-id='e61e3505'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='50731cc9'>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='c0a7fd3e'/>
      <return type-id='48b5725f'/>
    </function-type>
    <function-type size-in-bits='64' id='dbf6ef9c'>
      <parameter type-id='6712518f'/>
      <return type-id='eaa32e2f'/>
    </function-type>
    <function-type size-in-bits='64' id='2ad21f25'>
      <parameter type-id='3fa73cb7'/>
      <parameter type-id='5d81d347'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <parameter type-id='7d3d8850'/>
      <return type-id='eaa32e2f'/>
    </function-type>
    <function-type size-in-bits='64' id='467a1f4f'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='a9fcda84'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <parameter type-id='517532b0'/>
      <return type-id='eaa32e2f'/>
    </function-type>
    <function-type size-in-bits='64' id='ea150f39'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='eaa32e2f'/>
    </function-type>
    <function-type size-in-bits='64' id='d033e225'>
      <parameter type-id='e3d58a3e'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='eaa32e2f'/>
    </function-type>
    <function-type size-in-bits='64' id='c143b67c'>
      <parameter type-id='d2bdf91f'/>
      <parameter type-id='a9fcda84'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='36320afc'/>
      <return type-id='eaa32e2f'/>
    </function-type>
    <function-type size-in-bits='64' id='1fcb77e5'>
      <parameter type-id='d2bdf91f'/>
      <parameter type-id='a9fcda84'/>
      <parameter type-id='eaa32e2f'/>
      <parameter type-id='8f92235e'/>
      <return type-id='eaa32e2f'/>
    </function-type>
    <function-type size-in-bits='64' id='ad0415fe'>
      <parameter type-id='c7e5d2eb'/>
      <parameter type-id='78c01427'/>
      <parameter type-id='b59d7dce'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='eaa32e2f'/>
    </function-type>
    <function-type size-in-bits='64' id='e25b1f64'>
      <parameter type-id='c7e5d2eb'/>
      <parameter type-id='b59d7dce'/>
      <parameter type-id='b59d7dce'/>
      <return type-id='eaa32e2f'/>
    </function-type>
    <function-type size-in-bits='64' id='bcbe69ca'>
      <parameter type-id='c0a7fd3e'/>
      <parameter type-id='a9fcda84'/>
      <parameter type-id='8f92235e'/>
      <return type-id='eaa32e2f'/>
    </function-type>
  </abi-instr>
</abi-corpus>
