"""Serves sentence embeddings in batches: curl -H 'Content-Type: application/json' -d '"A cat sits on the mat."' localhost:8080/embed"""
import numpy
import onnxruntime
import orjson
import rpcnet
from huggingface_hub import hf_hub_download
from tokenizers import Tokenizer

MODEL = "Xenova/all-MiniLM-L6-v2"
tokenizer = Tokenizer.from_file(hf_hub_download(MODEL, "tokenizer.json"))
tokenizer.enable_padding()  # to the longest text of a batch
options = onnxruntime.SessionOptions()
options.intra_op_num_threads = 1  # for more cores, use service.run(processes=N)
model = onnxruntime.InferenceSession(hf_hub_download(MODEL, "onnx/model.onnx"), options)
service = rpcnet.Service()


@service.batch(max_size=32, max_wait=0.005, takes="json", returns=orjson.dumps, idempotent=True)
def embed(texts: list[str]) -> list[list[float]]:
    ids, mask = numpy.array([(one.ids, one.attention_mask) for one in tokenizer.encode_batch(texts)]).swapaxes(0, 1)
    tokens = model.run(None, {"input_ids": ids, "attention_mask": mask, "token_type_ids": numpy.zeros_like(ids)})[0]
    sums = tokens.sum(axis=1, where=mask[:, :, None] == 1)
    return (sums / numpy.linalg.norm(sums, axis=1, keepdims=True)).tolist()


if __name__ == "__main__":
    service.run()
