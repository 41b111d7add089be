"""What the published crate's guide says about its codecs. bench/run and the manual set it beside our figures."""
GUIDE_CODECS: dict[str, dict[str, float]] = {
    "bincode": {"bytes": 10_240, "encode_us": 12, "decode_us": 18},
    "msgpack": {"bytes": 9_800, "encode_us": 28, "decode_us": 35},
    "json": {"bytes": 15_300, "encode_us": 85, "decode_us": 120},
}
